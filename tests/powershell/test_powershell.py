"""The ``powershell`` module on Windows."""

import pytest

from preflight.errors import ModuleError
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


@pytest.mark.full_except("'gr\\xfc\\xdfe'\\nexit 4-4-gr\\xfc\\xdfe")
@pytest.mark.parametrize(
    ("text", "code", "output"),
    [
        ("'grüße'\nexit 4", 4, "grüße"),
        ("throw 'too bad'", 1, "too bad"),
        ("'a'\nwhile [ x", 1, "while"),
    ],
)
async def test_failing_script_fails_the_task(bench, text, code, output):
    with pytest.raises(ModuleError, match=f"code {code}"):
        await bench.apply("powershell", script=text)
    assert output in str(bench.output)
