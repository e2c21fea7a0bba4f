"""A refused change leaves a Windows machine as it was, and its near miss is applied."""

from tests.support.command import preflight
from tests.support.windows.targets import write_project


def apply(folder, server, *tasks, code=0):
    outcome = preflight(folder, *write_project(folder, server, *tasks))
    assert outcome.code == code, outcome
    return " ".join((outcome.out + outcome.err).split())


def test_scheduled_task_keeps_its_stored_password(server, tmp_path):
    def job(**params):
        usual = {"name": "Backup", "execute": "a.exe", "trigger": "daily", "run_as": "kiosk"}
        return {"scheduled_task": usual | params}

    apply(tmp_path, server, {"user": {"name": "kiosk"}}, job())
    ((name, xml),) = server.machine["tasks"].items()
    server.machine["tasks"] = before = {name: xml.replace("InteractiveToken", "Password")}
    output = apply(tmp_path, server, job(start_at="04:00"), code=1)
    assert "--ignore-warning stored_password_lost" in output
    apply(tmp_path, server, job())
    assert server.machine["tasks"] == before
    apply(tmp_path, server, job(start_at="04:00", run_as="SYSTEM"))
    assert "T04:00:00" in server.machine["tasks"][name]
