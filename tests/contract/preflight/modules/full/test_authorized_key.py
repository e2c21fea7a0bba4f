"""The expensive tests of ``../test_authorized_key.py``."""

import base64
import subprocess

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.logins import KeyLogin
from tests.contract.preflight.modules.test_authorized_key import ANNA, BO, login_refusal
from tests.contract.preflight.modules.test_authorized_key import key_file as key_file
from tests.support.stub_programs import write_program


async def test_adds_updates_and_removes_keys(bench, tmp_path):
    file = tmp_path / "keys"
    file.write_text(f"# {ANNA}\n{BO}")
    (tmp_path / "anna.pub").write_text(f"{ANNA}\r\n", encoding="utf-16")
    args = {"user": "kiosk", "path": str(file)}
    (change,) = (await bench.converge("authorized_key", **args, src="anna.pub")).changes
    assert change.after.split()[1] in subprocess.check_output(
        ["ssh-keygen", "-lf", file], text=True
    )
    restricted = f'restrict,command="echo \\" {BO}" {ANNA} laptop'
    await bench.converge("authorized_key", **args, key=restricted)
    assert file.read_text() == f"# {ANNA}\n{BO}\n{restricted}\n"
    await bench.converge("authorized_key", **args, key=BO.removesuffix(" bo"), ensure="absent")
    assert file.read_text() == f"# {ANNA}\n{restricted}\n"
    await bench.converge("authorized_key", **args, key=[BO], exclusive=True)
    assert file.read_text() == f"# {ANNA}\n{BO}\n"
    removal = await bench.check("authorized_key", **args, key=ANNA, exclusive=True, ensure="absent")
    assert not removal.needs_change


@pytest.mark.parametrize(
    ("args", "is_refused"),
    [
        ({"key": BO, "exclusive": True}, True),
        ({"key": ANNA, "ensure": "absent"}, True),
        ({"key": BO, "exclusive": True, "user": "root"}, True),  # which has the same home here
        ({"key": [f"{ANNA}'s laptop"], "exclusive": True}, False),
        ({"key": BO, "ensure": "absent"}, False),
    ],
)
async def test_key_of_the_login_is_not_removed(bench, key_file, tmp_path, args, is_refused):
    write_program(tmp_path / "bin/getent", f'echo "$2:x:65534:65534::{tmp_path}:/bin/sh"')
    await bench.converge("authorized_key", user="nobody", key=[ANNA, BO])
    bench.target.key_login = KeyLogin("nobody", base64.b64decode(ANNA.split()[1]))
    assert await login_refusal(bench, **args) == is_refused
    assert await login_refusal(bench, **args, path=str(key_file)) == is_refused
    bench.target.key_login = None
    assert not await login_refusal(bench, **args)


@pytest.mark.parametrize("name", [".ssh", ".ssh/authorized_keys"])
async def test_link_that_appears_after_the_check_is_not_followed(bench, tmp_path, key_file, name):
    await bench.apply("authorized_key", user="nobody", key=ANNA)
    bench.change_context(
        checked_state=(await bench.check("authorized_key", user="nobody", key=BO)).state
    )
    (tmp_path / name).rename(tmp_path / "elsewhere")
    (tmp_path / name).symlink_to(tmp_path / "elsewhere")
    with pytest.raises(ModuleError, match=r"replaced by a link|changed during the task"):
        await bench.apply("authorized_key", user="nobody", key=BO)
    assert key_file.read_text() == f"{ANNA}\n"
