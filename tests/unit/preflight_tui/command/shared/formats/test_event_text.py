from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from preflight.events import (
    CancelFinished,
    CancelRequested,
    Change,
    Counts,
    Diagnostic,
    Event,
    HealthChecked,
    ItemFinished,
    Line,
    PlannedAction,
    PlannedTask,
    PlanRefused,
    PluginStderr,
    PluginStopped,
    PluginWarning,
    RunFinished,
    RunStarted,
    TargetCounts,
    TargetFinished,
    TargetInfo,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
    TaskOutput,
    TaskStarted,
    Violation,
    WaveChanged,
    decode,
    encode,
)
from preflight.events.old_records import RecordUpgrade
from preflight_tui.command.shared.formats.event_text import TextView

TS = "2026-03-04T12:03:44.011222Z"


def lines(*events: Event, colour: bool = False, verbose: bool = False) -> list[str]:
    written: list[str] = []
    view = TextView(written.append, colour=colour, verbose=verbose)
    for event in events:
        view(event)
    return written


def log(written: list[str]) -> list[str]:
    """Return the lines before the report."""
    return written[: written.index("")]


def report(written: list[str]) -> list[str]:
    """Return the first section of the report."""
    return log(written[written.index("") + 1 :])


def started(mode: str = "apply") -> RunStarted:
    return RunStarted(
        ts=TS,
        run_id="r1",
        mode="check" if mode == "check" else "apply",
        playbook="Site",
        path="p.yml",
        targets=["web"],
        version="1",
    )


def target() -> TargetStarted:
    planned = [PlannedTask(key=str(n), name=f"t{n}", module="m") for n in range(3)]
    return TargetStarted(ts=TS, target="web", transport="local", tasks=planned)


def finished(status: str, **fields: object) -> TaskFinished:
    values: dict[str, object] = {"status": status, "name": "restart unit", "index": 1, **fields}
    return TaskFinished(ts=TS, target="web", task="restart-unit", elapsed_ms=2811, **values)  # pyright: ignore[reportArgumentType]


def recap(status: str, code: int, **tasks: int) -> RunFinished:
    return RunFinished(
        ts=TS,
        status=status,
        tasks=Counts(**tasks),
        targets=TargetCounts(ok=1),
        exit_code=code,
        elapsed_ms=1500,
    )


def test_dry_run_summary_counts_pending_changes() -> None:
    end = recap("ok", 0, ok=2, changed=6)
    assert "tasks 2 ok, 6 would change; exit 0" in lines(started("check"), end)[-1]
    assert "tasks 2 ok, 6 changed; exit 0" in lines(started("apply"), end)[-1]


def test_state_change_is_one_line() -> None:
    assert lines(started(), target(), finished("ok", message="as wanted")) == [
        "12:03:44.011 Site: apply on 1 target, run r1",
        "12:03:44.011 web [2/3] restart unit ok 2.811s",
    ]


def test_verbose_shows_diffs_and_plugin_stderr() -> None:
    change = Change(path="/etc/motd", before="a\nb\n", after="a\nc\n")
    new = Change(path="/new", before=None, after="x")
    events = [
        started("check"),
        PluginStderr(ts=TS, target="web", plugin="demo", lines=["Traceback"]),
        ItemFinished(ts=TS, target="web", task="t", index=0, status="changed", changes=[new]),
        finished("changed", changes=[change]),
    ]
    assert lines(*events, verbose=True)[1:] == [
        "12:03:44.011 web stderr Traceback",
        "12:03:44.011 web item at index 0 would change",
        "    /new  new",
        "    +x",
        "12:03:44.011 web restart unit would change 2.811s",
        "    /etc/motd  changed",
        "    @@ -1,2 +1,2 @@",
        "     a",
        "    -b",
        "    +c",
    ]
    assert lines(*events)[1:] == lines(*events, verbose=True)[2:]  # a dry run always shows diffs
    events[0] = started("apply")
    assert len(lines(*events)) == 2


@pytest.mark.parametrize("status", ["failed", "ignored", "cancelled", "ok"])
def test_unapplied_changes_are_not_shown(status: str) -> None:
    planned = finished(status, changes=[Change(path="/new", before=None, after="x")])
    for mode in ("apply", "check"):
        assert len(lines(started(mode), planned, verbose=True)) == 2


