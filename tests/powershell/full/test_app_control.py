"""The parts of ``preflight-app`` and ``windows-app`` that need no desktop."""

import fcntl
import json
import os
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from preflight.records.apps import App, read_apps
from tests.support.command import preflight
from tests.support.folders import write_tree
from tests.support.labs import QUICK_PWSH, require_lab
from tests.support.waiting import wait_until
from tests.support.windows.apps import ACTION, ACTIONS
from tests.support.windows.machine import Machine
from tests.support.windows.targets import write_project
from tests.support.wsman.server import wsman

STORED = Path(__file__).parents[2] / "e2e/stored"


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


# Stand-ins for the module NetSecurity. Any other of its commands, such as a new rule, would fail.
FIREWALL = r"""
$prompts = @{ Domain = 'False'; Private = 'True'; Public = 'NotConfigured' }
$rules = Get-Content rules.json | ConvertFrom-Json -AsHashtable
function Get-NetFirewallProfile { $prompts.Keys | % { @{ Name = $_; NotifyOnListen = $prompts[$_] } } }
function Set-NetFirewallProfile($Name, $NotifyOnListen) { $prompts[$Name] = $NotifyOnListen }
function Get-NetFirewallRule($Name) { @($rules.Keys) -like $Name | % { @{ Name = $_; Action = $rules[$_] } } }
function Remove-NetFirewallRule($InputObject) { $rules.Remove($InputObject.Name) }
$env:FOLDER, $env:COMMAND = 'C:/Apps/show', 'node'
$before = ./firewall.ps1
./firewall.ps1 change
ConvertTo-Json @($before.needs_change, (./firewall.ps1).needs_change, @($prompts.Values), $rules)
"""  # noqa: E501


def test_explains_what_it_refuses(pwsh, tmp_path):
    build = write_tree(tmp_path / "build", {"Show 1/game.exe": b""})
    settings = json.dumps({"folder": str(build), "command": "game"}).encode()
    write_tree(tmp_path / "show", {"next/settings.json": settings, "stopped": b""})
    for name, file in (("old", "settings.json"), ("new", "next/settings.json")):
        folder = write_tree(tmp_path / "builds" / name, {"game.exe": b"1"})
        settings = json.dumps({"folder": str(folder), "command": "game"}).encode()
        write_tree(tmp_path / name, {file: settings})
    for args, message in {
        "start new": "new would be a second copy of old",
        "restart show": "show is stopped",
        "start-afresh show": "game.exe, so correct command, or raise strip_components",
        "pause show": "leave out the name",
        "status show": "preflight-app status [--json]",
    }.items():
        assert message in pwsh(f"app {args}", code=1)


def test_apps_with_builds_of_their_own_are_no_twins(pwsh, tmp_path):
    for name, file in (("old", "settings.json"), ("new", "next/settings.json")):
        folder = write_tree(tmp_path / "builds" / name, {"start.cmd": b"game"})
        settings = json.dumps({"folder": str(folder), "command": "start"}).encode()
        write_tree(tmp_path / name, {file: settings, "log/lock": b"", "build": b"a b 3f9a1c2b\n"})
    assert "would be a second copy" in pwsh("app start new", code=1)
    write_tree(tmp_path / "new", {"build": b"a b 77aa1c2b\n"})
    assert "new starts when" in pwsh("app start new")


def test_the_commands_behind_the_console_menu(tmp_path):
    shutil.copy(ACTION / "preflight-app.ps1", tmp_path)
    add_app(tmp_path / "off", "stopped")
    with wsman(tmp_path / "machine") as server:
        script = f'exec powershell -NoProfile -File {tmp_path}/preflight-app.ps1 "$@"'
        Machine(tmp_path / "machine").install("preflight-app", script)
        write_project(tmp_path, server)
        preflight(tmp_path, "facts", "--for-menu", "all")
        (answer,) = read_apps(tmp_path).values()
        log = r"C:\Program Files\Preflight Apps\off\log\off.log"
        assert answer.apps == [App(name="off", state="stopped", log=log)], answer
        restart = answer.program, "restart", "off"
        outcome = preflight(tmp_path, "exec", "--become", "-t", "all", "--", *restart)
    assert outcome.code == 1
    assert "off is stopped" in outcome.out


