"""Three people with their own accounts apply at once, while connections and machines fail.

Each episode starts overlapping applies, may disturb one of them, and lets them all end. Then:

- No machine is mixed, unless a run has failed on it and says so, or was killed.
- No machine has gone back to an older commit.
- An undisturbed apply has failed only where a newer commit had come first.
- A lock has not outlived its connection by more than a minute, and every run has ended.
"""

import json
import signal
import time
from dataclasses import dataclass, field
from datetime import datetime
from random import Random

import pytest

from tests.support.command import RunningCommand, preflight
from tests.support.personal_team import LOGINS, Content, PersonalTeam
from tests.support.waiting import TIMEOUT_S

NAMES = ["pc0", "pc1"]
LOCK_ENDS_WITHIN_S = 60
QUICK_HEARTBEAT = """
from preflight.targets.ssh.target import SshTarget
SshTarget.__init__.__kwdefaults__["heartbeat_s"] = 0.5
"""
EPISODES = "queue", "race", "kill", "cut", "stall", "suspend", "reboot", "late"


def time_of(event):
    return datetime.fromisoformat(event["ts"]).timestamp()


@dataclass
class Apply:
    id: str
    account: str
    content: Content
    command: RunningCommand
    disturbed_on: list[str] = field(default_factory=list)
    killed_at: float = 0

    def events(self, name, type, **fields):
        wanted = {"target": name, "type": type, **fields}.items()
        return [event for event in self.command.events if wanted <= event.items()]

    def end_on(self, name):
        ends = self.events(name, "target_finished") or self.events(name, "target_unreachable")
        return ends[-1] if ends else {}

    def is_ok_on(self, name):
        return self.end_on(name).get("status") == "ok"

    def outcome_on(self, name):
        events = [*self.events(name, "task_finished", status="failed"), self.end_on(name)]
        keys = "name", "status", "reason", "message", "error"
        return [event[key] for event in events for key in keys if key in event]

    def may_have_mixed(self, name, after):
        """Return whether it has left a change unfinished, later than the Unix time ``after``."""
        if self.killed_at:
            return self.killed_at > after
        has_failed = not self.is_ok_on(name) and self.command.process.poll() != 0
        has_begun = self.events(name, "task_started", phase="apply")
        return has_failed and has_begun and time_of(self.end_on(name)) > after


