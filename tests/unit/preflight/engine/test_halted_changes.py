"""Which change a halt holds, who is told of it, and what releases it. Machine ``a`` breaks."""

import json
import subprocess
from types import SimpleNamespace

import msgspec
import pytest
from msgspec.structs import replace

from preflight import __version__, events
from preflight.control import RunControl
from preflight.engine.change_digests import ChangeDigests, offline_inputs
from preflight.engine.halted_changes import HaltedChanges
from preflight.engine.preparation import prepare
from preflight.engine.run_config import basis_digests
from preflight.errors import TargetError
from preflight.events.bus import Bus
from preflight.notes.answers import EarlierRollouts
from preflight.notes.keeper import NoteKeeper
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Halt, Note, Run, decode_note, read_file, write_file
from preflight.plugins.discovery import PluginSearch
from preflight.project.playbook.builtin_steps import BuiltinSteps
from preflight.request import Request
from preflight.run.rollout.outcome import follow_rollout
from preflight.run.state.digests import Digests
from preflight.run.sudo.asker import SudoAsker
from preflight.targets.local.target import LocalTarget
from tests.support.site import Site, sh

pytestmark = pytest.mark.tier("ci")

EARLIER = Run("earlier", "2026-01-01T00:00:00Z")
NOTES = NoteSettings(run_id="this", started_at="2026-02", has_waves=True, may_write=True)
NO_NOTE = EarlierRollouts()
BROKEN = EarlierRollouts(broken_at=EARLIER.started_at, suspect_runs=frozenset({EARLIER}))
HALTED = events.RolloutChanged(state="halted", wave=0)
TASKS = [
    {"name": "Page", **sh("show {{ page }}")},
    {"name": "Volume", **sh("louder"), "tags": ["sound"]},
    {"name": "Film", "file": {"src": "film", "dest": "played"}},
    {"name": "Reload", **sh("reload"), "on_change": ["Page"]},
]
BUILTIN = {
    "name": "Show",
    "uses": "preflight/linux-kiosk",
    "with": {"url": "http://127.0.0.1/"},
    "become": True,
}


def holding(*halts):
    return EarlierRollouts(halts=halts)


def checked(name, verdict, phase="after"):
    check = events.CheckOutcome(key="plays", name="Plays", verdict=verdict)
    return events.HealthChecked(target=name, phase=phase, verdict=verdict, checks=[check])


def wave(name, state):
    return events.WaveChanged(wave=0, name="", state=state, targets=[name])


class OfflineTarget(LocalTarget):
    async def __aenter__(self):
        raise TargetError("no route")


