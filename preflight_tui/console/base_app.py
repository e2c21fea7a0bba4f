"""The part of the application that handles themes, input and signals."""

from __future__ import annotations

import asyncio
import os
import threading
import time
from collections.abc import Sequence

from textual import events
from textual.errors import NoWidget
from textual.filter import LineFilter
from textual.notifications import SeverityLevel

from preflight.system.terminal import suspend_job
from preflight_tui.console import gc_scheduler, terminal
from preflight_tui.console.interface import Options, console
from preflight_tui.console.key_queue import KeyQueue
from preflight_tui.console.keys.table import keymap
from preflight_tui.console.keys.user_keys import UserKeys
from preflight_tui.console.line_filters import CombinedFilter
from preflight_tui.console.panes.base import wrap
from preflight_tui.console.panes.hints import press_clicked, toast_markup
from preflight_tui.console.screens.dialogs import Dialog
from preflight_tui.console.textual_adapter import AppAdapter
from preflight_tui.console.theme import (
    DARK_PALETTE,
    LIGHT_PALETTE,
    THEMES,
    adapted,
    save_theme,
    start_theme,
)
from preflight_tui.views.tasks.states import ascii_symbols, in_ascii
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain_lines

_EXIT_TIMEOUT_S = 2.0  # force the exit this long after a termination signal
_TOAST_MARGIN = 8  # the cells of a line that a toast's text leaves free


