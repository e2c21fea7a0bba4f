"""What a task does to a file's owner or mode without naming it."""

import json

import pytest

from tests.support.probe_plugin import events, run


@pytest.mark.parametrize("module", ["sync", "file"])
def test_no_advice_to_make_executable_what_a_later_task_does_not_want_so(tmp_path, module):
    (tmp_path / "preflight.yml").write_text("{}")
    (tmp_path / "src").mkdir()
    (tmp_path / "src/run.sh").write_text("#!/bin/sh\n")
    (tmp_path / "src/run.sh").chmod(0o755)
    name = "/run.sh" if module == "file" else ""
    tasks = [
        {module: {"src": f"src{name}", "dest": f"{tmp_path}/out{name}"}},
        {"file": {"dest": f"{tmp_path}/out/run.sh", "mode": "0644"}},
    ]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    assert run(tmp_path).code == 0
    again = run(tmp_path)
    assert [task["status"] for task in events(again, "task_finished")] == ["ok", "ok"]
    assert not events(again, "diagnostic")