class Fleet(Site):
    """A project whose rollouts are given as events, so that no task has to run."""

    def __init__(self, folder):
        super().__init__(folder)
        self.write("film", "first cut")
        self.playbook(*TASKS, targets=["all"])
        self.offline, self.warnings, self.records = "", [], 0
        self.load()

    def load(self, names="abc", pages=(), **options):
        """Begin a run, in which each machine has the page "bad", unless ``pages`` has another."""
        hosts = [
            {"name": name, "transport": "local", "vars": {"page": dict(pages).get(name, "bad")}}
            for name in names
        ]
        self.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
        self.prepared = prepare(Request(playbook=self.folder / "site.yml", **options))
        self.plans = {plan.host.name: plan for plan in self.prepared.plans}
        self.bases = basis_digests(self.prepared, Digests(b"key"))
        self.changes = HaltedChanges(self.prepared, self.bases)

    def add_builtin(self):
        """Add a built-in action, and return the key of one of its steps."""
        self.playbook(*TASKS, BUILTIN, targets=["all"])
        self.load()
        return self.prepared.playbook.main_tasks[len(TASKS)].key

    def add_plugin(self):
        self.write("plugins/preflight-plugin-cms", "#!/bin/sh").chmod(0o755)
        config = {"cms": {"config": {"file": "film"}}}
        self.playbook(
            {"name": "Page", "module": "cms", "params": {}}, plugins=config, targets=["all"]
        )
        self.load(plugins=PluginSearch(extra=[self.folder / "plugins"]))

    def declare_config_path(self):
        plugins = self.prepared.discovery.plugins
        plugins[:] = [replace(each, config_paths=("file",), folder=self.folder) for each in plugins]

    async def entry(self, tasks="page", **fields):
        """Return what an earlier halt of today's change has left on ``b``."""
        keys = frozenset(tasks.split())
        digests = ChangeDigests(self.prepared, BuiltinSteps.of(self.prepared.playbook.tasks))
        digest, own = [await digests.to_store(self.plans[name], keys) for name in "ab"]
        halt = Halt(run=EARLIER, target="a", tasks=keys, suspects=keys, digest=digest)
        return replace(halt, **{"own_digest": own} | fields)

    async def change(self, name, tasks="page", verdict="unhealthy", **basis_fields):
        """Return the events of a machine's turn."""
        plan, turn = self.plans[name], [wave(name, "running")]
        for key, inputs in offline_inputs(self.prepared, plan, tasks.split()):
            basis = await self.bases.of(inputs, plan.host, inputs.param_sources())
            start = events.TaskStarted(name=key, module="", index=0, phase="apply")
            turn.append(replace(start, target=name, task=key, basis=replace(basis, **basis_fields)))
        return [*turn, checked(name, verdict)]

    def rollout(self, *turns, **fields):
        waves = [events.PlannedWave(name="rest", kind="rest", targets=[*self.plans])]
        started = events.RunStarted(
            mode="apply",
            playbook="",
            path=str(self.folder / "site.yml"),
            targets=[*self.plans],
            version=__version__,
            rollout=events.RolloutPlan(waves=waves),
        )
        return [replace(started, **fields), events.RolloutPlanned(waves=waves), *turns]

    def record(self, *turns, status="failed", **fields):
        """Store a run. One without a ``status`` was killed."""
        self.records += 1
        run = Run(f"run-{self.records}", f"2020-01-{self.records:02}T00:00:00Z")
        lines = self.rollout(*turns, run_id=run.id, ts=run.started_at, **fields)
        if status:
            counts = {"tasks": events.Counts(), "targets": events.TargetCounts(), "exit_code": 1}
            lines.append(events.RunFinished(status=status, is_halted=HALTED in turns, **counts))
        text = msgspec.json.Encoder().encode_lines(lines).decode()
        self.write(f".preflight/runs/{run.id}/events.ndjson", text)
        return run

    async def blame(self, silent="", needs="page", **notes):
        needed = {name: set(needs.split()) for name in notes}
        return await self.changes.blame_absent([*silent], notes, needed)

    async def tell(self, *turns, settings=NOTES):
        """End a rollout, and return the entries of each machine that it has logged in to."""
        visited = []

        def make_target(host):
            visited.append(host.name)
            return (OfflineTarget if host.name in self.offline else LocalTarget)(host.name)

        context = SimpleNamespace(
            notes=settings,
            control=RunControl(Bus("this")),
            sudo=SudoAsker(),
            make_target=make_target,
            emit=self.warnings.append,
        )
        outcome = follow_rollout(self.rollout(*turns))
        await self.changes.tell_waiting_targets(self.prepared.plans, context, outcome)
        return {name: await entries_on(name) for name in visited}


async def entries_on(name):
    async with NoteKeeper(NOTES).attach(LocalTarget(name)) as target:
        return decode_note(await read_file(target, target.note_file)).halts


@pytest.fixture
def fleet(tmp_path):
    return Fleet(tmp_path)


@pytest.mark.parametrize(
    ("then", "now", "expected"),
    [
        ({}, {}, False),
        ({}, {"b": "fixed"}, True),
        ({}, {"a": "fixed"}, False),
        ({"b": "own"}, {"b": "own"}, False),
        ({"b": "own"}, {"b": "own", "a": "fixed"}, True),
    ],
)
async def test_fix_for_the_broken_machine_alone_releases_none_with_its_values(
    fleet, then, now, expected
):
    fleet.load(pages=then)
    halt = await fleet.entry()
    fleet.load(pages=now, targets=["b"])
    assert await fleet.changes.are_edited("b", [halt]) == [expected]


async def test_change_stays_held_when_the_broken_machine_leaves_the_inventory(fleet):
    fleet.load(pages={"b": "own"})
    halt = await fleet.entry()
    fleet.load("bc", pages={"b": "own"})
    assert await fleet.changes.are_edited("b", [halt]) == [False]


@pytest.mark.parametrize(("page", "expected"), [("bad", False), ("fixed", True)])
async def test_entry_of_0_8_then_goes_by_the_waiting_machines_values(fleet, page, expected):
    halt = await fleet.entry(own_digest="")
    fleet.load("bc", pages={"b": page})
    assert await fleet.changes.are_edited("b", [halt]) == [expected]


