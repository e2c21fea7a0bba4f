"""PowerShell as a health check, with the real ``pwsh``."""

import json
import os

from tests.support.labs import require_lab
from tests.support.site import Site


def test_a_failed_cmdlet_is_unhealthy_unless_it_is_handled(tmp_path):
    path = f"{require_lab('pwsh') / 'bin'}{os.pathsep}{os.environ['PATH']}"
    env = {"PATH": path, "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT": "1"}
    fails = "Get-Process -Name no-such-player"
    checks = [
        {"script": f"{fails} -ErrorAction SilentlyContinue; 'handled'"},
        {"script": f"{fails}; 'tolerated'", "stop_on_error": False},
        {"script": f"{fails}; 'not reached'"},
    ]
    site = Site(tmp_path)
    site.playbook(health=[{"powershell": {**check, "env": env}} for check in checks])
    lines = site.run("health", "site.yml", "--output", "json", code=1).splitlines()
    (health,) = (json.loads(line) for line in lines if '"health_checked"' in line)
    assert [check["verdict"] for check in health["checks"]] == ["healthy", "healthy", "unhealthy"]
    assert "no-such-player" in health["reason"]
