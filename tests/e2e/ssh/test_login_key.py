"""Replacing a password login with the operator's key, against OpenSSH."""

import subprocess

import pytest

from preflight.doctor.login_key import KeyInstallError, create_key, find_key, install_key
from tests.support.ssh_fixtures import host_of
from tests.support.ssh_fixtures import servers as servers
from tests.support.ssh_keys import add_key, encrypt, running_agent
from tests.support.sshd import PASSWORD, new_key
from tests.support.windows.timeouts import long_agent_timeouts as long_agent_timeouts

OWN_KEY_FILES = "AuthorizedKeysFile .ssh/authorized_keys"


@pytest.fixture(autouse=True)
def ssh_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    (tmp_path / ".ssh").mkdir()
    return tmp_path / ".ssh"


@pytest.fixture
def server(servers):
    return servers.isolated(OWN_KEY_FILES)


def with_password(server, account="plain", **fields):
    return host_of(server, account, **{"private_key": "", "password": PASSWORD, **fields})


@pytest.mark.parametrize("name", ["id_ed25519", "id_ed25519.pub"])
def test_a_new_key_overwrites_nothing(ssh_folder, name):
    (ssh_folder / name).write_text("mine")
    with pytest.raises(FileExistsError):
        create_key()
    assert {path.name: path.read_text() for path in ssh_folder.iterdir()} == {name: "mine"}


@pytest.mark.full_for("rsa")
@pytest.mark.parametrize("kind", ["ed25519", "rsa"])
async def test_a_key_with_a_passphrase_needs_the_agent(server, ssh_folder, monkeypatch, kind):
    source = ssh_folder / "source"
    subprocess.run(["ssh-keygen", "-q", "-t", kind, "-N", "", "-f", source], check=True)
    file, host = encrypt(source, ssh_folder / f"id_{kind}"), with_password(server, "asks")
    with pytest.raises(KeyInstallError, match="is encrypted: load it with ssh-add"):
        await find_key(host)
    with running_agent(ssh_folder / "agent") as agent:
        monkeypatch.setenv("SSH_AUTH_SOCK", str(agent))
        new_key(ssh_folder / "other")
        add_key(agent, ssh_folder / "other")
        add_key(agent, file, "right")
        key = await find_key(host)
        assert key.needs_agent
        assert key.line.split()[:2] == source.with_suffix(".pub").read_text().split()[:2]
        assert await install_key(host, key) is True


async def test_no_key_is_created_that_a_login_would_not_offer(server, ssh_folder):
    (ssh_folder / "config").write_text("IdentityFile ~/.ssh/gone\n")
    (ssh_folder / "config").chmod(0o600)
    with pytest.raises(KeyInstallError, match="IdentityFile"):
        await find_key(with_password(server, ssh_config=True))