def test_status_lists_every_app(pwsh, tmp_path):
    assert pwsh("app status; app status --json") == "this machine has no apps\n[]\n"
    now = int(time.monotonic())
    crashed = {"crashes": 2, "crashed": now - 18_000, "cause": "exit code 7"}
    running = {"phase": "running", "started": now - 11_000, "unhealthyUntil": now - 14_400}
    write_tree(add_app(tmp_path / "away"), {"build": b"a{0}.zip 3f9a1c2b\r\n"})
    add_app(tmp_path / "off", "stopped")
    with (
        launcher(add_app(tmp_path / "crystal"), json.dumps(crashed | running)),
        launcher(add_app(tmp_path / "swap", "held"), "waiting 0 0"),
    ):
        *table, as_json = pwsh("app status; app status --json").splitlines()
    column = table[0].index("REASON")
    assert [line[:column].rstrip() for line in table] == [
        "APP      STATE        UPTIME  CRASHES          BUILD",
        "away     not-running  -       0                a{0}.zip 3f9a1c2b",
        "crystal  healthy      3 h     2, last 5 h ago  -",
        "off      stopped      -       0                -",
        "swap     updating     -       0                -",
    ]
    reasons = [
        "sign its account in, or run 'preflight-app start away'",
        "-",
        "by hand: start it with 'preflight-app start off'",
        "closed while its files are swapped",
    ]
    assert [line[column:] for line in table] == ["REASON", *reasons]
    empty = dict.fromkeys(("build", "uptime_s", "last_crash_s_ago", "last_crash_cause"))
    stopped = {"name": "off", "state": "stopped", "reason": reasons[2], "is_declared": False}
    assert json.loads(as_json)[2] == stopped | {"crashes": 0, "forgiven_crashes": 0} | empty


def test_swap_restarts_every_app_that_runs_from_the_folder(pwsh, tmp_path):
    inside = {
        add_app(tmp_path / "show", folder="C:/Apps/my show/"),
        add_app(tmp_path / "folder", "stopped", folder=r"c:\apps\My Show\tools"),
        add_app(tmp_path / "command", folder="C:/Apps/b", command=r"..\my show\tracker.exe"),
        add_app(tmp_path / "argument", folder="C:/Apps/c", args=["-v", r"--root=C:\Apps\my show"]),
        add_app(tmp_path / "Browser", page="file:///C:/Apps/my%20show/index.html"),
    }
    add_app(tmp_path / "other", folder="C:/Apps/my show 2", command="show", args=["my show"])
    pwsh("app hold show")
    assert {file.parent for file in tmp_path.glob("*/held")} == inside
    for commands in ("app renew show", "app hold show; app release show"):
        pwsh(commands)
        assert not list(tmp_path.glob("*/held"))
    assert {file.parent for file in tmp_path.glob("*/request")} == inside
    assert (tmp_path / "folder/stopped").exists()


def test_launcher_that_cannot_start_says_why(pwsh, tmp_path):
    app = add_app(tmp_path / "show", account="kiosk")
    script = tmp_path / "preflight-app.ps1"
    script.write_text(script.read_text().replace("$BootSeconds = 600", "$BootSeconds = 0"))
    signed_in = "function Get-Process { @{ SessionId = 1; UserName = 'PC\\kiosk' } }"
    result = "function Get-ScheduledTaskInfo { @{ LastTaskResult = 2147942405 } }"
    success = "function Get-ScheduledTaskInfo { @{ LastTaskResult = 0 } }"  # all that conhost says
    health = "app health show"
    output = pwsh(f"{health}; {signed_in}; {result}; {health}; {success}; {health}", code=1)
    assert "sign its account in" in output.splitlines()[0]
    assert "(last result 0x80070005) has started no launcher" in output.splitlines()[1]
    assert r"\Preflight\show has started no launcher" in output.splitlines()[2]

    pwsh("$ExecutionContext.SessionState.LanguageMode = 'ConstrainedLanguage'; app run show", 1)
    assert "policy restricts PowerShell" in (app / "log/show.log").read_text()
    assert "its launcher failed: an AppLocker" in pwsh("app health show", code=1)


