"""``preflight/linux-app`` with real processes and an ordinary account. The display is a socket."""

import contextlib
import json
import os
import re
import shutil
import socket
import subprocess
from pathlib import Path

import pytest

from tests.support.content import write_archive
from tests.support.folders import read_tree, write_tree
from tests.support.kiosk import ENTER, Kiosk, needs_namespaces
from tests.support.processes import alive, kill_and_wait
from tests.support.releases import launcher_of
from tests.support.stub_programs import write_program
from tests.support.waiting import wait_until

pytestmark = needs_namespaces

STORED = Path(__file__).parents[1] / "stored"
UID = 60555
AS_KIOSK = ["setpriv", f"--reuid={UID}", f"--regid={UID}", "--clear-groups"]
SESSION = {"HOME": "/srv/home", "XDG_RUNTIME_DIR": "/srv/home", "WAYLAND_DISPLAY": "wayland-1"}
# The app leaves its parent, its session and its environment.
STUB = b"#!/bin/sh\nsetsid -f env -i /bin/sh ./app\n"
NOTE_START = 'echo "$(cat version) $$" >>/srv/home/starts'
AS_GRAPHICAL = "env LD_PRELOAD=libxcb.so.1"
APP = f"""
trap 'echo saving; : >unsaved; exit' TERM
{NOTE_START}
while :; do sleep 600 & wait; done
""".encode()


class Exhibit(Kiosk):
    def __init__(self, folder):
        super().__init__(folder)
        self.home, self.dest = folder / "srv/home", folder / "srv/it's a show"
        self.saved = self.dest.with_suffix(".saved")
        self.home.mkdir()
        home = self.home.stat()
        self.reports = Path(f"/dev/shm/preflight-{UID}-{home.st_dev}-{home.st_ino}")
        os.chown(self.home, UID, UID)
        with (self.etc / "passwd").open("a") as accounts:
            accounts.write(f"kiosk:x:{UID}:{UID}::/srv/home:/bin/sh\n")
        self.create({"share/xsessions/xfce.desktop": "Exec=startxfce4\n"})
        self.desktop = None

    def sign_in(self, *, bare=False):
        """In a bare compositor, only the programs that it starts have the display's variables."""
        with socket.socket(socket.AF_UNIX) as display, contextlib.chdir(self.home):
            display.bind("wayland-1")
        autostart = "cd; [ ! -e /etc/preflight ] || { sh /etc/preflight/session.sh & }"
        autostart += f"; touch signed-in; exec {'env -i' if bare else ''} sleep 600"
        command = [*ENTER, self.folder, *AS_KIOSK, "sh", "-c", autostart]
        self.desktop = subprocess.Popen(command, env={**SESSION, "PATH": os.defpath})
        wait_until((self.home / "signed-in").exists)
        (self.home / "signed-in").unlink()

    def sign_out(self):
        if self.desktop:
            (self.home / "wayland-1").unlink()
            self.desktop.kill()
            self.desktop.wait()
            self.desktop = None
        for lock in self.home.glob(".local/state/preflight/*.lock"):
            self.run("flock", str(lock), "true")
        shutil.rmtree(self.reports, ignore_errors=True)

    def build(self, version, name="build", **files):
        files = {"start": STUB, "app": APP, "version": version.encode(), **files}
        if name == "build":
            shutil.rmtree(self.folder / name, ignore_errors=True)
            write_tree(self.folder / name, files)
        else:
            write_archive(self.folder / name, files)
        return files

    def plan(self, **inputs):
        task = {"uses": "preflight/linux-app", "with": {"name": "show", **inputs}}
        self.create({"play.yml": json.dumps({"tasks": [task]})})

    def deploy(self, *flags, verb="apply", code=0, **inputs):
        usual = {"username": "kiosk", "command": "start", "build": "build"}
        self.plan(**usual | {"folder": "/srv/it's a show"} | inputs)
        return self.preflight(verb, code, *flags)

    def control(self, *args):
        result = self.run("/usr/local/bin/preflight-app", *args)
        return result.returncode, result.stdout + result.stderr

    def shorten(self, **limits):
        """Change the launcher's time limits, from the next start until the next apply."""
        launcher = self.folder / "local-bin/preflight-app"
        text = launcher.read_text()
        for name, seconds in limits.items():
            text, count = re.subn(rf"(?m)^{name}=\d+", f"{name}={seconds}", text)
            assert count == 1
        edited = launcher.with_suffix(".new")  # a running shell goes on reading its script
        edited.write_text(text)
        edited.chmod(0o755)
        edited.replace(launcher)

    def status(self, name="show"):
        code, output = self.control("status", "--json")
        assert code == 0, output
        return next(app for app in json.loads(output) if app["name"] == name)

    def wait_for_status(self, state, crashes, name="show"):
        wanted = {"state": state, "crashes": crashes}.items()
        wait_until(
            lambda: wanted <= self.status(name).items(),
            lambda: f"{self.status(name)}\n{self.log(name)}",
            poll_s=0.3,
        )

    def start_with(self, **limits):
        self.shorten(**limits)
        assert self.control("start", "show") == (0, "show is started\n")

    def starts(self):
        file = self.home / "starts"
        return [line.split() for line in file.read_text().splitlines()] if file.exists() else []

    def running(self):
        return [int(pid) for _, pid in self.starts() if alive(int(pid))]

    def log(self, name="show"):
        file = self.home / f".local/state/preflight/{name}.log"
        return file.read_text() if file.exists() else ""

    def wait_for_log(self, text):
        wait_until(lambda: text in self.log(), self.log)

    def has_run(self, versions):
        """Wait for exactly these starts, of which only the last is alive, and return its PID."""
        wait_until(lambda: len(self.starts()) >= len(versions.split()), self.log)
        assert [version for version, _ in self.starts()] == versions.split(), self.log()
        assert self.running() == [int(self.starts()[-1][1])]
        return self.running()[0]


