"""The expensive tests of ``../test_empty_lists.py``."""

import pytest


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