def test_health_judges_the_machine_as_it_is_now(pwsh, tmp_path):
    now = int(time.monotonic())
    up = {"format": 2, "token": "old", "phase": "running", "started": now - 100}
    crashed = up | {"crashes": 1, "crashed": now, "cause": "exit code 7", "unhealthyUntil": now * 2}
    ending = up | {"phase": "waiting", "endings": 3, "endedAfter": 2}
    lines = ["START starting a", "old build", "START starting b", "a", "START starting b again"]
    lines += ["\x1b[31mb\x07\x1b[0m", "c", "", "c", "START next start in 1 s", ""]
    log = "\r\n".join(lines).replace("START", "2026-01-02 03:04:05 preflight:")
    write_tree(add_app(tmp_path / "declared"), {"stopped": b"declared"})
    add_app(tmp_path / "manual", "stopped")
    write_tree(tmp_path, {"changed": b"old\n", "show/log/show.log": log.encode()})
    with (
        launcher(add_app(tmp_path / "show"), json.dumps(crashed)),
        launcher(add_app(tmp_path / "brief"), json.dumps(ending)),
    ):
        output = pwsh(
            "app stop declared; app restart declared;"
            "'declared', 'manual', 'brief', 'show' | % { app health $_ };"
            "Set-Content changed ''; app health show; Set-Content changed new; app health show"
        )
    _, restarted, declared, manual, brief, before, during_write, after = output.splitlines()
    assert restarted == declared == "declared is stopped, as the playbook says"
    assert manual == "manual is stopped: start it with 'preflight-app start manual'"
    assert brief.startswith("brief keeps ending: it exited with 0 after 2 s, 3 times in a row: see")
    for line in (before, during_write):
        assert line.startswith("show has crashed in its first hour")
        assert line.endswith("(exit code 7); last output: a | b | c")
    assert after.startswith("show has been running")


def test_hold_outlasts_a_slow_close_and_reports_a_kill(pwsh, tmp_path):
    app = add_app(tmp_path / "show", stop_timeout=5)
    write_tree(app, {"next/settings.json": b'{"stop_timeout": 600}'})
    request, held = app / "request", app / "held"
    with ThreadPoolExecutor() as pool, launcher(app, '{"format":2}'):
        output = pool.submit(pwsh, "app hold show")
        wait_until(lambda: request.exists() and request.read_text())
        os.utime(held, (0, 0))
        wait_until(lambda: held.stat().st_mtime)
        (app / "new").write_text(request.read_text() + ' {"format":2,"killed":true}')
        (app / "new").replace(app / "log/status")
        expected = "preflight-warning: app_killed: show did not close within 600 s"
        assert output.result().startswith(expected)


def test_firewall_loses_only_its_prompts_and_their_blocks_of_the_app(pwsh, tmp_path):
    kept = {
        r"TCP Query User{1}C:\apps\show\show.exe": "Allow",
        r"TCP Query User{2}C:\apps\show2\anode.exe": "Block",
        r"{3}C:\apps\show\show.exe": "Block",
    }
    removed = {
        r"UDP Query User{4}C:\apps\show\bin\show.exe": "Block",
        r"TCP Query User{5}C:\program files\nodejs\node.exe": "Block",
    }
    (tmp_path / "rules.json").write_text(json.dumps(kept | removed))
    shutil.copy(ACTIONS / "windows-app/firewall.ps1", tmp_path)
    assert json.loads(pwsh(FIREWALL)) == [True, False, ["False"] * 3, kept]


def test_new_app_reports_a_copy_that_was_started_by_hand(pwsh, tmp_path):
    shutil.copy(ACTIONS / "windows-app/other-copies.ps1", tmp_path)
    add_app(tmp_path / "Preflight Apps/old")
    inputs = "$env:ProgramFiles, $env:FOLDER = $PWD, $PSHOME"
    (line,) = pwsh(
        f"{inputs}; 'new', 'old' | % {{ $env:APP = $_; ./other-copies.ps1 }}"
    ).splitlines()
    assert line.startswith("preflight-warning: app_other_copy: ")
    assert line.endswith("pwsh already runs: close it and remove its autostart, or new runs twice")


def test_health_without_a_name_checks_the_apps_that_should_run(pwsh, tmp_path):
    write_tree(add_app(tmp_path / "declared"), {"stopped": b"declared"})
    assert "has no app that should run" in pwsh("app health", code=1)
    running = {"phase": "running", "started": int(time.monotonic()) - 100}
    with launcher(add_app(tmp_path / "good"), json.dumps(running)):
        assert pwsh("app health").startswith("good has been running")
        frozen = running | {"phase": "unhealthy", "detail": "is frozen"}
        with launcher(add_app(tmp_path / "ill"), json.dumps(frozen)):
            assert f"ill is frozen: see {tmp_path}/ill/log/ill.log" in pwsh("app health", code=1)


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
