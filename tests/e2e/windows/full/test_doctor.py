"""The expensive tests of ``../test_doctor.py``."""

import pytest

from tests.e2e.windows.test_doctor import host_of
from tests.support.doctor import OPERATIONS, assert_fails_at, diagnosed, steps
from tests.support.doctor import short_pause as short_pause
from tests.support.wsman.shells import ACCESS_DENIED

SHELLS_DISABLED = 2150859180


@pytest.mark.timeout(400)
async def test_passes_with_modules_and_leaves_nothing(server):
    server.machine.install_powershell("$env:TEMP = 'C:/Temp'")
    report = await diagnosed(host_of(server), modules=True)
    assert report.passed, "\n".join(map(str, report.results))
    names = [result.step for result in report.results]
    assert names[:10] == ["settings", "name", "port", "login", *OPERATIONS]
    assert steps(report, "warning") == ["elevation"]  # PowerShell on Linux has no access token
    assert steps(report, "skipped") == ["other modules"]
    assert {"module registry", "module firewall_rule", "module user"} <= set(names)
    assert not list(server.folder.rglob("pfdoctor-*"))
    for subject in ("users", "registry", "firewall", "tasks", "services"):
        assert "pfdoctor-" not in str(server.machine[subject])


@pytest.mark.parametrize(
    ("fault", "step", "text"),
    [
        ((404, b"a web server"), "port", "is not WinRM"),
        (ACCESS_DENIED, "login", "denies access"),
        (SHELLS_DISABLED, "shell", "allows no remote shells"),
    ],
)
async def test_rejected_request(fake_server, fault, step, text):
    fake_server.inject("any", fault)
    assert_fails_at(await diagnosed(host_of(fake_server)), step, text)
