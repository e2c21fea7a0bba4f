"""The change list's summaries, storage and periods, for records that are written by hand."""

import shutil
import sqlite3
import time
from contextlib import closing

import pytest
from msgspec.structs import replace

from preflight.errors import ConfigError
from preflight.events import (
    Change,
    Counts,
    PlannedAction,
    RunFinished,
    RunStarted,
    TargetCounts,
    TargetStarted,
    TaskFinished,
    TaskStarted,
    encode,
)
from preflight.events.types import timestamp
from preflight.history.changes import filling
from preflight.history.changes.database import query_changes, store_changes
from preflight.history.changes.filling import fill_change_list, needed_by_change_list
from preflight.history.changes.period import period
from preflight.history.changes.rows import database_path
from preflight.history.target_history import summarize_runs
from preflight.records.run_folders import list_runs, runs_folder
from preflight_tui.views.changes.entries import group_changes
from preflight_tui.views.changes.entry_table import EntryTable

END = RunFinished(status="ok", tasks=Counts(), targets=TargetCounts(), exit_code=0)
BEGUN = TaskStarted(target="a", task="slow", name="Slow", module="shell", index=1, phase="apply")


def changed(*changes, name="Page", task="page", target="a"):
    return TaskFinished(
        target=target, task=task, name=name, status="changed", changes=[*changes], has_facts=True
    )


def record(project, run_id, *events, days_ago=0.0, path="site.yml"):
    started = RunStarted(mode="apply", playbook="site", path=path, targets=["a"], version="")
    at = time.time() - days_ago * 86400
    stamped = [replace(it, ts=timestamp(at + n / 1000)) for n, it in enumerate([started, *events])]
    folder = runs_folder(project) / run_id
    folder.mkdir(parents=True)
    (folder / "events.ndjson").write_bytes(b"".join(map(encode, stamped)))
    return folder


def listed(project, **query):
    assert fill_change_list(project, list_runs(project), is_awaited=True) == ""
    return query_changes(project, **query)


def test_a_summary_has_paths_and_attributes_but_no_values(tmp_path):
    changes = [
        Change(path="/new", after="value"),
        Change(path="/edited", before="value", after="value 2"),
        Change.of("/edited", "mode", after="value"),
        Change(path="/gone", before="value"),
        Change(path="and 7 more", omitted=7),
    ]
    record(tmp_path, "one", changed(*changes), END)
    (row,) = listed(tmp_path)
    summary = "removed /gone; updated /edited, /edited (mode); added /new; and 7 more"
    assert row.task.summary == summary


@pytest.mark.parametrize(
    ("line", "summary"),
    [
        ("mysql -phunter2", "ran mysql"),
        ("PASS=hunter2 /usr/bin/mysql", "ran /usr/bin/mysql"),
        ("PASS='a hunter2' mysql", "ran a script"),
        (r"PASS=a\ hunter2 mysql", "ran a script"),
        ("PASS=hunter2", "ran a script"),
        ("'hunter2' | Set-Password", "ran a script"),
    ],
)
def test_a_command_keeps_only_its_program(tmp_path, line, summary):
    moved = "/moved/away/.preflight/commands/1.yml"
    record(tmp_path, "one", changed(name=line, task="hunter2"), END, path=moved)
    assert [row.task.summary for row in listed(tmp_path)] == [summary]
    assert b"hunter2" not in database_path(tmp_path).read_bytes()


@pytest.mark.parametrize(
    ("attribute", "after", "name"),
    [
        ("state", "restarted", "restart player"),
        ("state", "active", "start player"),
        ("startup", "enabled", "service player"),
    ],
)
def test_a_one_off_change_of_a_service_is_named_after_it(tmp_path, attribute, after, name):
    task = changed(Change.of("player", attribute, before="other", after=after), name="service")
    path = "/site/.preflight/commands/1.yml"
    record(tmp_path, "one", replace(task, module="service"), END, path=path)
    (row,) = listed(tmp_path)
    assert row.task.name == name


