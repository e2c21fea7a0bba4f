"""One table of scenarios, with real programs, that both launchers must treat alike."""

import json
from importlib.resources import files
from typing import NamedTuple

import pytest

from tests.e2e.modules.test_linux_app import exhibit as exhibit
from tests.e2e.windows.test_launcher import Exhibit as WineExhibit
from tests.support.folders import write_tree
from tests.support.kiosk import needs_namespaces
from tests.support.waiting import wait_until
from tests.support.wine import TIMEOUT_S, wine_prefix
from tests.support.x11 import x_server

pytestmark = [
    pytest.mark.timeout(900),
    pytest.mark.xdist_group("scenarios"),
]

PROGRAM = (files("tests.support") / "exhibit_program.py").read_bytes()
DISPLAY = ":95"


class Script(NamedTuple):
    """The same start script for both systems. RUN stands for the exhibit's program."""

    sh: str
    batch: str


WRAPPER = Script("exec RUN show --window", "RUN show --window")
STUB = Script("RUN show --window &", "start /b RUN show --window")
HELPER = Script(
    "RUN helper &\nRUN show --window\nwait", "start /b RUN helper\nRUN show --window\nRUN helper"
)
PLAYLIST = Script("while true; do RUN show --window; done", ":again\nRUN show --window\ngoto again")


class Machine:
    """What the scenarios see of either system."""

    def count(self, event):
        file = self.app.dest / "events"
        return file.read_text().splitlines().count(event) if file.exists() else 0

    def wait_for(self, event, times=1):
        wait_until(lambda: self.count(event) == times, self.app.log, TIMEOUT_S, poll_s=0.2)

    def wait_for_log(self, text, times=1):
        wait_until(lambda: self.app.log().count(text) >= times, self.app.log, TIMEOUT_S, poll_s=0.2)

    def tell(self, file, text=""):
        (self.app.dest / "new").write_text(text)
        (self.app.dest / "new").chmod(0o644)
        (self.app.dest / "new").replace(self.app.dest / file)

    def status(self):
        (status,) = json.loads(self.control("status", "--json"))
        return status

    def wait_for_lasting_window(self):
        """A window that closes sooner would be taken for a splash screen."""
        self.wait_for_log("has a window")
        old_enough = self.status()["uptime_s"] + 3
        wait_until(lambda: self.status()["uptime_s"] >= old_enough, self.app.log, poll_s=1)

    def wait_for_status(self, state, crashes):
        def matches():
            status = self.status()
            return (status["state"], status["crashes"]) == (state, crashes)

        wait_until(matches, self.app.log, TIMEOUT_S, poll_s=0.5)


class Linux(Machine):
    def __init__(self, app):
        self.app = app

    def start(self, command, **inputs):
        """Start a ``Script``, or the program with a list of arguments."""
        build = {"program.py": PROGRAM}
        if isinstance(command, Script):
            text = command.sh.replace("RUN", "/usr/bin/python3 program.py")
            build["start"] = f"#!/bin/sh\n{text}\n".encode()
        else:
            inputs |= {"command": "/usr/bin/python3", "args": ["program.py", *command]}
        write_tree(self.app.folder / "build", build)
        self.app.deploy(state="stopped", environment={"DISPLAY": DISPLAY}, **inputs)
        self.app.start_with(HEALTHY_S=1, SIGN_IN_S=0, HANDOVER_S=3, WINDOW_S=6, PROBE_S=3, TRY_S=2)

    def control(self, *args):
        return self.app.control(*args)[1]


class Windows(Machine):
    def __init__(self, app):
        self.app = app

    def start(self, command, **inputs):
        self.app.close()
        (self.app.dest / "events").unlink(missing_ok=True)
        python = self.app.wine.python_exe
        if isinstance(command, Script):
            text = command.batch.replace("RUN", f"{python} program.py")
            (self.app.dest / "start.bat").write_text(f"@echo off\n{text}\n", newline="\r\n")
            self.app.start("start.bat", **inputs)
        else:
            self.app.start(python, "program.py", *command, **inputs)

    def control(self, *args):
        return self.app.control(*args)


@pytest.fixture(scope="module")
def screen():
    with x_server(DISPLAY, "640x480"):
        yield


@pytest.fixture(scope="module")
def windows(screen, tmp_path_factory):
    with wine_prefix(tmp_path_factory.mktemp("scenarios") / "prefix", DISPLAY=DISPLAY) as wine:
        faults = {"Splash": 0, "Window": 12, "ProbeFail": 3, "Hang": 6, "SlowStart": 25}
        app = WineExhibit(wine, {}, Healthy=1, Handover=3, Probe=1, Try=2, **faults)
        write_tree(app.dest, {"program.py": PROGRAM})
        write_tree(app.folder, {"held": b""})
        with app.launcher():
            yield Windows(app)


@pytest.fixture
def linux(screen, exhibit):
    return Linux(exhibit)


@pytest.fixture(params=[pytest.param("linux", marks=needs_namespaces), "windows"])
def machine(request):
    return request.getfixturevalue(request.param)


@pytest.mark.full_except("linux-plain program", "windows-plain program")
@pytest.mark.parametrize(
    ("command", "code", "crashes"),
    [
        pytest.param(["show", "--window"], 7, 1, id="plain program"),
        pytest.param(["show", "--window"], 0, 0, id="plain program that is done"),
        pytest.param(WRAPPER, 7, 1, id="wrapper with exec"),
        pytest.param(STUB, 7, 1, id="stub that exits"),
        pytest.param(HELPER, 7, 1, id="helper beside the exhibit"),
        pytest.param(PLAYLIST, 0, 0, id="playlist loop"),
    ],
)
def test_exhibit_that_ends_comes_back(machine, command, code, crashes):
    machine.start(command)
    machine.wait_for("show started")
    machine.wait_for_lasting_window()
    machine.wait_for_status("healthy", 0)
    machine.tell("show.end", str(code))
    machine.wait_for("show started", 2)
    machine.wait_for_status("unhealthy" if crashes else "healthy", crashes)
    starts = machine.app.log().count(": starting ")
    assert starts == (1 if command is PLAYLIST else 2)