async def test_older_releases_halt_of_a_builtin_action_holds_until_it_ends(fleet):
    halt = await fleet.entry(f"page {fleet.add_builtin()}", digest="old", own_digest="old")
    ended = [replace(halt, is_repaired=True), replace(halt, has_gone_on=True)]
    assert await fleet.changes.are_edited("b", [halt, *ended]) == [None, True, True]
    await fleet.blame(b=holding(halt))
    assert await fleet.tell(wave("a", "running"), HALTED) == {"a": (halt,), "c": (halt,)}


async def test_rollout_holds_what_broke_an_absent_machine_and_awaits_it_after_an_edit(fleet):
    note, page = holding(await fleet.entry()), {"a": {"page"}}
    assert (await fleet.blame(b=note)).unedited == page
    assert (await fleet.blame(b=note, needs="film")).unedited == {}
    present = await fleet.blame(a=BROKEN, b=note)
    assert (present.unedited, present.awaited) == ({}, {})
    fleet.load(pages={"b": "fixed"}, targets=["b"])
    edited = await fleet.blame(b=note)
    assert (edited.unedited, edited.awaited) == ({}, page)


async def test_record_blames_a_silent_machine_until_an_edit(fleet):
    run = fleet.record(*await fleet.change("a"), *await fleet.change("c"), HALTED)
    spent = holding(await fleet.entry(run=run, suspects=frozenset()))
    assert (await fleet.blame("a", b=spent)).unedited == {"a": {"page"}}
    fleet.load(pages={"a": "fixed"})
    assert (await fleet.blame("a")).unedited == {}


async def test_edited_plugin_releases_a_recorded_halt(fleet):
    fleet.record(*await fleet.change("a"), HALTED, plugin_digests={"cms": "earlier"})
    assert (await fleet.blame("a")).unedited == {}


async def test_record_of_another_release_holds_unless_a_note_knows_of_an_edit(fleet):
    step = fleet.add_builtin()
    turn = [*await fleet.change("a"), *await fleet.change("a", step, task="as it was then")]
    run = fleet.record(*turn, HALTED, version="0.1.0")
    assert (await fleet.blame("a")).unedited == {"a": {"page", step}}
    edited = await fleet.entry(run=run, own_digest="before the edit")
    assert (await fleet.blame("a", b=holding(edited))).unedited == {}
    fleet.load(pages={"a": "fixed"})
    assert (await fleet.blame("a")).unedited == {}


async def test_recorded_stop_lasts_until_a_note_shows_its_end(fleet):
    halt = await fleet.entry(run=fleet.record(*await fleet.change("a"), HALTED))
    assert (await fleet.blame("a", b=holding(halt))).stopped == {"a"}
    for ended in replace(halt, has_gone_on=True), replace(halt, is_repaired=True):
        assert (await fleet.blame("a", b=holding(ended))).stopped == set()


@pytest.mark.parametrize(
    ("later", "held"),
    [
        ({"status": "ok"}, ""),
        ({"targets": ["b"]}, "ac"),
        ({"targets": ["a"]}, ""),
        ({"status": "cancelled"}, "abc"),
        ({"status": None}, "abc"),
        ({"rollout": None}, "abc"),
    ],
)
async def test_only_a_finished_rollout_settles_a_recorded_halt(fleet, later, held):
    fleet.record(*await fleet.change("a"), HALTED)
    fleet.record(**later)
    assert set(await fleet.changes.recorded()) == set(held)


async def test_rollout_with_tags_settles_nothing(fleet):
    fleet.record(*await fleet.change("a"), HALTED)
    request = replace(fleet.prepared.request, tags=["sound"])
    text = msgspec.json.encode(request, enc_hook=str).decode()
    fleet.write(f".preflight/runs/{fleet.record().id}/request.json", text)
    assert set(await fleet.changes.recorded()) == set("abc")


async def test_record_gives_the_latest_twenty_halts_in_order(fleet):
    turn = await fleet.change("a")
    runs = [fleet.record(*turn, HALTED) for _ in range(21)]
    assert [halt.run for halt in (await fleet.changes.recorded())["b"]] == runs[1:]


