"""The report for fleets and events that are too costly to produce with a real run."""

import io
from pathlib import Path

import pytest

from preflight.errors import ErrorParts
from preflight.events import (
    CancelRequested,
    Change,
    Counts,
    HealthChecked,
    Outlook,
    PlannedAction,
    RunFinished,
    RunStarted,
    TargetCounts,
    TargetFinished,
    TargetOpCancelled,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
)
from preflight.request import Request
from preflight_tui.command.shared.formats.review import markdown_sink
from preflight_tui.command.shared.report.text import report_lines
from preflight_tui.views.results.model import Results
from preflight_tui.views.run_screens.summary import exit_summary, result_lines
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.command_line import Invocation
from preflight_tui.views.text.parts import text_of

FLEET = [f"kiosk-{number:03}" for number in range(200)]


def collect(targets, events, *, in_full=False, mode="check"):
    results = Results(in_full=in_full)
    results.fold(RunStarted(mode=mode, playbook="p", path="p.yml", targets=targets, version=""))
    for event in events:
        results.fold(event)
    for target in targets:
        results.fold(TargetFinished(target=target, status="ok", counts=Counts()))
    return results


def report(results, width=80):
    end = RunFinished(status="ok", tasks=Counts(), targets=TargetCounts(), exit_code=0)
    return [text_of(line) for line in report_lines(results, end, None, width=width)]


def report_with_advice(results, exit_code=0, **settings):
    request = Request(playbook=Path("p.yml"), settings=settings)
    end = RunFinished(
        run_id="ID",
        status="failed" if exit_code else "ok",
        tasks=Counts(),
        targets=TargetCounts(),
        exit_code=exit_code,
    )
    lines = report_lines(results, end, Invocation(request, Path(), str), width=80)
    return [text_of(line) for line in lines]


def changed(target, after, task="Page"):
    changes = [Change(path="/page", before="old\n", after=after)]
    name = task.rpartition("/")[2]
    return TaskFinished(target=target, task=task, name=name, status="changed", changes=changes)


def test_one_change_on_200_machines_shows_one_diff():
    results = collect(FLEET, [changed(name, f"{name}\n") for name in reversed(FLEET)])
    assert report(results) == [
        "~ Page  on all 200 machines",
        "    /page  changed  (on kiosk-000; same change on the others)",
        "    -old",
        "    +kiosk-000",
        "",
        "200 changes to make: 200 machines would change. Nothing was changed.",
        "Details: add -v",
    ]


@pytest.mark.parametrize("targets", [FLEET, FLEET[::2]])
@pytest.mark.parametrize("line", ["{}\n", "{}" + "x" * 300 + "\n", "{}\nsame\n"])
@pytest.mark.parametrize("files", [1, 9])
def test_a_long_change_on_200_machines_takes_12_rows(targets, line, files):
    before, after = (line.format(word) * 30 for word in ("old", "new"))
    changes = [Change(path=f"/{n}", before=before, after=after) for n in range(files)]
    events = [TaskFinished(target=n, task="t", status="changed", changes=changes) for n in targets]
    lines = report_with_advice(collect(FLEET, events))
    assert len(lines) <= 12
    assert max(map(len, lines)) <= 80
    assert {"    -old", "    +new"} <= {line[:8] for line in lines}
    assert lines[-2:] == ["Details: add -v", "Next: preflight apply p.yml"]


def test_after_a_failed_health_check_the_next_command_can_deliver_a_fix():
    unhealthy = HealthChecked(target="a", phase="after", verdict="unhealthy", reason="dark")
    for changes, command in (([changed("a", "bad")], "retry ID"), ([], "apply p.yml")):
        results = collect(["a"], [*changes, unhealthy], mode="apply")
        assert report_with_advice(results, 1)[-1] == f"Next, after a fix: preflight {command}"


def test_after_a_timeout_the_next_command_has_more_time():
    results = collect(["a"], [CancelRequested(path="", by="timeout")], mode="apply")
    advice = report_with_advice(results, 1, timeout=40)[-1]
    assert advice == "Next, with more time: preflight retry ID --timeout 80s"


def test_the_commonest_diff_is_shown_and_then_how_the_others_differ():
    events = [changed("a", None), changed("b", "new\n"), changed("c", "new\n")]
    assert report(collect(list("abc"), events))[1:7] == [
        "    /page  changed  (on b, c)",
        "    -old",
        "    +new",
        "    a differs:",
        "      /page  removed",
        "    1 deletion in all, on a",
    ]


