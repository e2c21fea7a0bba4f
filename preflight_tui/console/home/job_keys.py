"""Give a job on targets the same key in a dialog about them as in the list and the menu."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from textual import events

from preflight_tui.console.home.session import Session
from preflight_tui.console.keys.table import Key, by_id, keys_of
from preflight_tui.console.panes.hints import key_hint
from preflight_tui.console.screens.dialogs import TextDialog
from preflight_tui.views.text.parts import Parts

Job = Callable[[Session, Sequence[str]], None]

Jobs = Mapping[str, tuple[str, Job]]
"""A short label and a job, by the ID of its key."""


class JobsDialog(TextDialog):
    """Text about some targets. The key of a job closes it, and starts that job on them."""

    def __init__(
        self,
        title: str,
        lines: list[Parts],
        home: Session,
        names: Sequence[str],
        jobs: Jobs,
        *,
        indent: int = 0,
    ) -> None:
        self._home, self._names, self._jobs = home, names, jobs
        hints = [key_hint(home.app, name, text) for name, (text, _) in jobs.items() if text]
        super().__init__(title, lines, indent=indent, hints=hints)

    def hints(self) -> list[Key]:
        return [*map(by_id, self._jobs), *super().hints()]

    def on_key(self, event: events.Key) -> None:
        app = self._home.app
        for name, (_, job) in self._jobs.items():
            keys = keys_of(name, app.key_overrides)
            if self.is_active and (event.key in keys or event.character in keys):
                event.prevent_default().stop()
                self.dismiss()
                app.call_next(job, self._home, self._names)
