"""The viewer for a log or journal that is followed on a target, or for a fetched file."""

from __future__ import annotations

import asyncio
import time
from pathlib import Path, PureWindowsPath
from typing import ClassVar

from textual.app import ComposeResult
from textual.binding import BindingType

from preflight.events.masking import Secrets
from preflight.fetch.log_text import LogUpdate, read_fetched
from preflight.secrets.readable import project_secrets
from preflight_tui.console.external import copy
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.validation import Service
from preflight_tui.console.keys.table import Key, bindings, by_id
from preflight_tui.console.panes.bars import Bar, KeyBar
from preflight_tui.console.panes.base import fit
from preflight_tui.console.panes.output_pane import OutputPane
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog, Dialog, Prompt
from preflight_tui.console.screens.history_prompt import SearchPrompt
from preflight_tui.views.logs.search import FILE_FILTER_HINT
from preflight_tui.views.logs.text_log import TextLog
from preflight_tui.views.text.parts import Item, Part, clickable
from preflight_tui.views.text.sanitize import one_line, plain

_MAX_BYTES = 32 * 1024 * 1024
_SCAN_EVERY_S, _SCAN_FOR_S = 0.05, 0.025
_HINTS = {
    "viewer.back": "back",
    "viewer.find": "find",
    "find.next": "next",
    "viewer.filter": "filter",
    "viewer.follow": "follow",
    "viewer.wrap": "wrap",
    "viewer.reload": "reload",
    "viewer.copy": "copy",
}


class _LogPane(OutputPane):
    BACK_KEY = "viewer.back"

    @property
    def time(self) -> str:
        """A log has its own timestamps."""
        return "off"