def test_a_kiosk_is_one_entry_that_names_its_inputs(tmp_path):
    action = PlannedAction(key="kiosk", name="Show the page", uses="preflight/linux-kiosk")
    page = Change(path="/etc/preflight/browser.sh", before="url=old\n", after="url=new\n")
    policy = Change(
        path="/etc/chromium/policies/managed/preflight-kiosk.json", before="old", after="new"
    )
    hours = Change(path="/etc/preflight/kiosk/timetable", before="", after="2099-12-24 closed\n")
    steps = [changed(it, task=f"kiosk/{n}") for n, it in enumerate([policy, page, hours])]
    started = TargetStarted(target="a", transport="local", actions=[action])
    record(tmp_path, "one", started, *steps, END)
    (entry,) = group_changes(listed(tmp_path))
    assert (entry.name, entry.task) == ("Show the page", "kiosk/1")
    assert entry.summary == f"set url; set screen_hours; updated {policy.path}"
    assert [row.task.key for row in listed(tmp_path, words=["url"])] == ["kiosk/1"]


def test_only_the_same_change_is_one_entry(tmp_path):
    paths = {"a": "/srv/a.png", "b": "/srv/b.png", "c": "/srv/other.png"}
    tasks = [changed(Change(path=path), target=name) for name, path in paths.items()]
    record(tmp_path, "one", *tasks, END)
    assert [entry.machines for entry in group_changes(listed(tmp_path))] == [("c",), ("a", "b")]


@pytest.mark.parametrize(
    ("words", "is_found"),
    [
        (["ÖL", "50%"], True),
        (["öl", "absent"], False),
        (["5_%"], False),
        (["%%"], False),
        (["' OR 1=1 --"], False),
        (["\udcff"], False),
    ],
)
def test_words_are_text(tmp_path, words, is_found):
    record(tmp_path, "one", changed(Change(path="/50%.png"), name="Öl"), END)
    assert bool(listed(tmp_path, words=words)) == is_found


def test_the_limit_counts_runs_that_match(tmp_path):
    record(tmp_path, "oldest", changed(), END, days_ago=2)
    record(tmp_path, "older", changed(), changed(target="b"), END, days_ago=1)
    record(tmp_path, "other", changed(name="Other"), END)
    rows = listed(tmp_path, words=["page"], limit=1)
    assert [(row.apply.run_id, row.machine) for row in rows] == [("older", "b"), ("older", "a")]


def test_a_reused_id_is_another_run(tmp_path):
    folder = record(tmp_path, "nightly", changed(name="First"), END, days_ago=1)
    listed(tmp_path)
    shutil.rmtree(folder)
    record(tmp_path, "nightly", changed(name="Second"), END)
    assert all(map(needed_by_change_list(tmp_path), list_runs(tmp_path)))
    assert [row.task.name for row in listed(tmp_path)] == ["Second", "First"]


def test_a_task_in_progress_is_listed_once_its_run_has_died(tmp_path, monkeypatch):
    record(tmp_path, "one", changed(), BEGUN)
    with monkeypatch.context() as patch:
        patch.setattr(filling, "is_listening", lambda folder: True)
        assert [row.task.outcome for row in listed(tmp_path)] == ["changed"]
    summarize_runs(tmp_path, list_runs(tmp_path))
    assert [row.task.outcome for row in query_changes(tmp_path)] == ["interrupted", "changed"]


def test_an_earlier_reading_does_not_replace_a_later_one(tmp_path):
    record(tmp_path, "one", changed(), changed(task="second"), END)
    rows = listed(tmp_path)
    store_changes(tmp_path, [(0, rows[:1])])
    assert query_changes(tmp_path) == rows


def test_a_run_expires_after_400_days_unless_its_record_is_kept(tmp_path):
    record(tmp_path, "kept", changed(), END, days_ago=402)
    folders = [record(tmp_path, str(days), changed(), END, days_ago=days) for days in (401, 399)]
    assert len(listed(tmp_path)) == 3
    for folder in folders:
        shutil.rmtree(folder)
    record(tmp_path, "new", changed(), END)
    assert [row.apply.run_id for row in listed(tmp_path)] == ["new", "399", "kept"]


