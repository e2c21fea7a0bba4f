"""The parts of ``preflight-app`` and ``windows-app`` that need no desktop."""

import fcntl
import json
import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from tests.support.folders import write_tree
from tests.support.labs import QUICK_PWSH, require_lab
from tests.support.waiting import wait_until
from tests.support.windows.apps import ACTION

STORED = Path(__file__).parents[1] / "e2e/stored"


@pytest.fixture
def pwsh(tmp_path):
    """Run PowerShell commands, in which ``app`` is ``preflight-app``, and return their output."""
    shutil.copy(ACTION / "preflight-app.ps1", tmp_path)
    program = require_lab("pwsh") / "powershell/pwsh"
    env = {**os.environ, **QUICK_PWSH, "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT": "1"}
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}

    def run(script, code=0):
        command = [program, "-NoProfile", "-c", f"Set-Alias app ./preflight-app.ps1; {script}"]
        result = subprocess.run(command, env=env, cwd=tmp_path, check=False, **options)
        assert result.returncode == code, result.stdout
        return result.stdout

    return run


def add_app(path, *flags, **settings):
    files = dict.fromkeys(("log/lock", *flags), b"")
    return write_tree(path, {**files, "settings.json": json.dumps(settings).encode()})


@contextmanager
def launcher(app, status):
    """Hold the lock of an app's launcher."""
    (app / "log/status").write_text(f"1 {status}")
    with (app / "log/lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def test_start_replaces_a_launcher_of_release_0_5(pwsh, tmp_path):
    app = add_app(tmp_path / "show", command="größe")
    settings, request = (app / "settings.json").read_bytes(), app / "request"
    scheduler = "function schtasks.exe { Set-Content task-started '' }"
    with ExitStack() as stack, ThreadPoolExecutor() as pool:
        with launcher(app, "running 1 0"):
            output = pool.submit(pwsh, f"{scheduler}; app health show; app start show")
            wait_until(lambda: request.exists() and request.read_text())
            (app / "new").write_text(f"{request.read_text()} waiting 0 0")
            (app / "new").replace(app / "log/status")
            wait_until(lambda: not (app / "settings.json").exists())
        wait_until((tmp_path / "task-started").exists)
        stack.enter_context(launcher(app, '{"format":2}'))
    assert output.result().startswith("show has been running")
    assert output.result().endswith("show is started\n")
    assert ((app / "settings.json").read_bytes(), (app / "held").exists()) == (settings, False)


def test_status_of_a_launcher_of_release_0_7_is_read(pwsh, tmp_path):
    """Commit 0c8820c wrote it in Wine. The app crashed at 308 s, and started again at 309 s."""
    script = tmp_path / "preflight-app.ps1"
    clock = "function Get-Clock {"
    script.write_text(script.read_text().replace(clock, f"{clock} return 409"))
    app = add_app(tmp_path / "show")
    write_tree(tmp_path, {"changed": b"first-apply"})
    with launcher(app, ""):
        shutil.copy(STORED / "app_status_0c8820c/status", app / "log")
        output = pwsh("app status --json; Set-Content changed next-apply; app health show")
        assert "0, and 1 before a change" in pwsh("app status")
    as_json, after_a_change = output.splitlines()
    (row,) = json.loads(as_json)
    assert (row["state"], row["uptime_s"], row["crashes"]) == ("unhealthy", 100, 1)
    assert (row["last_crash_s_ago"], row["last_crash_cause"]) == (101, "exit code 7")
    assert after_a_change.startswith("show has been running")


def test_status_of_a_launcher_of_release_0_8_is_read(pwsh, tmp_path):
    """Commit 76811d0 wrote it in Wine. The app crashed before a change, and again at 2286 s."""
    script = tmp_path / "preflight-app.ps1"
    clock = "function Get-Clock {"
    script.write_text(script.read_text().replace(clock, f"{clock} return 2387"))
    app = add_app(tmp_path / "show")
    write_tree(tmp_path, {"changed": b"first-apply"})
    with launcher(app, ""):
        shutil.copy(STORED / "app_status_76811d0/status", app / "log")
        (row,) = json.loads(pwsh("app status --json"))
    assert (row["state"], row["uptime_s"], row["last_crash_s_ago"]) == ("unhealthy", 100, 101)
    assert (row["crashes"], row["forgiven_crashes"]) == (1, 1)
