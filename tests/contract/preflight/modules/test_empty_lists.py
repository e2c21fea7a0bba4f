"""An empty list of things to act on is nothing to do. Other empty lists get a clear error."""

import pytest

from preflight.errors import ModuleError
from preflight.modules import BUILTINS


@pytest.mark.parametrize(
    ("module", "args"),
    [
        ("chocolatey_package", {"packages": []}),
        ("winget_package", {"packages": []}),
        ("package", {"packages": []}),
        ("remove_appx_packages", {"packages": []}),
        ("authorized_key", {"user": "kiosk", "key": []}),
        ("authorized_key", {"user": "kiosk", "key": [], "ensure": "absent", "exclusive": True}),
    ],
)
async def test_an_empty_list_starts_no_process(bench, module, args):
    bench.target.forbidden = True
    check = await bench.check(module, **args)
    assert not check.needs_change
    assert "nothing to do" in check.message


@pytest.mark.parametrize(
    ("module", "args"), [("shell", {"cmd": "true", "unless": []}), ("screen", {"like": []})]
)
def test_a_list_that_needs_an_entry_says_so(module, args):
    with pytest.raises(ModuleError, match="is an empty list: add an entry, or remove the key"):
        BUILTINS[module].validate(args)