def failed_item(index: int, *, label: str, error: str) -> ItemFinished:
    location = {"ts": TS, "target": "web", "task": "restart-unit"}
    result = {"index": index, "status": "failed", "reason": "module_error"}
    return ItemFinished(**location, **result, label=label, error=error)  # pyright: ignore[reportArgumentType]


def test_failed_items_are_limited_to_ten_unless_verbose() -> None:
    items = [
        failed_item(number, label=f"disk{number}", error="full\nno room") for number in range(12)
    ]
    events = [
        *items,
        *(finished("failed", reason="x", error=error) for error in ("12 failed", "again")),
    ]
    first = ["12:03:44.011 web disk0 FAILED module_error: full", "    no room"]
    written = lines(*events, verbose=True)
    assert (written[:2], sum("disk" in line for line in written)) == (first, 12)
    assert "more failed items" not in "".join(written)
    written = lines(*events)
    assert (written[:2], sum("disk" in line for line in written)) == (first, 10)
    assert written[20:] == [
        "12:03:44.011 web restart unit FAILED x 2.811s",
        "    12 failed",
        "    and 2 more failed items; -v shows them",
        "12:03:44.011 web restart unit FAILED x 2.811s",
        "    again",
    ]


def test_item_line_names_its_task() -> None:
    item = ItemFinished(
        ts=TS,
        target="web",
        task="1",
        index=0,
        status="failed",
        label="2",
        error="x",
        reason="timeout",
    )
    assert lines(target(), item) == ["12:03:44.011 web t1: 2 FAILED timeout: x"]


def test_carriage_return_affects_only_its_own_text() -> None:
    text = "loading 10%\rloading 100%"
    refused = Violation(task="t", module="m", reason="unknown_module", message=text)
    events = [
        TaskOutput(ts=TS, target="web", task="t", lines=[Line("out", text)]),
        PluginStderr(ts=TS, target="web", plugin="demo", lines=[text]),
        TargetUnreachableEvent(ts=TS, target="web", reason=text),
        PlanRefused(ts=TS, target="web", violations=[refused]),
        TargetFinished(ts=TS, target="web", status="failed", message=text, counts=Counts()),
        PluginWarning(ts=TS, target="web", plugin="demo", kind="stdout_noise", detail=text),
        Diagnostic(ts=TS, level="warning", summary=text),
        failed_item(0, label=text, error=text),
        finished("failed", name=text, error="x"),
        recap("failed", 1),
    ]
    written = lines(*events, verbose=True)
    assert "12:03:44.011 web out    loading 100%" in written
    assert all(
        "loading 100%" in line for line in written if "ing" in line.replace("warning", "")
    ), written
    assert all(r"loading 10%\rloading 100%" in line for line in log(written)[2:] if line != "    x")
    assert sum("12:03" in line for line in written) == len(events)


def test_long_diff_is_truncated() -> None:
    change = Change(path="/long", before=None, after="x\n" * 2000)
    dry = [started("check"), finished("changed", changes=[change])]
    assert lines(*dry)[-1] == "    and 1981 more lines; -v shows them"
    assert lines(*dry, verbose=True).count("    +x") == 2000


def test_failure_shows_its_error_and_output() -> None:
    event = finished("failed", reason="module_error", error="exit code 1", output_tail=["a", "b"])
    assert lines(target(), event) == [
        "12:03:44.011 web [2/3] restart unit FAILED module_error 2.811s",
        "    exit code 1",
        "    | a",
        "    | b",
    ]


def test_ignored_failure_shows_its_error() -> None:
    output = lines(target(), finished("ignored", reason="timeout", error="too slow"))
    assert output == ["12:03:44.011 web [2/3] restart unit ignored timeout 2.811s", "    too slow"]


def test_dry_run_prints_would_change() -> None:
    assert "would change" in lines(started("check"), target(), finished("changed"))[-1]
    assert "nothing is changed" in lines(started("check"))[0]


