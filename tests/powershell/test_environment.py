"""The ``environment`` module on Windows."""

import pytest

from preflight.errors import ModuleError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


@pytest.mark.parametrize(
    "args", [{"value": "%dirs%x"}, {"add": "%Dirs%"}, {"value": "%Dirs%;x", "scope": "user"}]
)
async def test_rejects_other_references_to_itself(bench, args):
    with pytest.raises(ModuleError, match="refer to itself"):
        await bench.check("environment", name="Dirs", **args)
