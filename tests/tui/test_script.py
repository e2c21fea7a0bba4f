"""Ad hoc scripts on marked targets."""

from __future__ import annotations

from pathlib import Path

from preflight.events import TargetInfo
from preflight.request import Request, save_request
from preflight_tui.console.interface import Options
from tests.tui.harness import Opener, scene_lines

POSIX = TargetInfo(family="linux", runtime_kind="posix-shell")
WINDOWS = TargetInfo(family="windows", runtime_kind="windows-powershell")


def create_run(project: Path, request: Request) -> Options:
    folder = project / ".preflight" / "runs" / "7f3a"
    folder.mkdir(parents=True)
    save_request(request, folder)
    return Options(run_id="7f3a", record=str(folder / "events.ndjson"))


async def test_script_can_run_as_root(console: Opener, tmp_path: Path) -> None:
    (tmp_path / "site.yml").write_text("tasks: []\n")
    options = create_run(tmp_path, Request(playbook=tmp_path / "site.yml"))
    async with console(scene_lines("running"), options=options) as ui:
        await ui.press("exclamation_mark", "w", "enter", "R")
        await ui.until(lambda: ui.app.next_command)
    assert "become:\n    enabled: true" in Path(ui.app.next_command[1]).read_text()


async def test_scenes_and_bundles_refuse_scripts(console: Opener, tmp_path: Path) -> None:
    async with console(scene_lines("running"), keys=("exclamation_mark",)) as ui:
        await ui.sees("A recorded scenario has no machines")
    (tmp_path / "x.zip").touch()
    options = create_run(tmp_path, Request(playbook=tmp_path / "x.zip", bundle=True))
    async with console(scene_lines("running"), options=options, keys=("exclamation_mark",)) as ui:
        await ui.sees("A bundle can run only its own playbook")