class LogViewer(Dialog[None]):
    """Shows a file of this machine."""

    BINDINGS: ClassVar[list[BindingType]] = bindings("viewer")
    AUTO_FOCUS = "OutputPane"
    EMPTY: ClassVar[str] = "The file has no lines yet."
    DROPPED: ClassVar[str] = "earlier lines were dropped: fetch the file to read it all"
    DEFAULT_CSS = """
    LogViewer { background: $background; }
    LogViewer OutputPane { height: 1fr; padding: 0 0 0 1; }
    """

    def __init__(self, home: Session, target: str, path: str) -> None:
        super().__init__()
        self._home, self._target, self._path = home, target, path
        self._text = TextLog()
        self._pane = _LogPane()
        self._title_bar = Bar(id="title")
        self._key_bar = KeyBar()
        self._state: Part = ("", "")
        self._secrets: Secrets | None = None

    def compose(self) -> ComposeResult:
        yield from (self._title_bar, self._pane, self._key_bar)

    def hints(self) -> list[Key]:
        labels = dict(_HINTS)
        if self._pane.viewport.follow:
            labels["viewer.follow"] = "" if self._pane.has_ended else "pause"
        ranked = enumerate(labels.items())
        keys = [by_id(name)._replace(hint=hint, rank=rank) for rank, (name, hint) in ranked if hint]
        return [*keys, by_id("help")]

    def on_mount(self) -> None:
        self.set_interval(_SCAN_EVERY_S, self._scan)
        self.action_reload()

    def on_resize(self) -> None:
        self._show_state(self._state)

    def on_output_pane_mode_changed(self) -> None:
        self._key_bar.show_keys(self.hints())

    async def read(self) -> None:
        """Fill the viewer. Closing it cancels this."""
        try:
            update = await asyncio.to_thread(read_fetched, Path(self._path))
        except OSError as exc:
            self._fail(exc.strerror or str(exc))
        else:
            self._pane.has_ended = True
            self._add(await asyncio.to_thread(self._masked, update), ("fetched copy", "muted"))

    def _masked(self, update: LogUpdate) -> LogUpdate:
        if self._secrets is None:  # not earlier: the login may have asked for the key's passphrase
            self._secrets = project_secrets(self._home.overview.project, self._home.jobs.answers)
        return update._replace(lines=list(self._secrets.mask_lines(update.lines)))

    def _add(self, update: LogUpdate, state: Part) -> None:
        if self._text.size > _MAX_BYTES:
            self._text = TextLog()
            self._text.add_note(self.DROPPED)
        if update.note:
            self._text.add_note(update.note)
        self._text.add(update.lines)
        self._pane.empty = self.EMPTY
        name = PureWindowsPath(update.path).name  # takes either kind of slash
        title = self._path if self._path.endswith(name) else f"{name}, the newest of {self._path}"
        self._pane.open(self._text, plain(title))
        self._show_state(state)

    def _fail(self, error: str) -> None:
        self._text.add_note(one_line(error))
        self._pane.has_ended = True
        state = f"not reading: {self._pane.key('viewer.reload')} tries again"
        self._show_state(clickable(state, "error", "viewer.reload"))

    def _show_state(self, state: Part) -> None:
        self._state = state
        title = [Item([(" Log ", "brand")]), Item([(plain(self._target), "bold")], elastic=True)]
        self._title_bar.show(0, fit(title, [Item([state])], self._home.app.size.width, "  "))
        self._pane.update_lines(force=True)
        self._key_bar.show_keys(self.hints())

    def _scan(self) -> None:
        deadline = time.monotonic() + _SCAN_FOR_S
        self._pane.advance(lambda: time.monotonic() < deadline)

    def action_reload(self) -> None:
        """Read the file anew."""
        self._secrets, self._pane.has_ended = None, False
        self._text, self._pane.empty = TextLog(), ""
        self._pane.open(self._text, plain(self._path))
        self._show_state(("reading…", "checking"))
        self.run_worker(self.read, exclusive=True)

    def action_back(self) -> None:
        """End the selection and the search, then remove the filter, then close."""
        if self._pane.find is not None or self._pane.selected is not None:
            self._pane.end_selection()
        elif self._pane.filter is not None:
            self._pane.set_filter("")
        else:
            self.dismiss()

    def action_find(self) -> None:
        view, earlier_search = self._pane.save(), self._pane.find

        def search(text: str | None) -> None:
            if view.state.reader is self._text:  # else the earlier lines were dropped meanwhile
                self._pane.restore(view)
            if text is not None:
                self._pane.search(text)
                self._scan()

        query = earlier_search.needle if earlier_search else ""
        prompt = SearchPrompt("find", "text or a pattern; up recalls", query, search)
        self._home.app.push_screen(prompt, search)

    def action_filter(self) -> None:
        query = "" if self._pane.filter is None else self._pane.filter.text
        prompt = Prompt("show only lines with", FILE_FILTER_HINT, query)
        self._home.app.push_screen(prompt, lambda text: self._pane.set_filter(text or ""))

    def action_follow(self) -> None:
        self._pane.toggle_follow()

    def action_wrap(self) -> None:
        self._pane.toggle_wrap()

    def action_copy(self) -> None:
        text = self.get_selected_text() or self._pane.text
        copy(self._home.app, text, self._home.folder / ".preflight")


class LiveLogViewer(LogViewer):
    """Follows a file on the target for as long as it is open."""

    def __init__(self, home: Session, target: str, path: str, *, as_root: bool = False) -> None:
        super().__init__(home, target, path)
        self._as_root = as_root

    def _add_live(self, update: LogUpdate) -> None:
        lost = ("connection lost, reconnecting…", "warning")
        self._add(self._masked(update), ("live", "ok") if update.is_connected else lost)

    async def read(self) -> None:
        home = self._home
        error = await home.follow_log(
            self._target, self._path, self._add_live, as_root=self._as_root
        )
        self._fail(error)
        if "Permission denied" in error and not self._as_root:
            question = f"The login account may not read {plain(self._path)}."
            again = Answer("dialog.yes", "Read it as root", self._read_as_root)
            ChoiceDialog("Permission denied", [[(question, "")]], again).unasked().open(home.app)

    def _read_as_root(self) -> None:
        self._as_root = True
        self.action_reload()


class JournalViewer(LiveLogViewer):
    """Follows the journal of a service for as long as it is open."""

    EMPTY = "The journal has no lines of this service yet."
    DROPPED = "earlier lines were dropped: journalctl shows them all"

    def __init__(self, home: Session, target: str, service: Service) -> None:
        super().__init__(home, target, service.unit)
        self._service = service

    async def read(self) -> None:
        self._fail(await self._home.follow_journal(self._target, self._service, self._add_live))
