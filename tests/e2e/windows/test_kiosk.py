"""The Windows tutorial and the guide to an own app, in order, and warnings about Windows tasks."""

import json

import pytest
import yaml

from tests.support.command import preflight
from tests.support.pages import blocks
from tests.support.windows.targets import write_project

URL = "http://127.0.0.1/größe?a=$b&c=%20 '\" --flag\\"


def show_desktop(machine, user, command_line):
    """Let the scripts of tasks see who is signed in, and how Edge was started."""
    module = machine.folder / "temp/.local/share/powershell/Modules/Desktop/Desktop.psm1"
    module.parent.mkdir(parents=True, exist_ok=True)
    module.write_text(f"""
        function Get-CimInstance($ClassName, $Filter) {{
            if ($ClassName -eq 'Win32_ComputerSystem') {{ @{{ UserName = '{user}' }} }}
            elseif ('{command_line}') {{ @{{ CommandLine = '{command_line}' }} }}
        }}
    """)


def tutorial():
    (text,) = blocks("docs/start/windows-kiosk.md", "yaml")
    text = text.replace("https://example.org/lobby", json.dumps(URL))
    text = text.replace("25%, rest]}", "25%, rest], soak: 0}")
    return yaml.safe_load(text.replace("secret:kiosk-password", "hunter2"))


def save(folder, playbook):
    """Write the playbook, without the pauses of its health checks."""
    checks = [check | {"retries": 0} for check in playbook["health"]]
    (folder / "site.yml").write_text(json.dumps(playbook | {"health": checks}))


def prepare_new_pc(machine):
    machine["accounts"] = {}
    machine["services"] = {"WerSvc": {"status": "Stopped", "startup": "Manual"}}
    machine.add_default_profile()
    machine.write(r"C:\Program Files (x86)\Microsoft\Edge\Application\msedge.exe")


@pytest.mark.full_for("apply")
@pytest.mark.parametrize("command", ["validate", "apply"])
def test_warns_about_tasks_that_would_have_no_effect(server, tmp_path, command):
    write_project(
        tmp_path,
        server,
        {"scheduled_task": {"name": "A", "execute": "a.exe"}},
        {"scheduled_task": {"name": "B", "execute": "a.exe", "run_as": "SYSTEM"}},
        {"scheduled_task": {"name": "C", "ensure": "absent"}},
        {"scheduled_task": {"name": "D", "execute": "a.exe", "trigger": "daily"}},
        {"scheduled_task": {"name": "D", "state": "stopped"}},
        {"firewall_rule": {"name": "B", "direction": "outbound", "remote_ports": 443}},
    )
    result = preflight(tmp_path, command, "site.yml")
    assert result.code == 0
    assert (result.out + result.err).count("fires before anyone logs in") == 1
    assert (result.out + result.err).count("without run_as") == 1
