"""Batching changes nothing but the number of round trips, on Windows as on POSIX."""

import pytest

from preflight.interfaces.target import Script
from preflight.modules.windows.support import scripted
from preflight.run.task import check_batching, locks
from tests.support.builtin_run import run_tasks
from tests.support.windows.modules import RecordingTarget
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


class Borrowed(RecordingTarget):
    """Lends the shared agent to a run, which would otherwise end it."""

    name = "here"

    async def __aenter__(self):
        return self

    async def __aexit__(self, *_error):
        pass


@pytest.fixture(autouse=True)
def patient_batches(monkeypatch):
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    monkeypatch.setattr(check_batching, "_PREPARE_S", None)
    # All simulated PCs have one name. A wait for the lock of another test would add an inspection.
    monkeypatch.setattr(locks, "_lock_file", lambda: None)


def setting(number):
    return {"registry": {"path": rf"HKLM:\SOFTWARE\Show\{number}", "values": {"A": 1}}}


@pytest.fixture
def folder_check(monkeypatch):
    """Return a function that puts some code before the check of ``directory``."""
    original = scripted.script

    def prepend(code):
        text = original("directory-check").text.replace("$Params)\n", f"$Params)\n{code}\n", 1)
        changed = Script(name=f"directory-check-{abs(hash(code))}", text=text)
        monkeypatch.setattr(
            scripted,
            "script",
            lambda name: changed if name == "directory-check" else original(name),
        )

    return prepend


async def test_failing_check_leaves_the_others_alone(
    shared_target, machine, tmp_path, folder_check
):
    folder_check("throw 'no disk'")
    broken = {"directory": {"path": r"C:\Show"}, "ignore_errors": True}
    tasks = setting(1), broken, setting(2)
    finished = await run_tasks(Borrowed(shared_target), tmp_path, *tasks, dry_run=True)
    assert [task.status for task in finished] == ["changed", "ignored", "changed"]
    assert "no disk (line 3 of the script)" in str(finished[1].error)


async def test_hanging_check_leaves_the_others_alone(
    shared_target, machine, tmp_path, folder_check, monkeypatch
):
    """The folder's check hangs if it runs before its turn."""
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", 1)
    folder_check("if (-not (Test-Path C:/ready)) { Start-Sleep 600 }")
    tasks = {"file": {"dest": r"C:\ready", "content": ""}}, {"directory": {"path": r"C:\Show"}}
    finished = await run_tasks(Borrowed(shared_target), tmp_path, *tasks)
    assert [task.status for task in finished] == ["changed", "changed"]