async def test_record_gives_no_halt_without_a_suspect_a_key_or_the_machine(fleet):
    fleet.record(*await fleet.change("a", "reload"), HALTED)
    assert await fleet.changes.recorded() == {}
    fleet.record(*await fleet.change("a"), HALTED)
    assert await HaltedChanges(fleet.prepared, None).recorded() == {}
    fleet.load("bc")
    assert await fleet.changes.recorded() == {}


async def test_halt_is_noted_on_the_waiting_machines_with_their_own_values(fleet):
    fleet.load(pages={"b": "own"})
    passed = [*await fleet.change("c", "volume", "healthy"), wave("c", "passed")]
    told = await fleet.tell(*passed, *await fleet.change("a", "page film reload"), HALTED)
    halt = await fleet.entry("page film reload", run=NOTES.run, origin=NOTES.origin)
    assert told == {"b": (replace(halt, suspects={"page", "film"}),)}
    assert fleet.warnings == []


async def test_machine_in_its_soak_holds_only_what_it_has_not_got(fleet):
    soaking = [
        *await fleet.change("b", "page", "healthy"),
        *await fleet.change("c", "page film", "healthy"),
    ]
    told = await fleet.tell(*soaking, *await fleet.change("a", "page film"), HALTED)
    assert {name: halt.suspects for name, (halt,) in told.items()} == {"b": {"film"}}


async def test_warning_names_the_machines_that_could_not_be_told(fleet):
    fleet.offline = "c"
    await fleet.tell(*await fleet.change("a"), HALTED)
    (warning,) = fleet.warnings
    assert "could not record the halt on c," in warning.summary


async def test_nobody_is_told_without_a_halt_or_without_notes(fleet):
    await fleet.blame(b=NO_NOTE)
    assert await fleet.tell(*await fleet.change("a")) == {}
    assert await fleet.tell(*await fleet.change("a"), HALTED, settings=None) == {}


async def test_source_whose_name_needs_the_machine_gives_no_entry(fleet):
    turn = await fleet.change("a", "film", files={"src": ["named by a fact"]})
    assert await fleet.tell(*turn, HALTED) == {}


async def test_change_that_was_edited_during_its_rollout_is_not_held(fleet):
    turn = await fleet.change("a", variables="before the edit")
    (halt,) = (await fleet.tell(*turn, HALTED))["b"]
    assert (halt.digest, halt.own_digest) == ("", "")


async def test_repeated_halt_gives_a_held_entry_to_those_that_lack_it(fleet):
    halt = await fleet.entry()
    await fleet.blame(b=holding(replace(halt, has_gone_on=True)))
    assert await fleet.tell(*await fleet.change("a", "reload"), HALTED) == {"c": (halt,)}


@pytest.mark.parametrize(
    ("before", "has_entry", "skip_tags", "tasks", "suspects"),
    [
        ("healthy", True, [], "page", "page"),
        ("unhealthy", True, [], "page volume", "page volume"),
        ("unhealthy", True, ["sound"], "page volume", "page"),
        ("unhealthy", False, [], "page film", "page"),
    ],
)
async def test_halt_at_a_machine_that_is_still_broken_includes_the_earlier_tasks(
    fleet, before, has_entry, skip_tags, tasks, suspects
):
    fleet.load("ab", skip_tags=skip_tags)
    note = holding(await fleet.entry("volume")) if has_entry else NO_NOTE
    await fleet.blame(a=replace(BROKEN, breaking_tasks=frozenset({"film"})), b=note)
    told = await fleet.tell(checked("a", before, "before"), *await fleet.change("a"), HALTED)
    (halt,) = told["b"]
    assert (halt.tasks, halt.suspects) == (set(tasks.split()), set(suspects.split()))


async def test_repaired_machine_gives_no_new_entry_when_the_rollout_halts(fleet):
    await fleet.blame(a=BROKEN, b=holding(await fleet.entry("volume")))
    assert await fleet.tell(*await fleet.change("a", "page", "healthy"), HALTED) == {}


@pytest.mark.parametrize(
    ("verdict", "fields", "others_passed_at", "is_held"),
    [
        ("unhealthy", {}, "", True),
        ("healthy", {}, "", False),
        ("unhealthy", {}, "2099", False),
        ("unhealthy", {"unproven_tasks": frozenset({"reload"})}, "", False),
    ],
)
async def test_resumed_soak_that_fails_holds_the_interrupted_change(
    fleet, verdict, fields, others_passed_at, is_held
):
    tasks = frozenset({"page", "reload"})
    soaking = EarlierRollouts(
        unproven_at=EARLIER.started_at, unproven_run=EARLIER, unproven_tasks=tasks
    )
    await fleet.blame(b=EarlierRollouts(passed_at=others_passed_at), a=replace(soaking, **fields))
    told = await fleet.tell(wave("a", "running"), checked("a", verdict), HALTED)
    halt = await fleet.entry("page reload", suspects={"page"}, origin=NOTES.origin)
    assert told == ({"b": (halt,), "c": (halt,)} if is_held else {})


