"""The review screen: grouping, selecting and applying changes."""

import json

import pytest

from preflight.events import (
    Change,
    Counts,
    PlannedTask,
    RunFinished,
    RunStarted,
    TargetCounts,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
    encode,
)
from preflight.records.run_folders import RECORD_NAME, create_run_folder
from preflight.request import REQUEST_NAME
from preflight_tui.console.interface import Options
from preflight_tui.demo.scene import Scene
from tests.tui.harness import open_console

TARGETS = [f"kiosk{number:03}" for number in range(200)]


def check_lines(mode="check", **fields):
    events = [
        RunStarted(
            mode=mode, playbook="site", path="site.yml", targets=TARGETS, version="1", **fields
        )
    ]
    for number, target in enumerate(TARGETS):
        tasks = [PlannedTask(key="conf", name="Configuration", module="file")]
        events.append(TargetStarted(target=target, transport="ssh", address="", tasks=tasks))
        after = "new\n" if number % 10 else "other\n"
        events.append(
            TaskFinished(
                target=target,
                task="conf",
                name="Configuration",
                module="file",
                index=0,
                status="changed",
                changes=[Change(path="/etc/player.conf", before="old\n", after=after)],
                difference=f"seen-{target}",
            )
        )
    counts = {"tasks": Counts(changed=200), "targets": TargetCounts(ok=200)}
    events.append(RunFinished(status="ok", exit_code=0, **counts))
    return [encode(event).rstrip(b"\n") for event in events]


@pytest.fixture
def options(tmp_path):
    (tmp_path / "site.yml").write_text("tasks: []\n")
    request = {"playbook": "site.yml", "dry_run": True, "folder": str(tmp_path)}
    (tmp_path / REQUEST_NAME).write_text(json.dumps(request))
    return Options(run_id="check-1", record=str(tmp_path / "events.ndjson"), review=True)


async def test_apply_run_can_be_reviewed_again(options):
    async with open_console(check_lines("apply"), options=options, keys=("7",)) as console:
        await console.sees("Run a new check")
        await console.press("a")
        assert console.app.next_command[:3] == ["apply", "--review", "--reviewed"]


async def test_targets_with_long_names_can_be_distinguished(options, monkeypatch):
    names = [f"dresden-residenzschloss-grünes-gewölbe-{number:03}" for number in range(200)]
    monkeypatch.setattr(f"{__name__}.TARGETS", names)
    lost = TargetUnreachableEvent(target=names[7], reason="no route to host")
    lines = [*check_lines()[:-1], encode(lost).rstrip(b"\n"), check_lines()[-1]]
    async with open_console(lines, size=(80, 24), options=options) as console:
        await console.press("7")
        await console.sees(
            "e-001", "e-002", "not checked on dres", "007: Offline: no route to host"
        )


async def test_borderless_pane_stays_borderless_in_ascii(options):
    lost = TargetUnreachableEvent(target="kiosk007", reason="no route to host")
    lines = [*check_lines()[:-1], encode(lost).rstrip(b"\n"), check_lines()[-1]]
    ascii = options._replace(ascii=True)
    async with open_console(lines, size=(80, 24), options=ascii, keys=("7",)) as console:
        await console.sees("\n  not checked on kiosk007: Offline: no route to host")


async def test_unapproved_change_suggests_a_new_review(options, tmp_path):
    request = json.loads((tmp_path / REQUEST_NAME).read_text())
    review = {"run_id": "check-0", "approved": {"web": {"t01": "seen"}}}
    (tmp_path / REQUEST_NAME).write_text(
        json.dumps({**request, "dry_run": False, "review": review})
    )
    scene = Scene()
    scene.start(["web", "far"], [("Configuration", "file")])
    scene.contact("web")
    scene.end("web", 0, "skipped", reason="not-as-reviewed")
    scene.close("web")
    async with open_console(scene.lines, options=options) as console:
        ended = len(scene.lines)
        scene.unreachable("far", "no route to host", 1.0)
        scene.finish("failed", 1, ok=1, unreachable=1)
        await console.push(scene.lines[ended:])
        await console.sees("differ from what you approved: press V to review.", "V review")
        await console.press("R")
        await console.sees("This run was reviewed, so you first review")
        later = create_run_folder(tmp_path, "later")
        (later / RECORD_NAME).write_bytes(b"\n".join([*check_lines("apply"), b""]))
        assert "differ from what you approved" in console.text
        console.app.show_run(later)
        await console.sees("kiosk000")
        assert "differ from what you approved" not in console.text


async def test_retry_does_not_report_unapproved_changes_as_done(options):
    scene = Scene()
    scene.start(["web"], [("Configuration", "file")])
    scene.contact("web")
    scene.end("web", 0, "skipped", reason="not-as-reviewed")
    scene.close("web")
    scene.finish("refused", 3, ok=1)
    async with open_console(scene.lines, live=False, options=options, keys=("r",)) as console:
        await console.sees("Retry 01 Configuration on web: not as reviewed", "V review")


async def test_playbook_deleted_during_the_confirmation_keeps_the_review(options, tmp_path):
    async with open_console(check_lines(), options=options, keys=("a", "enter")) as console:
        await console.sees("Apply them")
        (tmp_path / "site.yml").unlink()
        await console.press("a")
        await console.sees("playbook", "▌")
        assert console.app.is_running
        assert console.app.next_command is None


async def test_a_click_on_a_checkbox_toggles_it(options):
    *before, last = check_lines()
    async with open_console(before, size=(80, 24), options=options) as console:
        await console.push([last])
        await console.sees("What would change")
        for box, count in (("[ ]  200", 200), ("[x] kiosk002", 199), ("[x]   20", 179)):
            await console.click(box)
            assert f" {count} of 200 changes selected" in console.text
