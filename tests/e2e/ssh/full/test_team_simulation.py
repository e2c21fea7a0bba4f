"""Three clones apply, wait, roll out and are killed, while eight machines go on and off."""

import json
import signal
from contextlib import suppress
from itertools import pairwise
from random import Random

import pytest

from preflight.engine.concurrent_runs import find_active_runs, without_released
from preflight.records.run_folders import runs_folder
from tests.support.command import preflight
from tests.support.team import Team
from tests.support.waiting import wait_until

NAMES = [f"pc{number}" for number in range(8)]
WAVES = "--waves", "1,rest", "--soak", "0"
FULL_DISK = """
import errno
from preflight.records.run_folders import RecordWriter

def write(writer, event):
    writer.failed = True
    raise OSError(errno.ENOSPC, "No space left on device")

RecordWriter.__call__ = write
"""


class Simulation:
    def __init__(self, team, seed):
        self.team, self.random = team, Random(seed)
        self.clones = [team.clone(name) for name in ("ana", "bob", "ci")]
        self.runs = {}  # the clone and the command, by the run's id
        self.waiting = []  # the ids of the runs in the background
        team.switch_on(*self.random.sample(NAMES, 5))

    def start(self, *flags, is_current=False, prelude=""):
        """Apply from any clone, which has committed, pulled or fallen behind."""
        clone = self.random.choice(self.clones)
        updates = [self.team.commit, self.team.commit, self.team.pull, lambda _: None]
        (self.team.commit if is_current else self.random.choice(updates))(clone)
        run_id = f"run{len(self.runs)}"
        args = "apply", "site.yml", "--run-id", run_id, *flags
        run = self.team.start(clone, *args, prelude=prelude)
        self.runs[run_id] = clone, run
        return run_id, run

    def events(self, run_id):
        """Read the record, since the output of a run in the background has no end yet."""
        clone, run = self.runs[run_id]
        with suppress(FileNotFoundError):
            text = (runs_folder(clone) / run_id / "events.ndjson").read_text()
            return [*map(json.loads, text.split("\n")[:-1])] or run.events
        return run.events

    def targets_with(self, run_id, **fields):
        matching = (event for event in self.events(run_id) if fields.items() <= event.items())
        return {event["target"] for event in matching}

    def changed_by(self, run_id):
        return self.targets_with(run_id, type="task_finished", status="changed")

    def has_failed_after_change(self, name):
        failed = {"type": "target_finished", "status": "failed"}
        return any(
            name in self.changed_by(run_id) & self.targets_with(run_id, **failed)
            for run_id in self.runs
        )

    def settle(self):
        """Wait until the runs in the background have only offline machines left."""
        for run_id in self.waiting:
            clone, run = self.runs[run_id]

            def is_idle(run_id=run_id, clone=clone, run=run):
                finished = self.targets_with(run_id, type="target_finished")
                is_done = finished.issuperset(self.team.online)
                holders = without_released(find_active_runs(clone, NAMES, dry_run=False))
                return run.process.poll() is not None or (is_done and not holders)

            wait_until(is_idle, lambda run_id=run_id: f"{run_id} holds a machine")

    # The steps.

    def apply(self, *flags, **options):
        # It would exit with 2 if a waiting run of its clone were in the way.
        _, run = self.start("--allow-offline", "--if-busy", "leave", *flags, **options)
        assert run.finish() in (0, 1), run.stderr()

    def roll_out(self):
        self.apply(*WAVES)

    def apply_with_full_disk(self):
        self.apply(is_current=True, prelude=FULL_DISK)

    def wait(self, *flags):
        # The events would fill the pipe, which nobody reads meanwhile.
        quiet = "import os; os.dup2(os.open(os.devnull, os.O_WRONLY), 1)"
        run_id, _ = self.start("--wait-for-targets", "1h", *flags, prelude=quiet)
        self.waiting.append(run_id)
        self.settle()
        assert not any(event.get("code") == "target_busy" for event in self.events(run_id))

    def wait_in_waves(self):
        self.wait(*WAVES)

    def switch_on(self):
        if offline := sorted(set(NAMES).difference(self.team.online)):
            self.team.switch_on(self.random.choice(offline))

    def switch_off(self):
        if len(self.team.online) > 2:
            self.team.switch_off(self.random.choice(self.team.online))

    def kill(self):
        holds = [self.team.folder / f"hold-{name}" for name in self.team.online]
        for hold in holds:
            hold.touch()
        _, run = self.start(is_current=True)
        for name in self.team.online:
            run.wait_for("task_started", target=name, name="Hold")
        run.send(signal.SIGKILL)
        run.finish()
        for hold in holds:
            hold.unlink()

    def run(self, rounds):
        steps = [self.apply, self.roll_out, self.apply_with_full_disk, self.kill, self.wait]
        steps += [self.wait_in_waves, self.switch_on, self.switch_on, self.switch_off]
        for step in self.random.sample(steps * rounds, len(steps) * rounds):
            print(step.__name__, self.team.online)
            step()
            self.settle()
        self.team.switch_on(*sorted(set(NAMES).difference(self.team.online)))
        for run_id in self.waiting:
            assert self.runs[run_id][1].finish() in (0, 1)


@pytest.mark.parametrize(("seed", "rounds"), [(0, 1), (1, 2), (2, 2), (3, 2)])
def test_team_shares_its_machines(servers, folder, seed, rounds):
    with Team(folder, servers.isolated(), NAMES) as team:
        simulation = Simulation(team, seed)
        simulation.run(rounds)

        for name in NAMES:
            history = team.history(name)
            if any(later < earlier for earlier, later in pairwise(history)):
                assert simulation.has_failed_after_change(name), f"{name} went back: {history}"
        assert any(len(team.history(name)) > 1 for name in NAMES)

        listed = preflight(team.clone("fresh"), "changes", "--refresh", "--output", "json")
        assert listed.code == 0, listed.err
        rows = [(row["run"], row["target"], row["task_key"]) for row in json.loads(listed.out)]
        assert len(rows) == len(set(rows))
        changed = {(run, name) for run in simulation.runs for name in simulation.changed_by(run)}
        assert {(run, name) for run, name, _ in rows} == changed
