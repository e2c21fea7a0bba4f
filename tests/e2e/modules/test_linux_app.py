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
from tests.support.processes import alive
from tests.support.waiting import wait_until

pytestmark = needs_namespaces

STORED = Path(__file__).parents[1] / "stored"
UID = 60555
AS_KIOSK = ["setpriv", f"--reuid={UID}", f"--regid={UID}", "--clear-groups"]
SESSION = {"HOME": "/srv/home", "XDG_RUNTIME_DIR": "/srv/home", "WAYLAND_DISPLAY": "wayland-1"}
# The app leaves its parent, its session and its environment.
STUB = b"#!/bin/sh\nsetsid -f env -i /bin/sh ./app\n"
NOTE_START = 'echo "$(cat version) $$" >>/srv/home/starts'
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