class BaseApp(AppAdapter):
    """A themed application that takes keys one at a time and exits cleanly on signals."""

    TITLE = "preflight"
    CSS = """
    .-ascii ListPane, .-ascii Matrix, .-ascii OutputPane { border: ascii $frame; }
    .-ascii ListPane:focus, .-ascii Matrix:focus,
    .-ascii OutputPane:focus { border: ascii $primary; }
    .-ascii #box { border: ascii $accent; }
    .-ascii #box ListPane, .-ascii #failed_checks, .-ascii #notes { border: none; }
    ToastRack { dock: top; align: right top; margin: 3 0 0 0; }  /* below the tabs */
    /* The review's first row is at the top, and is often its only one. */
    ReviewScreen ToastRack { dock: bottom; align: right bottom; margin: 0 0 2 0; }
    Toast { margin: 0; padding: 0 1; width: auto; max-width: 100%; }
    CommandPalette SearchIcon { display: none; }
    CommandPalette CommandList { min-width: 12; }
    """

    def __init__(self, options: Options | None, user_keys: UserKeys | None) -> None:
        super().__init__()
        self.options = options or Options()
        self.crash_report = self.options.report
        self._event_loop: asyncio.AbstractEventLoop | None = None
        self._interrupt_pending = False
        self.monotonic = time.monotonic
        self._warned_until = 0.0
        self._has_toast = False
        self._input_at = -1.0
        self.key_queue = KeyQueue(self)
        self._filter_cache: tuple[Sequence[LineFilter], list[LineFilter]] = ((), [])
        colour_system = self.console.color_system if self.options.adapt_colours else None
        for theme in THEMES:
            self.register_theme(adapted(theme, colour_system))
        self.ansi_theme_dark, self.ansi_theme_light = DARK_PALETTE, LIGHT_PALETTE
        theme_name = self.options.theme or start_theme()
        self.theme = theme_name if theme_name in self.available_themes else THEMES[0].name
        self.animation_level = "none"
        self.key_overrides = dict(user_keys.keys if user_keys else {})
        self.set_keymap(keymap(self.key_overrides))
        self._key_problems = user_keys.problems if user_keys else []

    def start_input(self) -> None:
        """Begin handling keys and signals, once the first screen is open."""
        self._event_loop = asyncio.get_running_loop()
        self.run_worker(self.key_queue.run(), name="keys", exit_on_error=True)
        if self._interrupt_pending:
            self.call_later(self.run_action, "interrupt")
        for problem in self._key_problems:
            self.notify(problem, severity="warning", timeout=10)

    def collect_garbage(self) -> None:
        """Run a full collection if one is due and the operator is not typing."""
        gc_scheduler.collect_if_due(self.idle_s())

    def idle_s(self) -> float:
        """Return the seconds since the last key or click."""
        return self.monotonic() - self._input_at

    def input_arrived(self) -> None:
        """React to a key or click before it is handled."""

    def get_line_filters(self) -> Sequence[LineFilter]:
        """Return the combined line filter, reusing it to preserve its cache."""
        filters = super().get_line_filters()
        if filters != self._filter_cache[0]:
            to_ascii = ascii_symbols if self.options.letters else in_ascii
            self._filter_cache = (
                filters,
                [CombinedFilter(filters, to_ascii if self.options.ascii else None)],
            )
        return self._filter_cache[1]

    def interrupt_on_signal(self) -> None:
        """Treat SIGINT as the Ctrl-C key, even if it arrives before the first paint."""
        if self._event_loop is None:
            self._interrupt_pending = True
        else:
            self._event_loop.call_soon_threadsafe(self.call_later, self.run_action, "interrupt")

    def exit_on_signal(self, number: int) -> None:
        """Exit because of a signal. Safe to call from a signal handler.

        A closed or stalled terminal can block the event loop forever. A timer thread then ends the
        process, and the launcher restores the terminal.
        """
        code = 128 + number
        timer = threading.Timer(_EXIT_TIMEOUT_S, os._exit, (code,))
        timer.daemon = True
        timer.start()
        if self._event_loop is not None:
            self._event_loop.call_soon_threadsafe(lambda: self.exit(code, return_code=code))

    def notify(
        self,
        message: str,
        *,
        title: str = "",
        severity: SeverityLevel = "information",
        timeout: float | None = None,
        markup: bool = True,
    ) -> None:
        """Show a toast until the next key or toast. Warnings stay for their full timeout.

        Toasts have no ``title``. ``markup`` is ignored: messages quote targets and plugins.
        """
        lines: list[Parts] = [[(line, "")] for line in plain_lines(message)]
        self.toast(*lines, severity=severity, timeout=timeout)

    def toast(
        self, *lines: Parts, severity: SeverityLevel = "information", timeout: float | None = None
    ) -> None:
        """Notify with sanitized lines, whose hints can be clicked."""
        self._dismiss_toasts()
        if severity != "information":
            self._warned_until = self.monotonic() + (timeout or self.NOTIFICATION_TIMEOUT)
        self._has_toast = True
        # A toast that takes the width of its text does not wrap by itself.
        width = self.size.width - _TOAST_MARGIN
        text = "\n".join(toast_markup(row) for line in lines for row in wrap(line, width))
        super().notify(text, severity=severity, timeout=timeout)

    def dismiss_warnings(self) -> None:
        """Dismiss all toasts, even warnings whose time is not up."""
        self._warned_until = 0.0
        self._dismiss_toasts()

    def _dismiss_toasts(self) -> None:
        """Dismiss the toasts, which the next key could make outdated."""
        if self._has_toast and self.monotonic() >= self._warned_until:
            self._has_toast = False
            self.clear_notifications()
            for screen in self.screen_stack:  # Textual leaves empty holders that take up space
                screen.query("ToastHolder").remove()

    async def on_event(self, event: events.Event) -> None:
        """Queue key events, and note the time of any input."""
        if isinstance(event, events.InputEvent) and not isinstance(event, events.MouseMove):
            self._input_at = self.monotonic()
            self.input_arrived()
        if isinstance(event, events.MouseDown | events.MouseMove) and self._is_on_removed(event):
            return
        if self.key_queue.admit(event):
            if isinstance(event, events.Key):
                self._dismiss_toasts()
            if not self._is_ignored(event):
                await super().on_event(event)

    def _is_ignored(self, event: events.Event) -> bool:
        if not isinstance(event, events.InputEvent) or event.is_forwarded or not self.screen_stack:
            return False
        return isinstance(self.screen, Dialog) and self.screen.ignores(event)

    def on_click(self, event: events.Click) -> None:
        press_clicked(console(self.screen), event)

    def _is_on_removed(self, event: events.MouseEvent) -> bool:
        """Whether the pointer is on a widget that is gone, but stays in the layout for a frame.

        Textual fails when it starts a text selection there.
        """
        if not self.screen_stack:
            return True
        try:
            return not self.get_widget_at(*event.screen_offset)[0].is_attached
        except NoWidget:
            return False

    def action_theme(self, name: str) -> None:
        """Switch the theme, also for later sessions."""
        self.theme = name
        try:
            save_theme(name)
        except OSError as exc:
            self.notify(f"The theme was not saved: {exc}", severity="warning")

    def action_mouse(self) -> None:
        """Toggle mouse reporting. While it is off, the terminal's own selection works."""
        message = (
            "Mouse on" if self.toggle_mouse() else "Mouse off: the terminal selects text itself"
        )
        self.notify(message)

    def action_suspend_process(self) -> None:
        """Suspend the console and its launcher."""
        if self.is_headless:
            return
        self.write_to_terminal(terminal.POP_TITLE.decode())
        with self.suspend():
            suspend_job()
        self.write_to_terminal(terminal.PUSH_TITLE.decode())
