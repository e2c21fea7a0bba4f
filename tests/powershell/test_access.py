"""The ``access`` param of ``file`` and ``directory``."""

import pytest
from msgspec.structs import replace

from preflight.errors import ModuleError, PreflightError
from preflight.modules import BUILTINS
from tests.support.windows.machine import KIOSK_SID
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

PATH = r"C:\Data [1]"
USERS = ["S-1-5-32-545", "Allow", 0x1200A9]
each_module = pytest.mark.parametrize(
    ("module", "args"), [("directory", {"path": PATH}), ("file", {"dest": PATH})]
)


@pytest.mark.full_for(module="directory")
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


async def test_access_to_a_directory_must_reach_its_contents(bench, machine):
    machine.path(PATH).mkdir()
    assert (await bench.check("directory", path=PATH, access={"Users": "read"})).needs_change


@pytest.mark.parametrize(
    ("acl", "message"),
    [([USERS, [KIOSK_SID, "Deny", 2]], "denies kiosk"), ("unreadable", "unauthorized")],
)
async def test_denied_or_unreadable_acl_is_an_error(bench, machine, acl, message):
    machine.write(PATH)
    machine["acl"] = {str(machine.path(PATH)): acl}
    with pytest.raises(PreflightError, match=message):
        await bench.check("file", dest=PATH, access={"kiosk": "modify"})


@each_module
async def test_unknown_account_fails_only_on_apply(bench, module, args):
    assert (await bench.check(module, **args, access={"later": "read"})).needs_change
    with pytest.raises(PreflightError, match="later"):
        await bench.apply(module, **args, access={"later": "read"})


@each_module
async def test_posix_rejects_access(module, args):
    args = {**dict.fromkeys(args, "/srv/a"), "access": {"kiosk": "read"}}
    with pytest.raises(ModuleError, match="only on Windows"):
        BUILTINS[module].module.validate(args, "posix-shell")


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


async def test_warns_about_a_secret_that_every_account_can_read(bench, machine):
    async def warns(dest):
        ctx = bench.ctx
        ctx = replace(ctx, used_secrets=["key"], find_secret=lambda _: "1")
        found = []
        ctx = replace(ctx, on_warning=found.append)
        await BUILTINS["file"].module.check({"dest": dest, "content": "1"}, ctx)
        return "every account can read" in str(found)

    machine.path(PATH).mkdir()
    assert await warns(rf"{PATH}\key")
    await bench.apply("directory", path=PATH, access={"SYSTEM": "full"}, only_access=True)
    assert not await warns(rf"{PATH}\key")
