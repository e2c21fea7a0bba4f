"""The expensive tests of ``../test_review.py``."""

import json
import shutil

from preflight.engine import concurrent_runs
from preflight.events import (
    Diagnostic,
    Outlook,
    PlannedAction,
    PlannedWave,
    RolloutPlan,
    RunStarted,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
    encode,
)
from preflight.records.run_folders import RECORD_NAME, create_run_folder
from preflight.request import REQUEST_NAME, read_reviewed
from preflight_tui.demo.scene import Scene
from tests.tui.harness import open_console
from tests.tui.test_review import TARGETS, check_lines
from tests.tui.test_review import options as options


async def test_review_waits_for_an_open_prompt(options):
    *before, last = check_lines()
    async with open_console(before, size=(80, 24), options=options) as console:
        await console.press("F", "k", "i")
        await console.push([last])
        await console.press("a")
        await console.sees("show only machines with: kia")
        await console.press("escape")
        await console.sees("What would change", "0 of 200 changes selected")
        await console.press("1")
        assert len(console.app.screen_stack) == 2, "no screen is left below"


async def test_review_is_preloaded_and_opens_when_the_check_ends(options):
    *before, last = check_lines()
    lost = TargetUnreachableEvent(target="kiosk007", reason="no route to host")
    async with open_console(before, size=(80, 24), options=options) as console:
        preloaded = console.app.get_screen("review")
        await console.until(lambda: preloaded.is_running and preloaded.size == console.app.size)
        await console.press("down")
        assert console.app.cursor[0] == 1, "the run screen still receives the keys"
        await console.pilot.resize_terminal(100, 30)
        await console.push([encode(lost).rstrip(b"\n"), last])
        await console.sees("What would change", "[ ]  200  Configuration", "no route to host")
        await console.sees("Summary   V Review", "A apply", "? help  q quit")
        assert "⏎ open" not in console.text  # here Enter applies
        assert {len(line) for line in console.text.split("\n")[3:6]} == {100}


async def test_review_shows_a_newer_commit_once_and_again_before_the_apply(options):
    *before, last = check_lines()
    fields = {"level": "warning", "code": "newer_commit", "summary": "ana has applied 1a2b3c4"}
    warnings = [encode(Diagnostic(target=name, **fields)).rstrip(b"\n") for name in TARGETS]
    async with open_console([*before, *warnings], size=(80, 24), options=options) as console:
        await console.push([last])
        await console.sees("0 of 200 changes selected", "kiosk004 and 195 more: ana")
        await console.press("a", "A")
        await console.sees("Apply them")
        await console.sees("┃ more: ana has applied 1a2b3c4")


async def test_next_run_applies_the_selected_changes(options, tmp_path):
    async with open_console(check_lines(), size=(80, 24), options=options) as console:
        await console.sees(
            "[ ]  200  Configuration", "kiosk000, kiosk010, kiosk020 and 17 more differ"
        )
        await console.sees("[ ]  180  kiosk", "[ ]   20  kiosk")
        await console.press("down", "space")
        await console.sees("[-]  200", "[x]  180", "+new", "180 of 200")
        await console.press("tab", "tab", "space")
        await console.sees("179 of 200")
        await console.press("enter")
        await console.sees("179 changes on 179 machines")
        await console.press("a")
        command = console.app.next_command
    assert command == ["apply", "--reviewed", str(tmp_path / "reviewed.json")]
    request = read_reviewed(tmp_path / "reviewed.json")
    assert not request.dry_run
    assert len(request.review.approved) == 179
    assert request.review.approved["kiosk002"] == {"conf": "seen-kiosk002"}


async def test_empty_selection_applies_nothing(options):
    async with open_console(check_lines(), options=options) as console:
        await console.sees("0 of 200")
        await console.press("z")
        assert len(console.text.strip("\n╱").split("\n")) == 36, "the pane fills the screen"
        await console.press("escape", "enter")
        await console.sees("Nothing is selected")
        assert console.app.next_command is None


async def test_changes_that_differ_by_the_machines_name_have_one_line(options):
    lines = []
    for line in check_lines():
        event = json.loads(line)
        if event["type"] == "task_finished":
            event["changes"][0]["after"] = f"{event['target']}\n"
        lines.append(json.dumps(event, separators=(",", ":")).encode())
    async with open_console(lines, size=(80, 24), options=options) as console:
        await console.sees(
            "[ ]  200  Configuration  +1 −1", "on kiosk000; same change on the others:", "+kiosk000"
        )
        await console.press("tab", "tab", "down")
        await console.sees("Diff on kiosk001", "+kiosk001")
        assert "+kiosk000" not in console.text
        await console.press("space")
        await console.sees("[-]  200", "1 of 200 changes selected")


async def test_abbreviated_command_can_be_viewed_in_full(options):
    scene = Scene()
    scene.start(["web", "far"], [("Clean up", "shell")], "check")
    for target in ("far", "web"):
        scene.contact(target)
        scene.begin(target, 0, params={"cmd": f"clean {target}"})
        scene.end(target, 0, "changed", message="would run clean …")
    scene.finish()
    async with open_console(scene.lines, live=False, options=options) as console:
        await console.press("7")
        await console.sees("would run clean …", "p params")
        await console.press("tab", "tab", "down", "p")
        await console.sees("web · 01 Clean up", "clean web")


