"""``doctor`` over WinRM. Its run in Wine is in ``test_controller.py``."""

from preflight.project.inventory.hosts import Host
from tests.support.doctor import assert_fails_at, diagnosed, steps
from tests.support.doctor import short_pause as short_pause
from tests.support.windows.targets import inventory_entry
from tests.support.wsman.server import wsman
from tests.support.wsman.tls import Authority


def host_of(server, **fields):
    return Host(**inventory_entry(server, **fields))


async def test_wrong_password_is_tried_once(fake_server):
    report = await diagnosed(host_of(fake_server, password="not-this-one"))
    assert_fails_at(report, "login", "refused the login")
    assert fake_server.logins == 2  # one NTLM handshake has two requests


async def test_restricted_powershell(fake_server):
    script = "echo preflight: language mode ConstrainedLanguage; exit 3"
    fake_server.machine.install("powershell.exe", script)
    assert_fails_at(await diagnosed(host_of(fake_server)), "shell", "AppLocker")


async def test_certificate_is_verified_before_the_login(tmp_path):
    authority = Authority(tmp_path)
    with wsman(tmp_path / "pc", fake_agent=True, tls=authority.context("127.0.0.1")) as server:
        assert_fails_at(await diagnosed(host_of(server, https=True)), "TLS", "is not trusted")
        assert server.logins == 0
        trusted = host_of(server, https=True, ca_file=str(authority.file), password="not-this-one")
        report = await diagnosed(trusted)
    assert_fails_at(report, "login", "refused the login")
    assert steps(report, "ok") == ["settings", "name", "port", "TLS"]