def test_verbose_streams_output() -> None:
    output = TaskOutput(ts=TS, target="web", task="t", lines=[Line("out", "a"), Line("err", "b")])
    assert lines(output) == []
    assert lines(output, verbose=True) == [
        "12:03:44.011 web out    a",
        "12:03:44.011 web err    b",
    ]
    failed = finished("failed", error="x", output_tail=["a"])
    assert "    | a" not in lines(target(), failed, verbose=True)


@pytest.mark.parametrize(
    ("event", "expected"),
    [
        (TargetUnreachableEvent(ts=TS, target="web", reason="no route"), "UNREACHABLE no route"),
        (
            TargetFinished(ts=TS, target="web", status="not_started", counts=Counts(), message="m"),
            "not started: m",
        ),
        (
            TargetFinished(ts=TS, target="web", status="cancelled", counts=Counts(), message="m"),
            "cancelled: m",
        ),
        (CancelRequested(ts=TS, path="", by="signal"), "cancel requested by signal for the run"),
        (CancelRequested(ts=TS, path="web/t", by="operator", kill=True), "kill requested by"),
        (
            CancelFinished(ts=TS, path="web", outcome="nothing_running", elapsed_ms=3),
            "cancel of web: nothing running after 3 ms",
        ),
        (
            PluginStopped(ts=TS, plugin="p", pid=7, how="killed", signal="SIGKILL"),
            "plugin p killed: pid 7, SIGKILL",
        ),
        (
            PlanRefused(
                ts=TS,
                target="web",
                violations=[Violation(task="t", module="m", reason="r", message="why")],
            ),
            "REFUSED t: why (r)",
        ),
        (Diagnostic(ts=TS, level="error", summary="s", detail="d"), "error: s"),
        (WaveChanged(ts=TS, wave=1, name="1", state="passed", targets=["web"]), "wave 1 passed"),
        (WaveChanged(ts=TS, wave=1, name="1", state="passed", targets=[]), "wave 1 ended"),
    ],
)
def test_other_events_are_printed(event: Event, expected: str) -> None:
    assert expected in lines(event)[0]


def test_successful_target_prints_no_line() -> None:
    assert lines(TargetFinished(ts=TS, target="web", status="ok", counts=Counts())) == []


def test_unreachable_target_is_printed_once() -> None:
    result = TargetFinished(
        ts=TS, target="web", status="unreachable", counts=Counts(), message="no route"
    )
    assert len(lines(TargetUnreachableEvent(ts=TS, target="web", reason="no route"), result)) == 1


@pytest.mark.parametrize(
    ("status", "code", "word"),
    [
        ("ok", 0, "OK"),
        ("ok", 4, "OK"),
        ("failed", 1, "FAILED"),
        ("refused", 3, "REFUSED"),
        ("cancelled", 130, "CANCELLED"),
        ("crashed", 70, "CRASHED"),
    ],
)
def test_summary_matches_the_exit_code(status: str, code: int, word: str) -> None:
    last = lines(recap(status, code, changed=2))[-1]
    assert f" {word} in 1.5 s" in last
    assert last.endswith(f"tasks 2 changed; exit {code}")


def test_summary_limits_the_list_of_failures() -> None:
    failures = [finished("failed", error=f"e{n}\nmore") for n in range(15)]
    output = report(lines(target(), *failures, recap("failed", 1, failed=15)))
    assert output[:3] == ["! restart unit failed on web", "    e0", "    more"]
    assert output[-2] == "    and 11 other causes on web"
    assert output[-1].startswith("    To see them: preflight replay ")


def test_failure_is_in_the_log_and_once_in_the_report() -> None:
    output = lines(finished("failed", error="no such host"), recap("failed", 1))
    assert sum("no such host" in line for line in log(output)) == 1
    assert report(output) == ["! restart unit failed on web", "    no such host"]


def test_summary_lists_unreachable_and_refused_targets() -> None:
    unreachable = TargetUnreachableEvent(ts=TS, target="web", reason="no route")
    violation = Violation(task="t", module="m", reason="r", message="why")
    refused = PlanRefused(ts=TS, target="db", violations=[violation])
    output = lines(unreachable, refused, recap("failed", 1))
    assert report(output) == ["! Offline: web", "    no route", "! t cannot run on db", "    why"]


