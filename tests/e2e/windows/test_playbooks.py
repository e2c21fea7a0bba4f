"""Playbooks with Windows modules and actions, from the command line over WinRM."""

import json

from tests.support.command import preflight
from tests.support.windows.targets import write_project


def statuses(folder):
    """Apply the playbook and return the status of each task."""
    result = preflight(folder, "apply", "site.yml", "--output", "json")
    events = [json.loads(line) for line in result.out.splitlines()]
    assert result.code == 0, [event for event in events if event.get("error")]
    return [event["status"] for event in events if event["type"] == "task_finished"]


def test_concurrent_edits_of_one_object_all_arrive(server, tmp_path):
    key = r"HKEY_LOCAL_MACHINE\SOFTWARE\Exhibit"
    server.machine["registry"] = {key: {"Flags": ["Binary", "AAAAAA=="]}}
    loop = {"for_each": [0, 1, 2, 3], "concurrency": 4}
    value = {"name": "Flags", "patch": [{"offset": "{{ item }}", "data": 255}]}
    write_project(
        tmp_path,
        server,
        {"file_line": {"path": r"C:\lines", "line": "n{{ item }}"}, **loop},
        {"registry": {"path": key, "values": [value]}, **loop},
    )
    assert statuses(tmp_path) == ["changed", "changed"]
    assert server.machine.path(r"C:\lines").read_text().split() == ["n0", "n1", "n2", "n3"]
    assert server.machine["registry"][key] == {"Flags": ["Binary", "/////w=="]}