async def test_revert_that_repairs_the_machine_ends_the_wait_on_the_others(fleet):
    halt = await fleet.entry()
    async with NoteKeeper(NOTES).attach(LocalTarget("b")) as target:
        await write_file(target, target.note_file, msgspec.json.encode(Note(halts=(halt,))))
    await fleet.blame(a=BROKEN, b=holding(halt), c=holding(halt))
    told = await fleet.tell(checked("a", "healthy"), *await fleet.change("c", "page", "healthy"))
    assert told == {"b": (replace(halt, is_repaired=True),)}


@pytest.mark.parametrize(
    ("note", "verdict", "told"),
    [
        (NO_NOTE, "healthy", ["b"]),
        (NO_NOTE, "unhealthy", []),
        (BROKEN, "healthy", []),
        (EarlierRollouts(unproven_at="1"), "healthy", []),
    ],
)
async def test_tags_without_a_soak_only_pass_on_a_proven_repair(fleet, note, verdict, told):
    await fleet.blame(a=note, b=holding(await fleet.entry()))
    settings = replace(NOTES, has_tags=True)
    assert list(await fleet.tell(checked("a", verdict), settings=settings)) == told


async def test_notes_and_record_may_each_blame_a_machine(fleet):
    fleet.record(*await fleet.change("c", "film"), HALTED)
    blame = await fleet.blame("ac", b=holding(await fleet.entry()))
    assert blame.unedited == {"a": {"page"}, "c": {"film"}}


@pytest.mark.parametrize(("concurrency", "at_once"), [(1, 1), (0, 2)])
async def test_machines_are_told_within_the_concurrency(fleet, monkeypatch, concurrency, at_once):
    logging_in, counts, log_in = set(), [], LocalTarget.__aenter__

    async def counted(target):
        logging_in.add(target.name)
        counts.append(len(logging_in))
        await log_in(target)
        logging_in.remove(target.name)
        return target

    monkeypatch.setattr(LocalTarget, "__aenter__", counted)
    fleet.load(settings={"concurrency": concurrency})
    await fleet.tell(*await fleet.change("a"), HALTED)
    assert max(counts) == at_once


async def test_failed_soak_of_a_mere_restart_leaves_its_machine_waiting(fleet):
    tasks = frozenset({"reload"})
    await fleet.blame(
        b=EarlierRollouts(unproven_at="1", unproven_run=EARLIER, unproven_tasks=tasks)
    )
    assert "b" in await fleet.tell(*await fleet.change("b", ""), *await fleet.change("a"), HALTED)


async def test_unknown_step_blames_its_action_but_not_the_restarts(fleet):
    step = fleet.add_builtin()
    called, start, health = await fleet.change("a", step)
    fleet.record(called, replace(start, task="show/gone"), health, HALTED, version="0.1.0")
    suspects = (await fleet.blame("a")).unedited["a"]
    assert step in suspects
    assert suspects.isdisjoint(task.key for task in fleet.prepared.playbook.tasks if task.on_change)


async def test_entry_from_before_0_11_is_passed_on_with_its_own_form_of_digest(fleet):
    fleet.add_plugin()
    halt = await fleet.entry()
    fleet.declare_config_path()
    await fleet.blame(b=holding(halt))
    assert (await fleet.tell(HALTED))["c"] == (halt,)


@pytest.mark.parametrize("is_in_basis", [False, True])
async def test_plugins_login_never_prevents_an_entry(fleet, is_in_basis):
    subprocess.run(["git", "init", "-q", "--template=", fleet.folder], check=True)
    fleet.write(".gitignore", "film")
    fleet.add_plugin()
    fleet.declare_config_path()
    ((_, inputs),) = offline_inputs(fleet.prepared, fleet.plans["a"], ["page"])
    turn = await fleet.change("a", files=inputs.config_sources(with_logins=is_in_basis))
    assert set(await fleet.tell(*turn, HALTED)) == {"b", "c"}