@pytest.mark.parametrize(("last", "note"), [(2, ""), (3, "  (on a, b)")])
def test_the_same_edit_of_files_with_different_content_is_one_diff(last, note):
    def edited(name, volume):
        before, after = (f"name={name}\nvolume={value}\n" for value in (1, volume))
        changes = [Change(path="/ini", before=before, after=after)]
        return TaskFinished(target=name, task="t", status="changed", changes=changes)

    results = collect(list("abc"), [edited("a", 2), edited("b", 2), edited("c", last)])
    assert report(results)[1:4] == [f"    /ini  changed{note}", "    -volume=1", "    +volume=2"]


def test_a_built_in_action_is_one_task_with_its_steps_on_request():
    action = PlannedAction(key="web", name="Browser", uses="preflight/linux-browser")
    events = [TargetStarted(target="a", transport="local", actions=[action])]
    events += [changed("a", "new\n", f"web/{step}") for step in ("Policy", "Launcher")]
    lines = report(collect(["a"], events))
    assert [line for line in lines if line[:1].strip()] == [
        "~ Browser  on a",
        "1 change to make: 1 machine would change. Nothing was changed.",
    ]
    assert "  Launcher on a:" in report(collect(["a"], events, in_full=True))


@pytest.mark.parametrize("path", ["/films", "/films (old)", "/films (mode)"])
def test_an_action_lists_its_new_file_once_by_its_whole_name(path):
    action = PlannedAction(key="web", name="Browser", uses="preflight/linux-browser")
    changes = [Change(path=path, after="text"), Change.of(path, "mode", after="0644")]
    events = [
        TargetStarted(target="a", transport="local", actions=[action]),
        TaskFinished(target="a", task="web/s", module="file", status="changed", changes=changes),
    ]
    assert report(collect(["a"], events))[1:3] == [f"    {path}  new", ""]


def test_a_transferred_file_has_its_size_and_no_digest():
    old, new = (f"{size} bytes, sha256 {'a' * 32}" for size in (2000, 3_000_000))
    changes = [
        Change(path="/a", before=old, after=new, sizes=(2000, 3_000_000)),
        Change(path="/b", after="in any words", sizes=(3_000_000,)),
    ]
    event = TaskFinished(target="a", task="t", status="changed", changes=changes)
    assert report(collect(["a"], [event]))[1:3] == [
        "    /a  changed: 2.0 kB to 3.0 MB",
        "    /b  new: 3.0 MB",
    ]


def test_an_action_says_what_it_found_and_why_it_waits():
    actions = [PlannedAction(key=name, name=name, uses="preflight/x") for name in ("Git", "Screen")]
    step = {"target": "a", "name": "Sync /co", "module": "shell"}
    events = [
        TargetStarted(target="a", transport="local", actions=actions),
        TaskFinished(task="Git/s", status="changed", message="/co: has local changes", **step),
        TaskFinished(
            task="Screen/s",
            status="ignored",
            error="in any words",
            error_so_far="found is false: no desktop (sh ended with exit code 1)",
            error_parts=ErrorParts(cause="no desktop"),
            **step,
        ),
    ]
    assert report(collect(["a"], events)) == [
        "~ Git  on a",
        "    Sync /co: has local changes",
        "? Screen  on a",
        "    waits for earlier changes. Without them: no desktop",
        "",
        "1 change to make: 1 machine would change. Nothing was changed.",
    ]


def test_a_shortened_diff_still_shows_what_differs():
    def diff(before, after):
        changes = [Change(path="/page", before=before, after=after)]
        event = TaskFinished(target="a", task="t", status="changed", changes=changes)
        return [line.strip() for line in report(collect(["a"], [event]))[2:-3]]

    assert diff("x" * 400 + "1", "x" * 400 + "2") == [f"-...{'x' * 38}1", f"+...{'x' * 38}2"]
    more = "and 26 more lines"
    assert diff("old\n" * 30, "new\n" * 30) == [*["-old"] * 4, more, *["+new"] * 4, more]


def test_output_that_differs_is_shown_with_its_machines():
    failure = {"task": "t", "status": "failed", "error": "Aborted (exit code 1)"}
    failure["error_parts"] = ErrorParts(cause="Aborted", ending="exit code 1")
    causes = {"a": "disk full", "b": "no network"}
    events = [
        TaskFinished(target=name, output_tail=[text, "Aborted"], **failure)
        for name, text in causes.items()
    ]
    lines = [line.strip() for line in report(collect(["a", "b"], events))[1:6]]
    assert lines == ["Aborted (exit code 1)", "on a:", "| disk full", "on b:", "| no network"]


