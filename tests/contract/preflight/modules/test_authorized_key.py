import base64
import os

import asyncssh
import pytest

from preflight.errors import ModuleError
from preflight.interfaces.logins import KeyLogin
from preflight.modules import BUILTINS
from tests.support.content import public_key
from tests.support.stub_programs import first_on_path, write_program

ANNA, BO = public_key("anna"), public_key("bo")


@pytest.mark.parametrize(
    ("key", "message"),
    [
        ([], "exclusive would remove every key"),
        ("", "no key"),
        (ANNA[:72], "not a complete"),
        ("anna.pub", "use src"),
        ("BEGIN PRIVATE KEY", "private key"),
        ("---- BEGIN SSH2 PUBLIC KEY ----", "ssh-keygen -i"),
        (f"{ANNA} {BO}", "two keys"),
        (ANNA + BO, "two keys"),
        (f"from=192.0.2.1 {ANNA}", "malformed option"),
        (f'expiry-time="20010101" {ANNA}', "no usable key"),
    ],
)
async def test_rejects_unusable_keys(bench, tmp_path, key, message):
    with pytest.raises(ModuleError, match=message):
        await bench.apply(
            "authorized_key", user="kiosk", path=str(tmp_path / "keys"), key=key, exclusive=True
        )
    assert not (tmp_path / "keys").exists()


async def test_one_key_may_have_several_sets_of_options(bench, tmp_path):
    lines = [f'from="192.0.2.1" {ANNA}', f'command="true" {ANNA}']
    await bench.converge("authorized_key", user="kiosk", path=str(tmp_path / "keys"), key=lines)
    assert (tmp_path / "keys").read_text().splitlines() == lines


async def test_loop_items_never_remove_each_others_keys(bench, tmp_path):
    module, file = BUILTINS["authorized_key"].module, tmp_path / "keys"
    args = {"user": "kiosk", "path": str(file), "exclusive": True}
    await module.check({**args, "key": ANNA}, bench.ctx.for_item(0))
    await module.check({**args, "key": BO, "path": f"{file}2"}, bench.ctx.for_item(1))
    with pytest.raises(ModuleError, match="list all keys in one task"):
        await module.check({**args, "key": BO}, bench.ctx.for_item(2))
    with pytest.raises(ModuleError, match="list all keys in one task"):
        await module.apply({**args, "key": ANNA}, bench.ctx.for_item(0))
    assert not file.exists()


@pytest.fixture
def key_file(tmp_path, monkeypatch):
    """Return the key file of "nobody", whose home is redirected to a temporary folder."""
    if os.getuid() != 0:
        pytest.skip("needs root")
    write_program(tmp_path / "bin/getent", f"echo nobody:x:65534:65534::{tmp_path}:/bin/sh")
    first_on_path(tmp_path / "bin", monkeypatch)
    return tmp_path / ".ssh/authorized_keys"


@pytest.mark.usefixtures("key_file")
async def test_diff_stays_the_same_when_an_earlier_task_creates_the_file(bench):
    reviewed = await bench.check("authorized_key", user="nobody", key=BO)
    await bench.apply("authorized_key", user="nobody", key=ANNA)
    later = await bench.check("authorized_key", user="nobody", key=BO)
    assert later.essential == reviewed.essential == later.changes


async def login_refusal(bench, **args):
    """Return whether a check is refused, after a login as "nobody" with Anna's key."""
    found = []
    bench.change_context(on_warning=found.append)
    await bench.check("authorized_key", **{"user": "nobody"} | args)
    return any(each.name == "login_key_removed" and not each.is_advisory for each in found)


@pytest.mark.usefixtures("key_file")
async def test_other_key_file_is_protected_if_only_it_explains_the_login(bench, tmp_path):
    (tmp_path / "keys").write_text(ANNA)
    bench.target.key_login = KeyLogin("nobody", base64.b64decode(ANNA.split()[1]))
    args = {"path": str(tmp_path / "keys"), "key": BO, "exclusive": True}
    assert await login_refusal(bench, **args)
    assert not await login_refusal(bench, **args, user="root")
    await bench.converge("authorized_key", user="nobody", key=ANNA)
    assert not await login_refusal(bench, **args)


@pytest.mark.usefixtures("key_file")
async def test_authority_of_the_logins_certificate_is_not_removed(bench):
    authority, key = (asyncssh.generate_private_key("ssh-ed25519") for _ in range(2))
    line = f"cert-authority {authority.export_public_key().decode()}"
    await bench.converge("authorized_key", user="nobody", key=line)
    certificate = authority.generate_user_certificate(key, "anna").export_certificate()
    bench.target.key_login = KeyLogin("nobody", base64.b64decode(certificate.split()[1]))
    assert await login_refusal(bench, key=BO, exclusive=True)


async def test_key_file_in_the_home_is_private_to_the_account(bench, key_file):
    def permissions():
        return [
            (path.owner(), path.stat().st_mode & 0o7777) for path in (key_file.parent, key_file)
        ]

    await bench.converge("authorized_key", user="nobody", key=[ANNA, BO])
    assert permissions() == [("nobody", 0o700), ("nobody", 0o600)]
    comment = b"# it's $(\xff)\n\n"
    key_file.write_bytes(key_file.read_bytes() + comment)
    key_file.chmod(0o644)
    await bench.converge("authorized_key", user="nobody", key=BO, ensure="absent")
    assert permissions()[1] == ("nobody", 0o644)
    os.chown(key_file.parent, 0, 0)
    await bench.converge("authorized_key", user="nobody", key=ANNA)
    assert permissions() == [("nobody", 0o700), ("nobody", 0o600)]
    assert key_file.read_bytes() == f"{ANNA}\n".encode() + comment
    assert os.listdir(key_file.parent) == [key_file.name]


async def test_edit_after_the_check_is_not_overwritten(bench, key_file):
    await bench.apply("authorized_key", user="nobody", key=ANNA)
    bench.change_context(
        checked_state=(await bench.check("authorized_key", user="nobody", key=BO)).state
    )
    key_file.write_text("# revoked\n")
    with pytest.raises(ModuleError, match="changed during the task"):
        await bench.apply("authorized_key", user="nobody", key=BO)
    assert (key_file.read_text(), os.listdir(key_file.parent)) == ("# revoked\n", [key_file.name])


async def test_warns_about_keys_that_will_not_work(bench, tmp_path, key_file):
    await bench.check("authorized_key", user="nobody", key=ANNA)
    assert not bench.lines
    tmp_path.chmod(0o777)
    await bench.check("authorized_key", user="nobody", key=f'expiry-time="20010101" {ANNA}')
    expired, shared = (text for _, text in bench.lines)
    assert "has expired" in expired
    assert f"others may write to {tmp_path}" in shared


async def test_warns_about_a_host_that_a_space_disables(bench, tmp_path):
    key = f'from="192.0.2.1, 192.0.2.2" {ANNA}'
    await bench.check("authorized_key", user="kiosk", path=str(tmp_path / "keys"), key=key)
    [(_, warning)] = bench.lines
    assert "sshd ignores ' 192.0.2.2'" in warning
