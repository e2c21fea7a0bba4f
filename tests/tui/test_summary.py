"""The summary screen and its grouping of similar failures."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from preflight.events import Diagnostic, RunFinished, RunStarted, TargetStarted, decode, encode
from preflight_tui.demo.scene import Scene
from preflight_tui.views.run_screens.summary import exit_summary, find_problems
from tests.support.kiosk_records import record_lines
from tests.tui.harness import Opener
from tests.unit.preflight_tui.views.ci.test_store import store_from


def failed_run() -> list[bytes]:
    """Return a run with 24 failed downloads and two unreachable targets."""
    scene = Scene()
    names = [f"pc-{number:02}" for number in range(1, 41)]
    scene.start(names, [("fetch the film", "shell"), ("restart", "shell")])
    for number, name in enumerate(names):
        if number in (3, 30):
            scene.unreachable(name, f"no route to {name}", 0.1)
            scene.close(name, "unreachable")
            continue
        scene.contact(name)
        scene.begin(name, 0)
        failed = number < 25
        scene.end(name, 0, "failed" if failed else "ok", error="refused" if failed else "")
        scene.close(name, "failed" if failed else "ok")
    scene.finish("failed", 1, ok=14, failed=24, unreachable=2)
    return scene.lines


@pytest.mark.parametrize(("target", "status"), [("", "ok"), ("pc", "ok"), ("pc", "failed")])
async def test_a_warning_that_is_an_error_is_a_problem(console: Opener, target, status) -> None:
    scene = Scene()
    scene.start(["pc"], [("films", "sync")])
    scene.contact("pc")
    scene.end("pc", 0, "ok")
    scene.emit(Diagnostic(target=target, level="error", code="state_not_kept", summary="disk full"))
    scene.close("pc", status)
    scene.finish("failed", 1, **{status: 1})
    async with console(scene.lines, live=False, size=(80, 24), keys=("6",)) as ui:
        loose = "A warning that is an error fails this run: see below."
        await ui.sees(loose if status == "ok" else "✗ pc  The playbook failed", "disk full")
        assert "No problems" not in ui.text
        assert "Problems (0)" not in ui.text


async def test_opening_a_problem_filters_to_its_targets(console: Opener) -> None:
    async with console(failed_run(), live=False, size=(80, 24), keys=("6", "enter")) as ui:
        await ui.sees("24 of 40 machines · failed fetch the film !offline", "▸pc-01", "24 problems")
        await ui.press("6", "down", "enter")
        await ui.sees("2 of 40 machines · offline", "▸pc-04")
        await ui.press("escape")
        await ui.sees("Machines × tasks")


async def test_similar_failures_are_retried_together(console: Opener) -> None:
    async with console(failed_run(), live=False, size=(80, 24), keys=("6", "r")) as ui:
        await ui.sees(
            "Retry machines with this failure", "Retry unfinished: 48 tasks on 24 machines"
        )
        await ui.press("r")
        assert ui.app.next_command is not None
        assert ui.app.next_command[0] == "retry"
        assert len([word for word in ui.app.next_command if word.startswith("--only=pc-")]) == 24


@pytest.mark.parametrize(
    ("reasons", "alike"),
    [
        (["can't write 'all.92a81700': disk full", "can't write 'all.3dec48ef': disk full"], True),
        (["it shows SHA256:CDdg+x, hosts:7 knows", "it shows SHA256:rt0i/9, hosts:12 knows"], True),
        (["sh ended with exit code 3", "sh ended with exit code 4"], False),
    ],
)
def test_grouping_ignores_target_specific_details(reasons: list[str], alike: bool) -> None:
    scene = Scene()
    scene.start(["pc-1", "pc-2"], [("copy", "file")])
    for target, reason in zip(["pc-1", "pc-2"], reasons, strict=True):
        scene.contact(target)
        scene.end(target, 0, "failed", error=reason)
    assert len(find_problems(store_from(scene.lines))) == (1 if alike else 2)


def test_a_plugins_stack_is_left_out_of_the_reason() -> None:
    scene = Scene()
    scene.start(["pc"], [("greet", "motd")])
    scene.contact("pc")
    scene.spawn("motd", "pc", 4200)
    reason = "exited (status 1): ImportError: no lib"
    error = f"{reason}; stderr:\nTraceback (most recent call last):\n    import lib"
    scene.end("pc", 0, "failed", reason="plugin_start", error=error)
    assert [problem.reason for problem in find_problems(store_from(scene.lines))] == [reason]


async def test_an_unfinished_builtin_action_counts_once(console: Opener) -> None:
    kinds = (RunStarted, TargetStarted, RunFinished)  # so no step has finished
    lines = [line for line in record_lines("page") if isinstance(decode(line), kinds)]
    async with console(lines, live=False, size=(80, 24), keys=("6",)) as ui:
        await ui.sees("Unfinished: 2 tasks on 2 machines")


async def test_the_cursor_stays_with_a_group_that_overtakes_another(console: Opener) -> None:
    scene = Scene()
    scene.start(["a", "b", "c"], [("fetch", "shell")])
    for target in "abc":
        scene.contact(target)
    scene.end("a", 0, "failed", error="got 404")
    scene.end("b", 0, "failed", error="12:00:01 got 503")
    before = len(scene.lines)
    async with console(list(scene.lines), size=(80, 24), keys=("6",)) as ui:
        await ui.sees("got 503")
        await ui.press("down")
        await ui.sees("▸ ✗ b")
        scene.end("c", 0, "failed", error="12:00:09 got 503")
        await ui.push(scene.lines[before:])
        await ui.sees("▸ ✗ b, c  01 fetch  … got 503")


async def test_a_review_that_was_not_saved_is_a_problem(console: Opener) -> None:
    scene = Scene()
    scene.start(["pc"], [("films", "sync")])
    scene.contact("pc")
    scene.end("pc", 0, "ok")
    scene.close("pc", "ok")
    scene.finish("failed", 1, ok=1)
    error = "--save seen.json: No space left on device: nothing was saved"
    lines = [*scene.lines[:-1], encode(replace(decode(scene.lines[-1]), error=error))]
    async with console(lines, live=False, size=(80, 24), keys=("6",)) as ui:
        await ui.sees(error)
        assert "No problems" not in ui.text
    assert f"  error: {error}" in exit_summary(store_from(lines), "record", "id")
