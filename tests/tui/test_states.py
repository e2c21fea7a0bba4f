"""Empty states and error states."""

from __future__ import annotations

from tests.tui.harness import Opener


async def test_placeholder_is_shown_before_the_first_event(console: Opener) -> None:
    async with console([]) as ui:
        await ui.sees("waiting for the run", "Waiting for the run.")
