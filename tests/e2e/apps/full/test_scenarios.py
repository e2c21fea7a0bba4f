"""One table of scenarios, with real programs, that both launchers must treat alike."""

import json
import re
import socket
from importlib.resources import files
from typing import NamedTuple

import pytest
import yaml

from tests.e2e.modules.test_linux_app import exhibit as exhibit
from tests.e2e.windows.full.test_launcher import Exhibit as WineExhibit
from tests.support.folders import write_tree
from tests.support.kiosk import needs_namespaces
from tests.support.pages import blocks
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


HELPER = Script(
    "RUN helper &\nRUN show --window\nwait", "start /b RUN helper\nRUN show --window\nRUN helper"
)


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


@pytest.fixture
def port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


@pytest.mark.parametrize("helper", ["server --port PORT", "sensor --pillow"])
def test_exhibit_that_quits_beside_its_helper_comes_back_at_once(machine, port, helper):
    """A batch file has no ``exec``, so on Windows the exhibit starts the helper itself."""
    helper = helper.replace("PORT", str(port))
    beside = Script(f"RUN {helper} &\nexec RUN show --window", "")
    is_linux = isinstance(machine, Linux)
    machine.start(beside if is_linux else ["show", "--window", "--child", *helper.split()])
    machine.wait_for(f"{helper.split()[0]} started")
    machine.wait_for_lasting_window()
    machine.wait_for_lasting_window()  # the helper is now too old to be a successor
    machine.tell("show.end", "0")
    machine.wait_for("show started", 2)
    machine.wait_for_status("healthy", 0)
    assert "has no window" not in machine.app.log()


def test_program_that_a_splash_screen_has_just_started_takes_over(machine):
    machine.start(["splash", "--window"])
    machine.wait_for_lasting_window()
    machine.wait_for_lasting_window()  # the splash screen itself is now older than the limit
    machine.tell("splash.hand-over")
    machine.wait_for("show started")
    machine.wait_for_log("ended with exit code 0")
    machine.wait_for_lasting_window()
    machine.wait_for_status("healthy", 0)
    assert machine.count("show started") == 1


def test_window_rule_names_the_program_and_the_cure(machine):
    machine.start(HELPER)
    machine.wait_for_lasting_window()
    machine.tell("show.end", "0")
    machine.wait_for("show started", 2)
    assert re.search(r"python\w* had a window.* for a quicker restart", machine.app.log())


@needs_namespaces
def test_tool_that_ends_before_the_probe_passes_was_no_window(linux, port):
    linux.start(Script(f"RUN tool --pillow\nRUN show --port {port}", ""), probe=str(port))
    linux.wait_for_lasting_window()
    linux.tell("tool.end", "0")
    linux.wait_for_status("healthy", 0)
    assert (linux.status()["reason"], linux.count("show started")) == (None, 1)


@needs_namespaces
def test_probe_from_the_manual_notices_a_hidden_window(linux):
    (recipe,) = [text for text in blocks("docs/guides/own-app.md", "yaml") if "xwininfo" in text]
    linux.start(["Crystal", "--window"], probe=yaml.safe_load(recipe)["tasks"][0]["with"]["probe"])
    linux.wait_for_status("healthy", 0)
    linux.tell("Crystal.hide")
    linux.wait_for("Crystal started", 2)
    assert linux.status()["last_crash_cause"] == "its probe failed"


def test_exhibit_with_two_windows_saves_when_it_is_closed(machine):
    machine.start(["show", "--window", "--window"])
    machine.wait_for_lasting_window()
    if isinstance(machine, Windows):
        machine.tell("show.hide")
        machine.wait_for("show restored", 2)
    assert "app_killed" not in machine.control("restart", "show")
    assert machine.count("show saved") == 1


def test_minimised_helper_does_not_cover_an_exhibit_in_full_screen(windows):
    # The exhibit opens last: the launcher spares only the window that is in front.
    helper = "start /b RUN helper --window\n:wait\nif not exist events goto wait"
    windows.start(Script("", f"{helper}\nRUN show --window --full-screen"))
    windows.wait_for_log("has a window", 2)
    windows.wait_for_lasting_window()
    windows.tell("helper.hide")
    windows.wait_for("helper hidden")
    windows.wait_for_lasting_window()
    assert windows.count("helper restored") == 0
    windows.tell("show.end", "0")
    windows.wait_for("helper restored")


def test_app_waits_for_a_late_server(machine, port):
    machine.start(["show", "--window"], wait_for=str(port))
    machine.wait_for_log(str(port))
    machine.wait_for_status("starting", 0)
    assert machine.count("show started") == 0
    with socket.create_server(("127.0.0.1", port)):
        machine.wait_for("show started")
    machine.wait_for_status("healthy", 0)


def test_probe_restarts_a_program_that_hangs(machine, port):
    url = f"http://127.0.0.1:{port}/"
    machine.start(["show", "--port", str(port)], probe=url, stop_timeout=1)
    machine.wait_for_status("healthy", 0)
    machine.tell("show.freeze")
    machine.wait_for("show started", 2)
    assert "its probe failed" in machine.control("health", "show")


def test_windows_restarts_a_window_that_hangs_without_a_probe(windows):
    windows.start(["show", "--window"], stop_timeout=1)
    windows.wait_for_log("has a window")
    windows.tell("show.freeze")
    windows.wait_for("show started", 2)
    assert windows.status()["last_crash_cause"] == "its window hung"


@pytest.mark.parametrize(("stop_timeout", "is_killed"), [(60, False), (1, True)])
def test_slow_save_gets_its_time_or_is_reported(machine, stop_timeout, is_killed):
    save_s = 600 if is_killed else 8
    machine.start(["show", "--window", "--save", str(save_s)], stop_timeout=stop_timeout)
    machine.wait_for("show started")
    machine.wait_for_log("has a window")
    output = machine.control("restart", "show")
    assert ("app_killed" in output, machine.count("show saved")) == (is_killed, int(not is_killed))
    machine.wait_for("show started", 2)


WRAPPER = Script("exec RUN show --window", "RUN show --window")
STUB = Script("RUN show --window &", "start /b RUN show --window")

PLAYLIST = Script("while true; do RUN show --window; done", ":again\nRUN show --window\ngoto again")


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
