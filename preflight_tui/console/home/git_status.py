"""Keep the checkout's branch, edits and missing commits in the title of the home screen."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from preflight.events.types import timestamp
from preflight.project.git_state import Position, read_position
from preflight.system.git import work_tree_of
from preflight_tui.console.home.model import Overview
from preflight_tui.views.status.fleet import ago
from preflight_tui.views.text.cells import abbreviate
from preflight_tui.views.text.commits import short_commit
from preflight_tui.views.text.parts import Item
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import pluralize

_REST_S = 15
# Git may not refresh its index, so it hashes a video that was only touched at every reading.
_REST_PER_SECOND_OF_READING = 50
_MAX_BRANCH_WIDTH = 18


class GitStatus:
    """``position`` is ``None`` outside Git, and until Git has answered."""

    def __init__(self, on_change: Callable[[], None]) -> None:
        self.position: Position | None = None
        self._on_change = on_change
        self._read_for: object = None
        self._due_at = 0.0

    async def update(self, overview: Overview) -> None:
        """Ask Git after a rest, or at once if the repository or a playbook has changed."""
        folder, started = overview.project.folder, time.monotonic()
        version = folder, overview.source_version(), _repository_version(folder)
        if version == self._read_for and started < self._due_at:
            return
        position = await asyncio.to_thread(read_position, folder, overview.playbooks)
        rest_s = max(_REST_S, _REST_PER_SECOND_OF_READING * (time.monotonic() - started))
        self._read_for, self._due_at = version, started + rest_s
        if position != self.position:
            self.position = position
            self._on_change()

    def title_items(self, now: float) -> list[Item]:
        position = self.position
        if position is None:
            return []
        if position.refusal:
            cause = Item([(plain(position.refusal), "muted")], 7)
            return [Item([("Git does not answer", "warning")], 3), cause]
        place = position.branch or short_commit(position.commit, has_edits=False)
        name = abbreviate([plain(place)], _MAX_BRANCH_WIDTH)[0]
        items = [Item([("on " if position.branch else "at ", "muted"), (name, "")], 3)]
        if position.edits != 0:
            edits = pluralize(position.edits, "edit") if position.edits else "edits unknown"
            items.append(Item([(edits, "would")], 2))
        if position.behind:
            items.append(Item([(f"{position.behind} behind", "warning")], 2))
        if position.fetched_at:
            items.append(
                Item([(f"fetched {ago(timestamp(position.fetched_at), now)}", "muted")], 6)
            )
        return items


def _repository_version(project: Path) -> list[int]:
    """Return a value that changes with most commands of Git, such as a commit or a fetch."""
    times: list[int] = []
    if top := work_tree_of(project):
        for name in (".git", ".git/FETCH_HEAD"):
            with suppress(OSError):
                times.append((top / name).stat().st_mtime_ns)
    return times
