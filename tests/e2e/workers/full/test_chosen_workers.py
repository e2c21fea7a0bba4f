"""The expensive tests of ``../test_chosen_workers.py``."""

import os
import signal

import psutil
import pytest

from tests.e2e.workers.test_chosen_workers import LARGE, WORKER_EXITS, configure, start
from tests.e2e.workers.test_chosen_workers import late_secret as late_secret
from tests.e2e.workers.test_chosen_workers import site as site
from tests.support import forced_workers, on_terminal
from tests.support.command import HEADLESS, environment
from tests.support.fleet import ends
from tests.support.pty_command import PtyCommand
from tests.support.site import sh
from tests.support.waiting import wait_until

NO_FORK = "fork.can_fork = lambda: False\n"
SECOND_FORK_FAILS = """
def fail():
    raise BlockingIOError(11, "Resource temporarily unavailable")
def once(real=os.fork):
    os.fork = fail
    return real()
os.fork = once
"""
LINGERING_THREADS = """
import threading, time
def run_and_linger(thread, run=threading.Thread.run):
    run(thread)
    time.sleep(0.5)
threading.Thread.run = run_and_linger
"""


def test_live_lines_make_way_for_a_passphrase(site, late_secret):
    site.edit("site.yml", "cp draft", "until test -e go; do sleep 0.1; done; cp draft")
    command = on_terminal.start(site.folder, "apply", "site.yml", "--processes", "2")
    command.until("Applying")
    site.write("go", "")
    command.until("Passphrase")
    command.type("sesame\n")
    assert command.end() == 0, command.shown
    before, _, after = command.shown.partition("Passphrase")
    assert before.endswith("\x1b[J\r")
    assert "\x1b" not in after.partition("\n")[0]


NO_INTERPRETER = NO_FORK + "processes.module_command = lambda _: ['/missing']"


def workers(command):
    """Wait until both targets run their task, and return the workers."""
    for name in "ab":
        command.wait_for("task_output", target=name)
    main = psutil.Process(command.pid)
    return [child for child in main.children() if child.exe() == main.exe()]


def test_small_run_has_no_workers(site):
    with start(site, "") as command:
        assert len(workers(command)) == (2 if forced_workers.VARIABLE in os.environ else 0)


def test_forked_workers_hold_no_file_of_the_run(site):
    with start(site, LARGE) as command:
        first, second = workers(command)
        for worker in (first, second):
            assert worker.cmdline() == worker.parent().cmdline()
            assert not [file for file in worker.open_files() if ".preflight" in file.path]
            assert not [socket for socket in worker.net_connections("unix") if socket.laddr]


def test_workers_are_forked_even_if_the_thread_that_asked_git_is_slow_to_exit(site):
    with start(site, LARGE + LINGERING_THREADS) as command:
        first, second = workers(command)
        assert first.cmdline() == second.cmdline() == first.parent().cmdline()


@pytest.mark.parametrize("fault", [SECOND_FORK_FAILS, WORKER_EXITS, NO_INTERPRETER], ids=len)
def test_run_goes_on_if_chosen_workers_cannot_start(site, fault):
    with start(site, LARGE + fault) as command:
        assert workers(command) == []
        site.write("go", "")
        outcome = command.end()
    assert (outcome.code, outcome.err, ends(command)) == (0, "", {"a": "ok", "b": "ok"})


@pytest.mark.parametrize("how", ["", NO_FORK], ids=len)
def test_signals_to_the_whole_job_stop_and_cancel_it(site, how):
    with start(site, LARGE + how) as command:
        first, second = workers(command)
        os.killpg(command.pid, signal.SIGSTOP)
        wait_until(lambda: first.status() == second.status() == psutil.STATUS_STOPPED)
        os.killpg(command.pid, signal.SIGCONT)
        os.killpg(command.pid, signal.SIGTERM)
        assert command.end().code == 130
    assert ends(command) == {"a": "cancelled", "b": "cancelled"}


def test_each_target_keeps_its_own_warning(site):
    configure(site, facts={"serial": "echo unreadable >&2; false"})
    site.playbook({**sh("true"), "when": "facts.own.serial is none"})
    with start(site, LARGE) as command:
        assert command.finish() == 0
    warned = [event["target"] for event in command.events if "is null" in event.get("summary", "")]
    assert sorted(warned) == ["a", "b"]


def test_passphrase_is_asked_once_during_the_run(site, late_secret):
    argv = [HEADLESS, "apply", "site.yml", "--processes", "2", "-v"]
    command = PtyCommand(site.folder, argv, environment(site.folder))
    command.until("Passphrase")
    assert site.read("late.j2")
    command.type("sesame\n")
    assert command.end() == 0, command.shown
    assert site.read("a.conf") == site.read("b.conf") == "hunter2-long"
    assert command.shown.count("Passphrase") == 1
    assert "hunter2" not in command.shown
