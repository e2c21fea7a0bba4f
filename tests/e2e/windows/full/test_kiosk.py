"""The expensive tests of ``../test_kiosk.py``."""

import fcntl
import json
import os
import re
import subprocess
from contextlib import contextmanager

import pytest
import yaml

from tests.e2e.windows.test_kiosk import URL, prepare_new_pc, save, show_desktop, tutorial
from tests.support.command import preflight
from tests.support.folders import write_tree
from tests.support.pages import ROOT
from tests.support.windows.targets import write_project

PAGE = ROOT / "docs/start/windows-kiosk.md"


def apply(folder):
    result = preflight(folder, "apply", "site.yml", "--output", "json")
    events = [json.loads(line) for line in result.out.splitlines()]
    assert result.code == 0, (result.err, [event for event in events if event.get("error")])
    assert "hunter2" not in result.out
    return [event["status"] for event in events if event["type"] == "task_finished"]


def assert_starts_the_browser(machine, tmp_path):
    log = tmp_path / "starts"
    machine.install("browser", f'printf "%s\\n" "$1" "$2" >> "{log}"')
    file = machine.path(r"C:\Program Files\Preflight Browser\browser.json")
    settings = json.loads(file.read_bytes()) | {"browser": str(machine.bin / "browser")}
    file.write_text(json.dumps(settings))
    launcher = [machine.bin / "powershell.exe", "-File", file.with_suffix(".ps1")]
    profile = machine.drive / "Users/operator/AppData/Local/Preflight Browser/browser/Default"
    write_tree(profile, {"Cache/old-page": b"", "Cookies": b""})
    subprocess.run(launcher, timeout=120, check=True, capture_output=True)
    assert os.listdir(profile) == ["Cookies"]
    assert log.read_text().splitlines() == ["--kiosk", URL]


APPS = r"C:\Program Files\Preflight Apps"


def with_own_app(playbook):
    """Do what the guide says: each of its blocks replaces the entry that the text names."""
    guide = (ROOT / "docs/guides/own-app.md").read_text("utf-8")
    section = guide.partition("\n## Run your own app on Windows\n")[2].partition("\n## ")[0]
    steps = re.findall(r'(?is)replace the \w+ "(.+?)" with .*?```yaml\n(.*?)```', section)
    assert len(steps) == section.count("```yaml")
    for name, block in steps:
        ((key, entries),) = yaml.safe_load(block).items()
        index = [entry["name"] for entry in playbook[key]].index(name)
        playbook[key][index : index + 1] = entries
    return playbook


def run(folder, *command, code=0):
    result = preflight(folder, *command)
    assert result.code == code, result.out + result.err
    assert "hunter2" not in result.out
    return result.out


def install_preflight_app(machine):
    """Put the real script on the PATH, without its wait for a machine that has just booted."""
    folder = machine.path(APPS)
    machine.install(
        "preflight-app",
        f"""cd {machine.folder}
        sed 's/^$BootSeconds = [0-9]*/$BootSeconds = 0/' "{folder}/preflight-app.ps1" >"{folder}/up.ps1"
        exec powershell.exe -NoProfile -File "{folder}/up.ps1" "$@"
        """,  # noqa: E501
    )


