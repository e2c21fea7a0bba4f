"""The expensive tests of ``../test_access.py``."""

import pytest

from preflight.errors import ModuleError, PreflightError
from tests.powershell.test_access import PATH, USERS, each_module
from tests.powershell.test_access import pytestmark as pytestmark
from tests.support.windows.machine import KIOSK_SID


@each_module
async def test_grants_access_and_repairs_drift(bench, machine, module, args):
    local = str(machine.path(PATH))
    inheritance = 3 if module == "directory" else 0
    changes = await bench.converge(module, **args, access={"kiosk": "modify"})
    assert changes[1:] == [f"{PATH} (access of kiosk): None -> modify"]
    assert machine["acl"][local] == [USERS, [KIOSK_SID, "Allow", 0x1301BF, inheritance]]
    assert not (await bench.check(module, **args, access={"kiosk": "read"})).needs_change
    machine["acl"] = {local: [USERS, [KIOSK_SID, "Allow", 0x1200A9, inheritance]]}
    changes = await bench.converge(module, **args, access={"kiosk": "modify"})
    assert changes == [f"{PATH} (access of kiosk): read -> modify"]


async def test_grant_keeps_the_content(bench, machine):
    machine.write(PATH, b"kept")
    await bench.converge("file", dest=PATH, access={"Users": "full"})
    assert machine.path(PATH).read_bytes() == b"kept"


@each_module
async def test_unknown_account_fails_only_on_apply(bench, module, args):
    assert (await bench.check(module, **args, access={"later": "read"})).needs_change
    with pytest.raises(PreflightError, match="later"):
        await bench.apply(module, **args, access={"later": "read"})


@each_module
async def test_only_access_ends_inheritance_and_removes_the_rest(bench, machine, module, args):
    local, flags = str(machine.path(PATH)), 3 if module == "directory" else 0
    task = {**args, "access": {"SYSTEM": "full", "kiosk": "read"}, "only_access": True}
    exact = [["S-1-5-18", "Allow", 0x1F01FF, flags], [KIOSK_SID, "Allow", 0x1200A9, flags]]
    await bench.converge(module, **task)
    assert machine["acl"][local] == exact
    machine["protected_acls"] = {}
    machine["acl"] = {local: [*exact, USERS, [KIOSK_SID, "Allow", 0x1301BF, flags]]}
    assert await bench.converge(module, **task) == [
        f"{PATH} (access of kiosk): modify -> read",
        f"{PATH} (inherits access): True -> False",
        f"{PATH} (access of Users): read -> None",
    ]
    assert machine["acl"][local] == exact
    with pytest.raises(ModuleError, match="no account with full access"):
        await bench.check(module, **args, access={"kiosk": "read"}, only_access=True)