def failed_with(target, cause, *later):
    return TaskFinished(
        target=target,
        task="t",
        status="failed",
        error=f"{cause} (exit code 1)",
        error_parts=ErrorParts(cause=cause, ending="exit code 1"),
        output_tail=[cause, *later],
    )


def test_different_complaints_after_the_same_error_are_different_causes():
    later = {"a": "error: no branch", "b": "12:00:01 error: bad C", "c": "12:00:02 error: bad C"}
    events = [failed_with(name, "old.pid: not found", line, name) for name, line in later.items()]
    (problem,) = collect(list(later), events).problems.all()
    assert [sorted(cause.texts) for cause in problem.causes] == [["b", "c"], ["a"]]
    assert problem.causes[1].shared_text.endswith("(exit code 1); later: error: no branch")


@pytest.mark.parametrize("line", ["copied {} files", "error: bad token={}"])
def test_data_and_credentials_after_an_error_do_not_split_a_group(line):
    events = [failed_with(name, "denied", line.format(ord(name))) for name in "ab"]
    (problem,) = collect(["a", "b"], events).problems.all()
    assert [cause.shared_text for cause in problem.causes] == ["denied (exit code 1)"]


def test_closing_lines_that_differ_only_in_incidentals_are_shown_once():
    folders = {"a": "yHZw5D1Ho5", "b": "oAKyUBbrS8", "c": "QfozuevpRS"}
    events = [
        failed_with(name, "Error: no module", f"at /tmp/tmp.{folder}/app.js", "Node.js v20")
        for name, folder in folders.items()
    ]
    lines = report(collect(list(folders), events))[2:5]
    assert lines == ["    | at /tmp/…/app.js", "    | Node.js v20", ""]


def test_the_causes_that_are_left_out_name_their_machines_and_the_command():
    events = [failed_with(name, f"got {ord(name)}") for name in "abcdef"]
    lines = report_with_advice(collect(list("abcdef"), events, mode="apply"), 1)
    assert lines[5:7] == [
        "    and 2 other causes on e, f",
        "    To see them: preflight replay ID -v",
    ]


def test_a_templated_name_is_not_that_of_one_machine():
    events = [
        TaskFinished(target=n, task="t", name=f"Note for {n}", status="changed") for n in "ab"
    ]
    assert report(collect(["a", "b"], events))[0] == "~ Note for …  on a, b"


def test_causes_that_differ_only_by_address_are_one():
    events = []
    for number, name in enumerate(FLEET):
        address = f"192.0.2.{number}"
        events.append(TargetStarted(target=name, transport="ssh", address=address))
        events.append(TargetUnreachableEvent(target=name, reason=f"no route to {address}:22"))
    assert report(collect(FLEET, events))[:3] == [
        "! Offline: all 200 machines",
        "    no route to 192.0.2.0:22  (on kiosk-000; same problem on the others)",
        "",
    ]


def test_a_surviving_process_is_reported_and_a_settled_doubt_is_not():
    events = [
        HealthChecked(target="a", phase="soak", verdict="unknown", reason="off"),
        HealthChecked(target="a", phase="soak", verdict="healthy"),
        TargetOpCancelled(target="a", op="exec", pid=7, how="SIGKILL", elapsed_ms=1, survivors=[7]),
    ]
    lines = report(collect(["a"], events))
    assert lines[:3] == ["! A command may still be running on a", "    pid 7", ""]


@pytest.mark.parametrize(
    ("verdicts", "ending"),
    [
        (["healthy", "healthy"], "2 machines changed. Health checks pass."),
        (["healthy", "unhealthy"], "1 machine changed, 1 unhealthy. Health checks pass on 1."),
        (["healthy", "unknown"], "changed, 1 of unknown health. Health checks pass on 1."),
        (["unhealthy", "unhealthy"], ": 2 machines unhealthy."),
        ([None, None], ": 2 machines changed."),
    ],
)
def test_health_checks_pass_only_on_healthy_machines(verdicts, ending):
    events = [changed(name, "new\n") for name in "ab"]
    for name, verdict in zip("ab", verdicts, strict=True):
        events.append(HealthChecked(target=name, phase="after", verdict=verdict, reason="dark"))
    assert " ".join(report(collect(["a", "b"], events, mode="apply"))).endswith(ending)