@contextmanager
def running(machine, name):
    """Stand in for a launcher whose app is up. The real one needs Windows, or Wine."""
    log = machine.path(rf"{APPS}\{name}\log")
    (log / "status").write_text('1 {"phase": "running", "started": 0}')
    with (log / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@pytest.mark.timeout(600)
def test_new_pc_becomes_a_browser_kiosk_and_then_runs_an_app(server, tmp_path):
    machine = server.machine
    prepare_new_pc(machine)
    install_preflight_app(machine)
    write_project(tmp_path, server)

    save(tmp_path, tutorial())
    first_check = run(tmp_path, "check", "site.yml", "--save", "seen.json")
    assert not re.findall(r".*(?:waits|cannot be checked|not found|ignored).*", first_check)
    assert "[StartShownOnUpgrade]" in first_check
    show_desktop(machine, r"PC\kiosk", "msedge.exe --kiosk")
    run(tmp_path, "apply", "--reviewed", "seen.json")
    assert machine["boot"]["minute"], "the PC has restarted"
    assert machine.hive("kiosk")[r"Control Panel\Desktop"]["ScreenSaveActive"] == ["String", "0"]
    explorer = machine.hive("kiosk")[r"Software\Microsoft\Windows\CurrentVersion\Explorer\Advanced"]
    assert explorer["StartShownOnUpgrade"] == ["DWord", 1]
    edge = machine["registry"][r"HKEY_LOCAL_MACHINE\SOFTWARE\Policies\Microsoft\Edge"]
    assert edge == {"TranslateEnabled": ["DWord", 0]}
    assert machine["lsa"] == {"DefaultPassword": "hunter2"}
    assert machine["accounts"]["kiosk"] in machine["tasks"][r"\Preflight|Browser"]
    assert set(apply(tmp_path)) == {"ok", "skipped"}
    assert machine["mounts"] == {}

    assert_starts_the_browser(machine, tmp_path)

    write_tree(tmp_path / "builds/crystal", {"Crystal.exe": b"MZ"})
    save(tmp_path, with_own_app(tutorial()))
    show_desktop(machine, r"PC\kiosk", "")
    never_starts = run(tmp_path, "apply", "site.yml", code=1)
    assert re.search(r"Crystal app: .*crystal is not running", never_starts), never_starts
    assert list(machine["tasks"]) == [r"\Preflight|crystal"]
    assert machine.path(r"C:\Apps\crystal\Crystal.exe").exists()
    with running(machine, "crystal"):
        run(tmp_path, "health", "site.yml")


def test_check_still_names_an_account_that_no_task_creates(server, tmp_path):
    setting = {"path": r"HKCU:\Software\Show", "user": "kisok", "values": {"A": 1}}
    write_project(tmp_path, server, {"user": {"name": "visitor"}}, {"registry": setting})
    assert "account kisok not found" in run(tmp_path, "check", "site.yml")


@pytest.mark.parametrize(
    ("user", "command_line", "message"),
    [
        ("", "", "kiosk is not signed in"),
        (r"PC\anna", "msedge.exe --kiosk", "kiosk is not signed in"),
        (r"PC\kiosk", "", "Edge does not run"),
        (r"PC\kiosk", "msedge.exe --no-startup-window", "Edge does not run"),
    ],
)
def test_tutorial_fails_without_its_kiosk(server, tmp_path, user, command_line, message):
    show_desktop(server.machine, user, command_line)
    write_project(tmp_path, server)
    (checks,) = re.findall(r"\nhealth:[^`]*", PAGE.read_text())
    playbook = "tasks: [{debug: {msg: hello}}]" + re.sub(r" +retries:.*\n", "", checks)
    (tmp_path / "site.yml").write_text(playbook)
    result = preflight(tmp_path, "apply", "site.yml")
    assert (result.code, message in result.out) == (1, True), result.out


def test_tutorials_account_signs_in_and_gets_the_browser(server, tmp_path):
    """Three of its tasks make the kiosk. The next test applies all, which takes minutes."""
    machine, playbook = server.machine, tutorial()
    prepare_new_pc(machine)
    write_project(tmp_path, server)
    tasks = [
        task for task in playbook["tasks"] if task["name"] in {"Account", "Browser", "Sign in"}
    ]
    save(tmp_path, {"vars": playbook["vars"], "tasks": tasks, "health": []})
    apply(tmp_path)
    assert machine["lsa"] == {"DefaultPassword": "hunter2"}
    assert machine["accounts"]["kiosk"] in machine["tasks"][r"\Preflight|Browser"]
    assert_starts_the_browser(machine, tmp_path)