def test_colour_does_not_change_the_text() -> None:
    coloured = lines(target(), finished("failed", error="x"), colour=True)
    assert "\x1b[1;31mFAILED\x1b[0m" in coloured[0]
    assert [line.replace("\x1b[1;31m", "").replace("\x1b[0m", "") for line in coloured] == lines(
        target(), finished("failed", error="x")
    )


@settings(max_examples=50, deadline=None)
@given(st.text(st.characters(codec="utf-8"), max_size=30))
def test_untrusted_text_cannot_move_the_cursor(text: str) -> None:
    output = lines(
        target(),
        finished("failed", name=text, error=text, output_tail=[text]),
        TaskOutput(ts=TS, target="web", task="t", lines=[Line("out", text)]),
        recap("failed", 1, failed=1),
        verbose=True,
    )
    assert not any(ord(char) < 32 or 127 <= ord(char) < 160 for line in output for char in line)


def test_task_name_includes_its_actions() -> None:
    outer = PlannedAction(key="kiosk", name="The kiosk", uses="kiosk")
    inner = PlannedAction(key="kiosk/player", name="Player", uses="media/player")
    begun = TargetStarted(ts=TS, target="web", transport="local", actions=[outer, inner])
    end = TaskFinished(ts=TS, target="web", task="kiosk/player/start", name="start", status="ok")
    assert lines(begun, end) == ["12:03:44.011 web The kiosk: Player: start ok"]


@pytest.mark.parametrize("verbose", [False, True])
def test_task_warning_is_shown_once(verbose: bool) -> None:
    warning = Diagnostic(ts=TS, target="web", task="t", level="warning", summary="careful")
    output = TaskOutput(ts=TS, target="web", task="t", lines=[Line("err", "careful")])
    written = lines(warning, output, warning, output, recap("ok", 0), verbose=verbose)
    assert log(written) == ["12:03:44.011 web warning: careful"]
    assert "".join(written).count("careful") == 1
    assert written[-1].endswith("; 1 warning; exit 0")


def action_run(*results: tuple[str, str]) -> list[Event]:
    """Return a run of an action with a nested one, in which the first tasks have ``results``."""
    keys = ["kiosk/folder", "kiosk/inner/user", "kiosk/inner/group", "kiosk/config", "last"]
    tasks = [PlannedTask(key=key, name=key.rpartition("/")[2], module="m") for key in keys]
    actions = [
        PlannedAction(key="kiosk", name="Set up", uses="kiosk"),
        PlannedAction(key="kiosk/inner", name="Accounts", uses="accounts"),
    ]
    finished = [
        TaskFinished(ts=TS, target="web", task=keys[at], index=at, status=status, reason=reason)
        for at, (status, reason) in enumerate(results)
    ]
    return [
        TargetStarted(ts=TS, target="web", transport="local", tasks=tasks, actions=actions),
        *finished,
        TargetFinished(ts=TS, target="web", status="ok", counts=Counts()),
    ]


OK, CHANGED, SKIPPED = ("ok", ""), ("changed", ""), ("skipped", "when-condition-false")


@pytest.mark.parametrize(
    ("results", "expected"),
    [
        ([OK, OK, SKIPPED, OK, OK], ["[1-4/5] Set up: 3 ok, 1 skipped", "[5/5] last ok"]),
        ([OK, CHANGED, OK, OK], ["[2/5] Set up: Accounts: user changed", "[1-4/5] Set up: 3 ok"]),
        ([OK, OK], ["[1-4/5] Set up: 2 ok"]),  # the others never report
        ([("failed", "not-as-reviewed")], ["[1/5] Set up: folder FAILED not-as-reviewed"]),
    ],
)
def test_an_actions_tasks_that_were_in_order_share_a_line(results, expected) -> None:
    assert [line.split(" web ")[1] for line in lines(*action_run(*results))] == expected
    assert len(lines(*action_run(*results), verbose=True)) == len(results)