class Simulation:
    def __init__(self, team, seed, heartbeat=QUICK_HEARTBEAT):
        self.team, self.random, self.heartbeat = team, Random(seed), heartbeat
        self.applies = []

    def start(self, clone, *flags, commits=False, prelude=""):
        """Apply from a clone that has committed, pulled or fallen behind, and may have rebuilt."""
        update = self.random.choice([self.team.commit, self.team.pull, lambda _: None])
        (self.team.commit if commits else update)(clone)
        if self.random.random() < 0.7:
            self.team.build(clone)
        run_id, playbook = f"run{len(self.applies)}", self.random.choice(["base.yml", "site.yml"])
        args = "apply", playbook, "--run-id", run_id, *flags
        command = self.team.start(clone, *args, prelude=prelude)
        apply = Apply(run_id, LOGINS[clone.name], self.team.content_of(clone), command)
        print(" ", clone.name, *args, apply.content)
        self.applies.append(apply)
        return apply

    def shuffled_clones(self):
        return self.random.sample([*self.team.clones.values()], len(LOGINS))

    def overlap(self, prelude=""):
        """Return an apply that holds all locks at the gate, its gate, and applies that wait."""
        first, *others = self.shuffled_clones()
        gate = self.team.gate(first)
        gate.touch()
        holder = self.start(first, commits=True, prelude=prelude)
        for name in NAMES:
            holder.command.wait_for("task_started", target=name, name="Gate", phase="apply")
        rivals = [self.start(others[0], commits=True)]
        for name in NAMES:
            assert rivals[0].command.wait_for("target_busy", target=name)["run"] == holder.id
        if self.random.random() < 0.6:
            rivals.append(self.start(others[1]))
        return holder, gate, rivals

    def perhaps_open(self, gate, holder):
        """Let half of the mishaps strike among the later tasks, instead of at the gate."""
        if self.random.random() < 0.5:
            gate.unlink()
            holder.command.wait_for("task_finished", name=self.random.choice(["Gate", "Build"]))

    def expect_takeover(self, rivals):
        """The holder has just lost its connections."""
        lost_at = time.time()
        for rival in rivals:
            rival.command.finish(within_s=LOCK_ENDS_WITHIN_S + TIMEOUT_S)
        for name in NAMES:
            started = [event for it in rivals for event in it.events(name, "task_started")]
            assert started, [rival.end_on(name) for rival in rivals]
            assert min(map(time_of, started)) - lost_at < LOCK_ENDS_WITHIN_S

    def signal_connections(self, apply, number):
        apply.disturbed_on = NAMES
        for machine in self.team.machines.values():
            machine.signal_connections(number, apply.account)

    # The episodes.

    def queue(self):
        self.overlap()

    def race(self):
        for clone in self.shuffled_clones():
            self.start(clone)

    def kill(self):
        holder, gate, rivals = self.overlap()
        self.perhaps_open(gate, holder)
        holder.command.send(signal.SIGKILL)
        holder.disturbed_on, holder.killed_at = NAMES, time.time()
        self.expect_takeover(rivals)

    def cut(self):
        holder, gate, _ = self.overlap()
        self.perhaps_open(gate, holder)
        self.signal_connections(holder, signal.SIGKILL)

    def stall(self):
        """The holder's connections carry nothing for a while, and then deliver what was sent."""
        holder, gate, rivals = self.overlap(self.heartbeat)
        self.perhaps_open(gate, holder)
        self.signal_connections(holder, signal.SIGSTOP)
        self.expect_takeover(rivals)
        self.signal_connections(holder, signal.SIGCONT)

    def suspend(self):
        """The holder's laptop sleeps."""
        holder, gate, rivals = self.overlap(self.heartbeat)
        self.perhaps_open(gate, holder)
        holder.command.send(signal.SIGSTOP)
        holder.disturbed_on = NAMES
        self.expect_takeover(rivals)
        holder.command.send(signal.SIGCONT)

    def reboot(self):
        holder, _, rivals = self.overlap()
        name = self.random.choice(NAMES)
        for apply in (holder, *rivals[1:]):  # the second rival may be logging in
            apply.disturbed_on = [name]
        self.team.machines[name].power_off()
        self.team.machines[name].power_on()

    def late(self):
        """A machine comes on after a new build, a colleague's commit, or neither."""
        early, late = self.random.sample(NAMES, 2)
        own, colleague, _ = self.shuffled_clones()
        before = self.team.content_on(late)
        self.team.machines[late].power_off()
        waiting = self.start(own, "--wait-for-targets", "1h", commits=True)
        waiting.command.wait_for("target_finished", target=early)
        news = self.random.choice(["build", "commit", None])
        if news == "build":
            self.team.build(own)
        elif news == "commit":
            self.start(colleague, "-t", early, commits=True).command.finish()
        self.team.machines[late].power_on()
        waiting.command.finish()
        if news:
            waiting.disturbed_on = [late]
            assert waiting.end_on(late).get("warning") == "run_outdated", news
        assert self.team.content_on(late) == (before if news else waiting.content)

    # The invariants.

    def run(self, episode):
        print(episode)
        earlier, before = len(self.applies), {name: self.team.content_on(name) for name in NAMES}
        getattr(self, episode)()
        for clone in self.team.clones.values():
            self.team.gate(clone).unlink(missing_ok=True)
        applies = self.applies[earlier:]
        for apply in applies:
            code = apply.command.finish()
            print(" ", apply.id, code, *map(apply.outcome_on, NAMES))
            assert code in (0, 1) or apply.killed_at, apply.command.stderr()
        for name in NAMES:
            self.check_content(name, applies, before[name])
            self.check_failures(name, applies)
            assert self.team.history(name) == sorted(self.team.history(name))

    def check_content(self, name, applies, before):
        succeeded = [apply for apply in applies if apply.is_ok_on(name)]
        tasks = (event for apply in succeeded for event in apply.events(name, "task_finished"))
        repaired_at = max(map(time_of, tasks), default=0)
        if not any(apply.may_have_mixed(name, after=repaired_at) for apply in applies):
            expected = [apply.content for apply in succeeded] or [before]
            assert self.team.content_on(name) in expected, f"{name} is mixed"

    def check_failures(self, name, applies):
        began = (it for it in self.applies if it.events(name, "task_started", phase="apply"))
        newest = max((int(apply.content.first) for apply in began), default=0)
        for apply in applies:
            end = apply.end_on(name)
            if end and not apply.is_ok_on(name) and name not in apply.disturbed_on:
                assert end.get("warning") == "newer_commit", (apply.id, end)
                assert int(apply.content.first) < newest, (apply.id, end)

    def check_journal(self):
        """A newcomer finds the changes of all three accounts."""
        listed = preflight(self.team.clone("fresh"), "changes", "--refresh", "--output", "json")
        assert listed.code == 0, listed.err
        rows = {(row["run"], row["target"]) for row in json.loads(listed.out)}
        for apply in self.applies:
            for name in NAMES:
                if apply.events(name, "task_finished", status="changed"):
                    assert (apply.id, name) in rows


def test_lock_of_a_stalled_connection_ends_within_a_minute(servers, folder):
    with PersonalTeam(folder, servers.isolated(), NAMES) as team:
        Simulation(team, 0, heartbeat="").run("stall")


@pytest.mark.parametrize("seed", range(4))
def test_one_apply_at_a_time_changes_a_machine(servers, folder, seed):
    with PersonalTeam(folder, servers.isolated(), NAMES) as team:
        simulation = Simulation(team, seed)
        episodes = EPISODES if seed else ("kill", "cut", "late")
        for episode in simulation.random.sample(episodes, len(episodes)):
            simulation.run(episode)
        simulation.check_journal()