async def test_confirmation_names_the_waves(options):
    waves = [
        PlannedWave(name="1", kind="size", size=1, targets=TARGETS[:1]),
        PlannedWave(name="rest", kind="rest", targets=TARGETS[1:]),
    ]
    lines = check_lines(rollout_of_apply=RolloutPlan(waves=waves, soak_ms=120_000))
    async with open_console(lines, options=options, keys=("a", "enter")) as console:
        await console.sees("Apply them", "2 waves of 1, 199; each must stay healthy for 02:00")


async def test_the_waves_of_the_confirmation_count_only_the_machines_that_change(options):
    names = [*TARGETS, *(f"up-to-date-{number}" for number in range(400))]
    waves = [
        PlannedWave(name="1", kind="size", size=1, targets=names[:1]),
        PlannedWave(name="25%", kind="size", size=150, targets=names[1:151]),
        PlannedWave(name="rest", kind="rest", targets=names[151:]),
    ]
    lines = check_lines(rollout_of_apply=RolloutPlan(waves=waves))
    async with open_console(lines, options=options, keys=("a", "enter")) as console:
        await console.sees("Apply them", "3 waves of 1, 50, 149;")


async def test_confirmation_names_another_run_on_the_same_targets(options, tmp_path, monkeypatch):
    other = RunStarted(mode="apply", playbook="", path="", targets=["kiosk007", "x"], version="")
    (create_run_folder(tmp_path, "other") / RECORD_NAME).write_bytes(encode(other))
    monkeypatch.setattr(concurrent_runs, "exited_cleanly", lambda _: False)
    monkeypatch.setattr(concurrent_runs, "is_listening", lambda _: True)
    folder = create_run_folder(tmp_path, "check")
    shutil.copy(options.run_folder / REQUEST_NAME, folder)
    options = options._replace(record=str(folder / RECORD_NAME))
    async with open_console(check_lines(), options=options, keys=("a", "enter")) as console:
        await console.sees("Apply them", "Another run, which includes kiosk007, has not ended.")


async def test_the_list_and_the_question_count_the_same_changes(options):
    *before, last = check_lines()
    app = PlannedAction(key="app", name="The show", uses="preflight/linux-app")
    events = [
        TargetStarted(target=TARGETS[0], transport="ssh", address="", tasks=[], actions=[app])
    ]
    idle = {"module": "shell", "status": "ok", "outlook": Outlook(waits_for=["conf"])}
    for index, name in enumerate(["stop", "copy"], 1):
        events.append(
            TaskFinished(
                target=TARGETS[0],
                task=f"app/{name}",
                name=name,
                index=index,
                difference="seen",
                **idle,
            )
        )
    lines = [*before, *(encode(event).rstrip(b"\n") for event in events), last]
    async with open_console(lines, options=options) as console:
        await console.sees("0 of 200 changes selected", "(1) The show", "2 steps")
        await console.press("a", "A")
        await console.sees("200 of 200 changes", "200 changes on", "Only if needed: The show.")


async def test_a_task_that_cannot_be_checked_yet_counts_as_a_change(options):
    *before, last = check_lines()
    restart = TaskFinished(
        target=TARGETS[0],
        task="restart",
        name="Restart",
        module="service",
        index=1,
        status="ignored",
        error="cannot be checked until earlier changes are applied: no such unit",
        error_so_far="no such unit",
        difference="seen",
        outlook=Outlook(waits_for=["conf"], intent="restart the player"),
    )
    lines = [*before, encode(restart).rstrip(b"\n"), last]
    async with open_console(lines, options=options) as console:
        await console.sees("0 of 201 changes selected")
        await console.press("a", "A")
        await console.sees("201 of 201 changes", "201 changes on")
        assert "Only if needed" not in console.text


async def test_the_question_names_the_variables_that_were_set(options, tmp_path):
    request = json.loads((tmp_path / REQUEST_NAME).read_text())
    request["overrides"] = ["version=1.4", "db.password=hunter2", "door"]
    (tmp_path / REQUEST_NAME).write_text(json.dumps(request))
    async with open_console(check_lines(), options=options) as console:
        await console.sees("0 of 200")
        await console.press("a", "A")
        await console.sees("With variables set: version=1.4", "db.password=", "door=******")
        assert "hunter2" not in console.text


async def test_the_label_of_a_says_when_it_ticks_one_machine(options):
    async with open_console(check_lines(), size=(80, 24), options=options) as console:
        await console.sees("a all")
        await console.press("tab", "tab", "A")
        await console.sees("a this machine  ", "space selects a change, a this machine.")
        await console.press("a")
        await console.sees("1 of 200 changes selected")
        await console.press("tab")
        await console.sees("a all")


async def test_a_long_toast_leaves_the_first_row_and_the_keys_visible(options):
    async with open_console(check_lines(), size=(80, 24), options=options) as console:
        await console.sees("What would change")
        console.app.notify("the host is not verified; " * 5, severity="warning")
        await console.sees("not verified", "[ ]  200  Configuration", "0 of 200 changes", "a all")
