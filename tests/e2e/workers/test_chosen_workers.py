"""A command starts workers by itself, and nothing but the speed shows it."""

import json
import subprocess

import pytest

from tests.support.command import RunningCommand
from tests.support.secret_project import encrypt
from tests.support.site import Site, sh

LARGE = """
import os
from preflight.engine import process_count
from preflight.engine.workers import processes, worker
from preflight.system import cores, fork
process_count.TASKS_PER_WORKER = 1
cores.usable_cores = lambda: 2
"""
WORKER_EXITS = "worker.main = lambda: os._exit(3)"


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.targets("a", "b")
    site.playbook(sh("echo $$; until [ -e go ]; do sleep 0.05; done"))
    return site


def start(site, prelude, *flags):
    return RunningCommand(site.folder, ["apply", "site.yml", *flags], events=True, prelude=prelude)


def configure(site, **sections):
    site.write("preflight.yml", json.dumps(json.loads(site.read("preflight.yml")) | sections))


def test_run_does_not_start_without_the_requested_workers(site):
    with start(site, LARGE + WORKER_EXITS, "--processes", "2") as command:
        outcome = command.end()
    assert outcome.code == 2
    assert "cannot start 2 worker processes: exited (status 3)" in outcome.out + outcome.err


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