@pytest.mark.parametrize("status", ["changed", "ok", "failed"])
def test_a_needed_restart_is_reported_whatever_the_task_did(status):
    events = [TaskFinished(target="a", task="t", status=status, needs_restart=True)]
    events += [TaskFinished(target="b", task="t", status=status, needs_restart=False)]
    assert "! A restart is needed on a" in report(collect(["a", "b"], events, mode="apply"))


def test_examples_of_deletions_are_those_that_were_not_listed():
    def last_line(count):
        changes = [Change(path=f"/d/{number}", before="1 bytes") for number in range(count)]
        events = [TaskFinished(target=n, task="t", status="changed", changes=changes) for n in "ab"]
        lines = report(collect(["a", "b"], events))
        return lines[lines.index("") - 1].strip()

    assert last_line(3) == "6 deletions in all, on a, b"
    assert last_line(8) == "16 deletions in all, on a, b, such as /d/6, /d/7"


def test_a_task_that_waits_for_many_only_counts_them():
    outlook = Outlook(waits_for=[f"step {number}" for number in range(32)], intent="would run x")
    event = TaskFinished(target="a", task="t", status="changed", outlook=outlook)
    assert report(collect(["a"], [event]))[1] == "    after 32 earlier tasks: would run x"


@pytest.mark.parametrize(
    ("uncertain", "other", "text"),
    [(0, 0, "About 2.0 MB"), (10**6, 0, "At most 2.0 MB"), (0, 10**6, "At most 3.0 MB")],
)
def test_an_estimate_is_close_only_if_little_is_unknown(uncertain, other, text):
    sizes = {"to_send_bytes": 9 * 10**6, "to_save_bytes": 7 * 10**6, "to_update_bytes": uncertain}
    events = [
        TaskFinished(target="a", task="t", status="changed", **sizes),
        TaskFinished(target="b", task="t", status="changed", to_send_bytes=other),
    ]
    assert f"{text} to send (" in report(collect(["a", "b"], events, mode="check"))[-1]


@pytest.mark.parametrize(
    ("mode", "status", "to_update", "text"),
    [
        ("check", "changed", 0, "At most 60.0 MB of new data to send."),
        ("check", "changed", 30, "At most 60.0 MB of changed files to send (often only parts)."),
        (
            "check",
            "changed",
            20,
            "At most 60.0 MB to send: 20.0 MB new, 40.0 MB changed (often only parts).",
        ),
        ("apply", "changed", 0, "40.0 kB sent."),
        ("apply", "cancelled", 0, "At most 40.0 kB sent."),
    ],
)
def test_uploads_are_added_up(mode, status, to_update, text):
    sizes = {
        "to_send_bytes": 30_000_000,
        "to_update_bytes": to_update * 10**6,
        "sent_bytes": 20_000,
    }
    events = [TaskFinished(target=name, task="t", status=status, **sizes) for name in "ab"]
    assert text in report(collect(["a", "b"], events, mode=mode))

    start = RunStarted(mode=mode, playbook="p", path="p.yml", targets=["a", "b"], version="")
    end = RunFinished(status="ok", tasks=Counts(), targets=TargetCounts(), exit_code=0)
    out, store = io.StringIO(), Store(EngineClock())
    for sink in (markdown_sink(out), store.update):
        for event in (start, *events, end):
            sink(event)
    assert text in out.getvalue().splitlines()
    assert f"  {text}" in exit_summary(store, "", "")
    assert any(text[:-1] in text_of(line) for line in result_lines(store, live=False, record=""))


def test_unlisted_changes_of_a_folder_are_counted():
    changes = [Change(path=f"/d/{number}", after="1 bytes") for number in range(200)]
    changes.append(Change(path="/d", after=f"156 more changes ({'0' * 32})", omitted=156))
    event = TaskFinished(target="a", task="t", status="changed", changes=changes)
    assert "    and 350 more" in report(collect(["a"], [event]))


def test_a_repeated_folder_is_left_out_only_where_the_line_would_wrap():
    folder = "/srv" + "/slides" * 10
    changes = [Change(path=f"{folder}/{name}", after="a file") for name in ("1.txt", "2.txt")]
    results = collect(
        ["a"], [TaskFinished(target="a", task="t", status="changed", changes=changes)]
    )
    narrow, wide, piped = ("\n".join(report(results, width=width)) for width in (80, 120, 0))
    assert f"{folder}/1.txt" in narrow
    assert "    …/2.txt  new" in narrow
    assert f"{folder}/2.txt" in wide
    assert f"{folder}/2.txt" in piped