@pytest.fixture
def exhibit(tmp_path):
    exhibit = Exhibit(tmp_path)
    exhibit.sign_in()
    yield exhibit
    for app in exhibit.etc.glob("preflight/apps/*"):  # sooner than the end of the session does
        exhibit.control("stop", app.name)
    exhibit.sign_out()
    assert exhibit.running() == []


def test_starts_at_sign_in_and_after_a_crash_that_leaves_a_reporter(exhibit):
    exhibit.sign_out()
    app = f"sh -c 'printf chrome_crashpad >/proc/$$/comm; kill -STOP $$' & {NOTE_START}; wait"
    exhibit.build("1", app=app.encode(), start=f"setsid -f {AS_GRAPHICAL} sh ./app".encode())
    assert "show starts when kiosk next signs in" in exhibit.deploy("-v")
    exhibit.preflight("check", 0, "--exit-code")
    exhibit.shorten(HEALTHY_S=2)
    exhibit.sign_in()
    pid = exhibit.has_run("1")
    reporter = int(Path(f"/proc/{pid}/task/{pid}/children").read_text())
    wait_until(lambda: "crashpad" in Path(f"/proc/{reporter}/comm").read_text())
    code, output = exhibit.control("health", "show")
    assert code == 0, output
    kill_and_wait(pid)
    exhibit.has_run("1 1")
    assert not alive(reporter)
    exhibit.sign_out()
    assert exhibit.running() == []


def test_unusable_build_leaves_the_old_one_and_its_settings(exhibit):
    first = exhibit.build("1")
    exhibit.deploy()
    write_archive(exhibit.folder / "b.zip", {"Show/new": STUB})
    assert "the new build has no new" in exhibit.deploy(code=1, build="b.zip", command="new")
    exhibit.has_run("1")
    assert read_tree(exhibit.dest) == first
    (exhibit.home / ".local/state/preflight/show.log").unlink()
    assert exhibit.control("restart", "show") == (0, "show is started\n")
    exhibit.has_run("1 1")
    exhibit.wait_for_log("start ended with exit code 0")
    (exhibit.dest / "new").write_bytes(b"#!/bin/sh\r\n")
    assert "new has Windows line endings" in exhibit.control("start", "show")[1]


@pytest.mark.full_except(message="name takes only")
@pytest.mark.full_except(inputs={"stop_timeout": 0})
@pytest.mark.full_except(inputs={"username": ""})
@pytest.mark.parametrize(
    ("inputs", "message"),
    [
        ({"name": "../show"}, "name takes only"),
        ({"args": "--volume 5"}, "args is a list"),
        ({"environment": {"A;id": 1}}, "environment is a map"),
        ({"stop_timeout": 0}, "stop_timeout is a number"),
        ({"wait_for": "localhost:80800"}, "wait_for is a port"),
        ({"probe": "./check.sh --quick"}, "probe is a port"),
        ({"username": ""}, "command needs username"),
    ],
)
def test_bad_input_changes_nothing(exhibit, inputs, message):
    exhibit.build("1")
    assert f"is false: {message}" in exhibit.deploy(code=1, **inputs)
    assert not (exhibit.etc / "preflight").exists()


@pytest.mark.parametrize("restart", [False, True])
def test_kiosk_of_release_0_4_is_taken_over_without_a_second_browser(exhibit, restart):
    exhibit.sign_out()
    shutil.copytree(STORED / "kiosk_368f33d", exhibit.etc / "preflight")
    browser = 'shift $(($# - 1)); echo "$1 $$" >>/srv/home/starts; exec sleep 600'
    write_program(exhibit.folder / "srv/chromium", browser)
    exhibit.sign_in()
    old = exhibit.has_run("old")
    inputs = {"url": "new", "username": "kiosk", "browser": "/srv/chromium", "package": ""}
    exhibit.converge("linux-browser", inputs | {"restart": restart})
    exhibit.run(*AS_KIOSK, "sh", "/etc/preflight/browser.sh", **SESSION)
    if not restart:
        exhibit.has_run("old")
        assert exhibit.control("stop", "browser") == (0, "stopped browser\n")
        assert not alive(old)
        exhibit.preflight("apply", 0)
    exhibit.has_run("old new")
    assert exhibit.control("restart", "browser") == (0, "browser is started\n")
    exhibit.has_run("old new new")