def test_a_clock_that_is_years_ahead_does_not_erase_the_list(tmp_path):
    folders = [record(tmp_path, str(n), changed(), END, days_ago=500 + n) for n in range(22)]
    listed(tmp_path)
    for folder in folders:
        shutil.rmtree(folder)
    record(tmp_path, "new", changed(), END)
    assert [row.apply.run_id for row in listed(tmp_path)] == ["new", "0", "1"]


def test_a_locked_list_is_filled_later(tmp_path):
    record(tmp_path, "one", changed(), END, days_ago=1)
    listed(tmp_path)
    record(tmp_path, "two", changed(), END)
    with closing(sqlite3.connect(database_path(tmp_path))) as other:
        assert other.execute("PRAGMA journal_mode").fetchone() == ("delete",)
        other.execute("BEGIN EXCLUSIVE")
        assert "is locked" in fill_change_list(tmp_path, list_runs(tmp_path))
    assert list(map(needed_by_change_list(tmp_path), list_runs(tmp_path))) == [True, False]
    assert len(listed(tmp_path)) == 2


def test_a_list_of_a_newer_release_is_left_alone(tmp_path):
    record(tmp_path, "one", changed(), END)
    listed(tmp_path)
    with closing(sqlite3.connect(database_path(tmp_path))) as db:
        db.execute("PRAGMA user_version = 2")
    record(tmp_path, "two", changed(), END)
    assert "upgrade preflight" in fill_change_list(tmp_path, list_runs(tmp_path))


@pytest.fixture
def in_berlin(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
        time.tzset()
        yield
    time.tzset()


@pytest.mark.usefixtures("in_berlin")
@pytest.mark.parametrize(
    ("text", "first", "last"),
    [
        ("2027-03-28", "2027-03-27T23:00:00.000000Z", "2027-03-28T21:59:59.999999Z"),
        ("2027-01-05 14:03", "2027-01-05T13:03:00.000000Z", "2027-01-05T13:03:59.999999Z"),
        ("63d0", "2027-01-05T13:04:00.000001Z", "2027-01-05T13:04:00.000000Z"),
        ("20260105-130346-0000", "2026-01-05T13:03:46.000001Z", "2026-01-05T13:03:46.000000Z"),
    ],
)
def test_a_date_is_a_whole_local_day_and_a_run_is_its_end(text, first, last):
    ends = {"20270105-130346-63d0": "2027-01-05T13:04:00.000000Z"}
    assert period(text, text, ends) == (first, last)


@pytest.mark.parametrize(
    ("since", "until", "error"),
    [
        ("yesterday", None, "known run: write a date"),
        ("", None, "known run"),
        ("1", None, "--since 1 has no unit: write 1d"),
        (None, "365", "--until 365 has no unit: write 365d"),
        ("1w", None, "a duration in d, h, m or s such as 7d"),
        ("2027-02-30", None, "not a valid date"),
        ("job", None, "matches several runs"),
        ("1d", "7d", "swap the two values"),
    ],
)
def test_a_bad_period_is_explained(since, until, error):
    with pytest.raises(ConfigError, match=error):
        period(since, until, {"job-1": timestamp(), "job-2": timestamp()})


def test_a_number_is_a_run_if_it_is_a_whole_id_or_its_random_end():
    ends = {
        "7": "2027-01-05T13:04:00.000000Z",
        "20270105-130346-1234": "2027-01-06T13:04:00.000000Z",
    }
    assert period("7", "1234", ends) == (
        "2027-01-05T13:04:00.000001Z",
        "2027-01-06T13:04:00.000000Z",
    )


@pytest.mark.parametrize(
    "folder", ["/srv/museum/screens/ground-floor/lobby/", "C:\\Program Files\\Museum\\Lobby\\"]
)
@pytest.mark.parametrize("name", ["Page", "Write the configuration of the screen"])
def test_a_narrow_table_keeps_the_name_of_a_file(tmp_path, folder, name):
    record(tmp_path, "one", changed(Change(path=f"{folder}kiosk.conf"), name=name), END)
    entries = group_changes(listed(tmp_path))
    row = EntryTable(entries, 76, None, {}, has_machines=True).row(entries[0])
    assert f"…{folder[-1]}kiosk.conf" in row[-1][0]
