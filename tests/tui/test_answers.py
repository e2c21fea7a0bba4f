"""The console groups a command's answers, and runs the next command on a group."""

from __future__ import annotations

from screenshots.fleet_answers import command_scene
from tests.tui.harness import Opener


async def test_an_answer_stays_text_and_says_that_it_is_masked(console: Opener) -> None:
    scene = command_scene("ask", ["a", "b"])
    for target, text in (("a", "\x1b]0;x\x07[bold]1[/]"), ("b", "******")):
        scene.contact(target)
        scene.begin(target, 0, "apply")
        scene.output(target, 0, text)
        scene.end(target, 0, "changed")
        scene.close(target)
    scene.finish()
    async with console(scene.lines) as ui:
        await ui.sees("a  [bold]1[/]", "b  not fully compared  ******")
        await ui.press("down")
        await ui.sees("not fully compared: secrets are masked")