def test_details_reach_the_operator_as_plain_text_until_the_next_start(exhibit):
    exhibit.build("1", start=b'#!/bin/sh\necho "$PREFLIGHT_DETAILS" >~/details\n' + APP)
    exhibit.deploy(state="stopped")
    exhibit.start_with(HEALTHY_S=0)
    exhibit.has_run("1")
    file = Path((exhibit.home / "details").read_text().strip())
    assert file.parent == exhibit.reports
    remark = 'größe "\\n" %s $(id).mp4 stutters'
    file.write_bytes(b"soft\t\x1b\xff\xc2\x9b\xf5\x80\x80\x80ware\n%s\r\nmore\n" % remark.encode())
    exhibit.wait_for_status("healthy", 0)
    expected = {"details": "software", "remark": remark, "reason": None}
    assert expected.items() <= exhibit.status().items()
    assert exhibit.control("status")[1].splitlines()[2:] == ["  software", f"  {remark}"]
    assert f" s; {remark}\n" in exhibit.control("health")[1]
    check = {"shell": {"cmd": "/usr/local/bin/preflight-app", "args": ["health"]}}
    (exhibit.folder / "play.yml").write_text(json.dumps({"health": [check], "tasks": []}))
    assert f"show: {remark}" in exhibit.preflight("health", 0)

    exhibit.control("restart", "show")
    exhibit.has_run("1 1")
    assert not file.exists()


def test_health_without_a_name_checks_the_apps_that_should_run(exhibit):
    exhibit.build("1")
    exhibit.deploy(state="stopped")
    apps = exhibit.etc / "preflight/apps"
    write_tree(apps, {"label/build": b"", "off/settings": b"", "off/stopped": b"declared"})
    code, output = exhibit.control("health")
    assert (code, "has no app that should run" in output) == (1, True)
    exhibit.start_with(HEALTHY_S=0)
    code, output = exhibit.control("health")
    assert (code, "show has been running" in output) == (0, True)
    assert exhibit.control("health", "")[0] == 1  # as from an empty variable
    write_tree(apps, {"unstarted/next/settings": b""})
    code, output = exhibit.control("health")
    assert (code, output.splitlines()[-1]) == (1, "unstarted has not been started")


def test_edit_stops_the_update_before_the_file_is_replaced(exhibit):
    exhibit.build("1", scores=b"0")
    exhibit.deploy()
    running = exhibit.has_run("1")
    (exhibit.dest / "scores").write_text("14")
    assert "app_edits_saved" in exhibit.deploy(code=1)
    assert ((exhibit.dest / "scores").read_text(), exhibit.running()) == ("14", [running])
    exhibit.create({"preflight.yml": "warnings: {app_edits_saved: warn}"})
    exhibit.deploy()
    assert (exhibit.dest / "scores").read_text() == "0"


@pytest.mark.full_for("2554447")
@pytest.mark.parametrize("release", ["5ddf4e9", "2554447"])
def test_launcher_of_an_earlier_release_is_taken_over_by_one_apply(exhibit, release):
    exhibit.sign_out()
    exhibit.build("1", start=b"#!/bin/sh" + APP)
    exhibit.deploy()
    launcher = exhibit.folder / "local-bin/preflight-app"
    current = launcher.read_bytes()
    launcher.write_bytes(launcher_of(release))
    (exhibit.etc / "preflight/changed").unlink()
    for settings in exhibit.etc.glob("preflight/apps/show/**/settings"):
        settings.write_text(
            re.sub(r"(?m)^(stop_timeout|wait_for|probe).*\n", "", settings.read_text())
        )
    exhibit.sign_in()
    exhibit.has_run("1")
    assert "show is to be started" in exhibit.preflight("check", 0)

    launcher.unlink()  # the old one still runs
    launcher.write_bytes(current)
    exhibit.shorten(HEALTHY_S=0)
    exhibit.wait_for_status("healthy", 0)
    assert exhibit.control("health", "show")[0] == 0

    exhibit.deploy()
    exhibit.wait_for_log("supervising show")
    exhibit.preflight("check", 0, "--exit-code")
    # A crash is forgiven if it comes before the launcher has noticed the apply's change.
    token = (exhibit.etc / "preflight/changed").read_text().strip()
    wait_until(lambda: token in (exhibit.home / ".local/state/preflight/show.status").read_text())
    kill_and_wait(exhibit.has_run("1 1"))
    exhibit.has_run("1 1 1")
    assert "show has crashed in its first hour" in exhibit.control("health", "show")[1]
