"""The expensive tests of ``../test_task_params.py``."""

from __future__ import annotations

import json
import os
from pathlib import Path

from preflight_tui.demo.scene import START
from tests.tui.harness import Opener, scene_lines


def record_with_source(path: Path, *, when: list[str]) -> list[bytes]:
    """Return a record whose tasks are defined in ``path``."""
    first, *rest = scene_lines("running")
    event = json.loads(first)
    for source in event["sources"]:
        source |= {"file": str(path), "when": when, "tags": ["web"]}
    return [json.dumps(event).encode(), *rest]


async def test_dialog_shows_params_and_source(console: Opener, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    path = Path("site.yml")  # a long path could wrap anywhere
    path.touch()
    os.utime(path, (0, 0))
    lines = record_with_source(path, when=["target.name != 'db'"])
    async with console(lines, size=(80, 24), keys=("p",)) as ui:
        await ui.sees("module     signage_sync", "site.yml:19", "!= 'db'", "tags       web")
        await ui.sees(
            "source     img", "target     /srv/signage/img", "token      ******", "E edit"
        )
        assert "was changed" not in ui.text
        await ui.press("escape")
        moment = START.timestamp() + 1
        os.utime(path, (moment, moment))
        await ui.press("p")
        await ui.sees("was changed after this run began")
        path.unlink()
        await ui.press("escape", "p")
        await ui.sees("cannot be opened: No such file")


async def test_details_pane_summarizes_params(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.sees("params     source=img  target=/srv/signage/img", "defined in site.yml:19")


async def test_action_source_includes_its_directory(console: Opener) -> None:
    path = Path("/srv/actions/slides/action.yml")
    async with console(record_with_source(path, when=[])) as ui:
        await ui.sees("defined in slides/action.yml:19")


async def test_pending_task_is_shown_as_not_started(console: Opener) -> None:
    keys = ("right_square_bracket", "p")
    async with console(scene_lines("running"), keys=keys) as ui:
        await ui.sees("Not started on this machine", "/srv/site.yml:23")


async def test_older_record_without_sources_is_explained(console: Opener) -> None:
    old: list[bytes] = []
    for line in scene_lines("running"):
        event = json.loads(line)
        event.pop("sources", None)
        event.pop("params", None)
        old.append(json.dumps(event, separators=(",", ":")).encode())
    async with console(old, keys=("p",)) as ui:
        await ui.sees("not recorded for this run", "params were not recorded")
        await ui.press("escape", "E")
        await ui.sees("source location was not recorded")


async def test_missing_source_file_is_not_opened(console: Opener) -> None:
    lines = record_with_source(Path("/nonexistent/site.yml"), when=[])
    async with console(lines, size=(200, 36), keys=("E",)) as ui:
        await ui.sees("site.yml cannot be opened")
