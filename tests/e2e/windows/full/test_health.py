"""The checks of docs/guides/health.md for a browser kiosk, on a machine without a desktop."""

import json
import re

import yaml

from tests.support.command import preflight
from tests.support.pages import ROOT
from tests.support.windows.targets import write_project


def test_a_failed_capture_is_unknown_and_failed_commands_are_unhealthy(server, tmp_path):
    write_project(tmp_path, server)
    page = (
        (ROOT / "docs/guides/health.md").read_text().replace("https://example.org/", "{{ page }}")
    )
    *_, browser, request = map(yaml.safe_load, re.findall(r"```yaml\n(.*?)```", page, re.DOTALL))
    checks = [
        check | {"retries": 0, "ignore_errors": True}
        for check in request["health"] + browser["health"]
    ]
    checks.append({"screen": {}})
    playbook = {
        "vars": {"page": "no-scheme://"},
        "health": [{"powershell": {"script": "1"}}, *checks],
    }
    (tmp_path / "site.yml").write_text(json.dumps(playbook))
    result = preflight(tmp_path, "health", "site.yml", "--output", "json")
    events = map(json.loads, result.out.splitlines())
    (health,) = (event for event in events if event.get("type") == "health_checked")
    verdicts = [check["verdict"] for check in health["checks"]]
    assert verdicts == ["healthy", "unhealthy", "unhealthy", "unknown"], health
    assert (result.code, health["verdict"]) == (1, "unknown")
    assert "cannot capture the screen" in health["reason"]
