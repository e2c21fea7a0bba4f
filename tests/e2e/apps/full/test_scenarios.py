"""The expensive tests of ``../test_scenarios.py``."""

import re
import socket

import pytest
import yaml

from tests.e2e.apps.test_scenarios import HELPER, Linux, Script, Windows
from tests.e2e.apps.test_scenarios import linux as linux
from tests.e2e.apps.test_scenarios import machine as machine
from tests.e2e.apps.test_scenarios import pytestmark as pytestmark
from tests.e2e.apps.test_scenarios import screen as screen
from tests.e2e.apps.test_scenarios import windows as windows
from tests.e2e.modules.test_linux_app import exhibit as exhibit
from tests.support.kiosk import needs_namespaces
from tests.support.pages import blocks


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
