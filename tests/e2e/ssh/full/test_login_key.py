"""The expensive tests of ``../test_login_key.py``."""

import subprocess

import pytest

from preflight.doctor.login_key import KeyInstallError, create_key, find_key, install_key
from tests.e2e.ssh.test_login_key import server as server
from tests.e2e.ssh.test_login_key import ssh_folder as ssh_folder
from tests.e2e.ssh.test_login_key import with_password
from tests.support.ssh_fixtures import host_of
from tests.support.ssh_fixtures import servers as servers
from tests.support.ssh_keys import add_key, running_agent
from tests.support.sshd import PASSWORD, new_key
from tests.support.windows.machine import KIOSK_SID, Machine
from tests.support.windows.targets import windows_sshd
from tests.support.windows.timeouts import long_agent_timeouts as long_agent_timeouts


async def test_a_key_that_only_the_agent_has_is_used(server, ssh_folder, tmp_path, monkeypatch):
    wanted, host = new_key(tmp_path / "elsewhere"), with_password(server)
    with running_agent(ssh_folder / "agent") as agent:
        monkeypatch.setenv("SSH_AUTH_SOCK", str(agent))
        add_key(agent, tmp_path / "elsewhere")
        key = await find_key(host)
        assert key.fingerprint == wanted.get_fingerprint()
        assert await install_key(host, key) is False


async def test_the_hosts_key_file_is_used_and_a_known_sudo_password_is_enough(server, ssh_folder):
    new_key(ssh_folder / "id_ed25519")
    wanted = new_key(ssh_folder / "museum")
    fields = {"private_key": str(ssh_folder / "museum"), "sudo_password": PASSWORD}
    host = with_password(server, "asks", **fields)
    key = await find_key(host)
    assert key.fingerprint == wanted.get_fingerprint()
    assert await install_key(host, key) is False


async def test_a_server_that_ignores_the_key_file_is_noticed(servers):
    server = servers.isolated("AuthorizedKeysFile none")
    with pytest.raises(KeyInstallError, match="a login with it has failed"):
        await install_key(with_password(server), create_key())


async def test_sudo_without_a_password_needs_none(server):
    rules = server.folder / "etc/sudoers"
    usual = rules.read_text()
    rules.write_text(f"{usual}plain ALL=(ALL) NOPASSWD: ALL\n")
    try:
        assert await install_key(with_password(server), create_key()) is False
    finally:
        rules.write_text(usual)


async def test_a_windows_administrators_key_goes_into_the_shared_file(tmp_path):
    machine, key = Machine(tmp_path / "windows"), create_key()
    file = machine.drive / "ProgramData/ssh/administrators_authorized_keys"
    machine.install("icacls.exe", "exit 0")
    machine["acl"] = {str(file): [[sid, "Allow", 0x1F01FF] for sid in ("S-1-5-18", "S-1-5-32-544")]}
    with windows_sshd(machine, "VersionAddendum for_Windows") as server:
        machine["accounts"] = {server.me: KIOSK_SID}
        machine["users"] = {server.me: {"member": ["S-1-5-32-544"]}}
        assert await install_key(host_of(server, password="unused"), key) is False
    assert file.read_text() == f"{key.line}\n"


async def test_a_new_key_works_for_openssh_and_other_keys_stay(server, ssh_folder, tmp_path):
    host, keys = with_password(server), server.home("plain") / ".ssh/authorized_keys"
    keys.parent.mkdir(exist_ok=True)
    keys.write_bytes(colleague := new_key(tmp_path / "anna").export_public_key().strip())
    subprocess.run(["chown", "-R", f"--reference={server.home('plain')}", keys.parent], check=True)
    assert await find_key(host) is None
    key = create_key()
    assert await find_key(host) == key
    assert [await install_key(host, key) for _ in range(2)] == [False, False]
    assert keys.read_text().splitlines() == [colleague.decode(), key.line]
    options = ["-Fnone", "-oBatchMode=yes", f"-oUserKnownHostsFile={server.known_hosts()}"]
    login = ["-i", ssh_folder / "id_ed25519", f"-p{server.port}", "plain@127.0.0.1"]
    subprocess.run(["ssh", *options, *login, "true"], check=True)
