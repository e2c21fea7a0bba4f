"""A command starts workers by itself, and nothing but the speed shows it."""

import json
import os
import signal
import subprocess

import psutil
import pytest

from tests.support import forced_workers
from tests.support.command import HEADLESS, RunningCommand, environment
from tests.support.fleet import ends
from tests.support.pty_command import PtyCommand
from tests.support.secret_project import encrypt
from tests.support.site import Site, sh
from tests.support.waiting import wait_until

LARGE = """
import os
from preflight.engine import process_count
from preflight.engine.workers import processes, worker
from preflight.system import cores, fork
process_count.TASKS_PER_WORKER = 1
cores.usable_cores = lambda: 2
"""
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
WORKER_EXITS = "worker.main = lambda: os._exit(3)"
NO_INTERPRETER = NO_FORK + "processes.module_command = lambda _: ['/missing']"


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.targets("a", "b")
    site.playbook(sh("echo $$; until [ -e go ]; do sleep 0.05; done"))
    return site


def start(site, prelude, *flags):
    return RunningCommand(site.folder, ["apply", "site.yml", *flags], events=True, prelude=prelude)


def workers(command):
    """Wait until both targets run their task, and return the workers."""
    for name in "ab":
        command.wait_for("task_output", target=name)
    main = psutil.Process(command.pid)
    return [child for child in main.children() if child.exe() == main.exe()]


def configure(site, **sections):
    site.write("preflight.yml", json.dumps(json.loads(site.read("preflight.yml")) | sections))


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


def test_run_does_not_start_without_the_requested_workers(site):
    with start(site, LARGE + WORKER_EXITS, "--processes", "2") as command:
        outcome = command.end()
    assert outcome.code == 2
    assert "cannot start 2 worker processes: exited (status 3)" in outcome.out + outcome.err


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


@pytest.fixture
def late_secret(site):
    """The only use of a secret is in a template that the run writes, and its key is locked."""
    keygen = ["ssh-keygen", "-q", "-t", "ed25519", "-a", "1", "-N", "sesame", "-f", "key"]
    subprocess.run(keygen, cwd=site.folder, check=True)
    encrypt("hunter2-long", site.folder / "db.age", site.read("key.pub").strip())
    configure(site, secrets={"identity": "key", "entries": {"db": {"file": "db.age"}}})
    site.write("draft", "{{ secret('db') }}")
    site.write("late.j2", "")
    dest = f"{site.folder}/{{{{ target.name }}}}.conf"
    file = {"dest": dest, "content_template": "late.j2", "mode": "0600"}
    site.playbook(sh("cp draft late.j2"), {"file": file, "barrier": True}, sh(f"cat {dest}"))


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


def test_missing_terminal_fails_the_task_as_in_one_process(site, late_secret):
    failures = []
    for count in "12":
        site.write("late.j2", "")
        with start(site, "", "--processes", count) as command:
            assert command.finish() == 1, command.printed
        event = command.wait_for("task_finished", target="a", status="failed")
        failures.append((event["reason"], event["error"]))
    assert failures[0] == failures[1]
    assert "there is no terminal" in failures[0][1]
