"""The expensive tests of ``../test_review.py``."""

from tests.tui.harness import open_console
from tests.tui.test_review import check_lines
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