@pytest.mark.parametrize("path", ["commands/1.yml", "runs/r0/command-1.yml"])
@pytest.mark.parametrize(("family", "used"), [("linux", 0), ("windows", 1)])
@pytest.mark.parametrize("twin", ["skipped", "cancelled"])
def test_a_script_is_one_task_on_every_system(path, family, used, twin) -> None:
    tasks = [PlannedTask(key=module, name="uptime", module=module) for module in ("sh", "pwsh")]
    counts = Counts(failed=1, **{twin: 1})
    written = lines(
        replace(started(), path=f"/site/.preflight/{path}"),
        TargetStarted(ts=TS, target="web", transport="ssh", tasks=tasks),
        TargetReady(ts=TS, target="web", info=TargetInfo(family=family)),
        TaskFinished(ts=TS, target="web", task=tasks[used].key, index=used, status="failed"),
        TaskFinished(ts=TS, target="web", task=tasks[1 - used].key, status=twin, reason="x"),
        TargetFinished(ts=TS, target="web", status="failed", counts=counts),
        RunFinished(ts=TS, status="failed", tasks=counts, targets=TargetCounts(), exit_code=1),
    )
    assert written[1].strip().endswith("web uptime FAILED")
    assert len(log(written)) == 2
    assert "tasks 1 failed; exit 1" in written[-1]


def test_activity_names_what_is_still_running() -> None:
    view = TextView(lambda _line: None)

    def after(*events: Event) -> str:
        for event in events:
            view(event)
        return view.activity.describe()

    assert after(action_run()[0]) == "connecting on web"
    assert after(TargetReady(target="web", info=TargetInfo(family="linux"))) == ""
    begun = TaskStarted(
        target="web", task="kiosk/config", name="Co\x1bnf", module="m", index=3, phase="apply"
    )
    assert after(begun) == r"Set up: Co\x1bnf on web"
    others = [replace(begun, target=name, task="films", name="Films") for name in "abcde"]
    assert after(*others, TaskFinished(target="web", task="kiosk/config", status="ok")) == (
        "Films on a, b, c and 2 more"
    )


def test_a_target_without_a_slot_is_not_said_to_be_connecting() -> None:
    view = TextView(lambda _line: None)
    view(replace(started(), concurrency=2))
    for name in "abc":
        view(TargetStarted(ts=TS, target=name, transport="ssh"))
    assert view.activity.describe() == "connecting on a, b, c"
    for name in "ab":
        view(TargetReady(target=name, info=TargetInfo()))
        view(TaskStarted(target=name, task="t", name="Films", module="m", index=0, phase="apply"))
    assert view.activity.describe() == "Films on a, b; waiting in the queue on c"
    view(TargetFinished(ts=TS, target="a", status="ok", counts=Counts()))
    assert view.activity.describe() == "Films on b; connecting on c"


def test_the_summary_lists_a_repeated_verdict_once() -> None:
    verdict = HealthChecked(ts=TS, target="web", phase="soak", verdict="unknown", reason="off")
    other = replace(verdict, target="hall")
    written = lines(started(), verdict, other, verdict, recap("failed", 1))
    assert report(written) == ["! Health unknown: hall, web", "    off"]


def test_quiet_summary_names_and_counts_what_a_review_refused() -> None:
    written: list[str] = []
    text, upgrade = TextView(written.append, quiet=True), RecordUpgrade()

    def view(event) -> None:
        text(upgrade(decode(encode(event))))

    refusal = {"status": "skipped", "reason": "not-as-reviewed", "message": "it differs"}
    view(replace(started(), version="0.4.0"))
    for target, status in (("a", "ok"), ("b", "failed")):
        view(TaskFinished(ts=TS, target=target, task="pics", name="Pictures", **refusal))
        view(TargetFinished(ts=TS, target=target, status=status, counts=Counts(skipped=1)))
    view(TargetFinished(ts=TS, target="c", status="ok", counts=Counts()))
    targets = TargetCounts(ok=2, failed=1)
    view(RunFinished(ts=TS, status="failed", exit_code=1, targets=targets, tasks=Counts(skipped=2)))
    assert written[:2] == ["failed  a: Pictures: it differs", "failed  b: Pictures: it differs"]
    assert "targets 1 ok, 1 failed, 1 refused; tasks 2 failed;" in written[2]
