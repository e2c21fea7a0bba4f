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
async def test_posix_rejects_access(module, args):
    args = {**dict.fromkeys(args, "/srv/a"), "access": {"kiosk": "read"}}
    with pytest.raises(ModuleError, match="only on Windows"):
        BUILTINS[module].module.validate(args, "posix-shell")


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
