"""The dialog that asks for the password of sudo or of a login.

It opens by itself, so it must tell a password from other keys. It ignores keys that begin sooner
than anybody could have read it. And it stays open while a password is tried, or while somebody is
typing, since the rest of a password would act as keys on the screen below.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable
from typing import ClassVar, NamedTuple

from textual import events
from textual.app import ComposeResult
from textual.binding import BindingType
from textual.containers import Horizontal, VerticalScroll
from textual.content import Content
from textual.widgets import Button, Input, Label

from preflight_tui.console.interface import console
from preflight_tui.console.keys.table import Key, bindings, by_id
from preflight_tui.console.panes.hints import border_label, key_hint, press_clicked
from preflight_tui.console.screens.dialogs import Dialog, dialog_key
from preflight_tui.views.run_screens.sudo_question import STORE_LOGIN, QuestionText

_REACTION_S = 0.3
_PAUSE_S = 0.6  # ends a series of keys
_REFRESH_S = 0.2
_STORE = "Store it as a secret of this project"
_SHARE = "Use it for all machines of this run"


class Choice(NamedTuple):
    """Without a ``password``, the operator has chosen the login password."""

    password: str
    store: bool
    share: bool = False


class _PasswordInput(Input):
    def on_key(self, event: events.Key) -> None:
        if self.query_ancestor(SudoDialog).is_stray_key():
            event.prevent_default().stop()

    def on_paste(self) -> None:
        self.query_ancestor(SudoDialog).ignores_until = -math.inf  # the Enter after it counts


class _Offer(Button):
    """A button that Space presses too, as it ticks a box elsewhere."""

    def key_space(self) -> None:
        self.press()


class SudoDialog(Dialog[None]):
    """Gives one choice for each call of :meth:`ask`, until :meth:`finish`."""

    AUTO_FOCUS = "Input"
    BINDINGS: ClassVar[list[BindingType]] = bindings("form")
    DEFAULT_CSS = """
    SudoDialog { align: center middle; background: $background 50%; }
    SudoDialog #box { width: 72; max-width: 96%; height: auto; max-height: 100%; padding: 1 2;
        border: heavy $accent; background: $panel; border-title-color: $accent;
        border-title-style: bold; border-subtitle-color: $text-muted; }
    SudoDialog Label { width: 1fr; }
    SudoDialog Horizontal { height: 1; margin-top: 1; }
    SudoDialog Horizontal Label { width: 10; text-style: bold; }
    SudoDialog Input { width: 1fr; }
    SudoDialog Input:focus { background: $primary 25%; }
    SudoDialog Button { margin: 1 0 0 10; }
    SudoDialog #refusal { margin-top: 1; color: $text-error; }
    SudoDialog #note { color: $text-muted; margin-top: 1; }
    """

    def __init__(self, question: Callable[[], QuestionText], *, can_store: bool) -> None:
        super().__init__()
        self.is_declined = False
        self.is_gone = False
        self.question = question
        self._is_login = question().is_login
        self._can_store = can_store and not self._is_login
        self._store = self._share = False
        self._choice = asyncio.Future[Choice | None]()
        self._is_finished = False
        self.ignores_until = math.inf
        self._has_ignored = False
        self._last_key_at = -math.inf
        self._field = _PasswordInput(password=True, compact=True)
        self._field.cursor_blink = False

    async def ask(self) -> Choice | None:
        """Wait for a choice. Return ``None`` if the dialog has closed."""
        if self._choice.done() and not self.is_gone:
            self._choice = asyncio.Future[Choice | None]()
            self._field.clear()
            self._field.focus()
            self._update()
        return None if self.is_gone else await self._choice

    def finish(self) -> None:
        """Close as soon as nobody is typing."""
        self._is_finished = True
        self._update()

    def compose(self) -> ComposeResult:
        """Create the field and the offers."""
        with VerticalScroll(id="box", can_focus=False) as box:
            box.border_title = "Login" if self._is_login else "Root privileges"
            keys = {"enter": "confirm", "tab": "next", "dialog.close": "go on without"}
            hints = [key_hint(console(self), key, text) for key, text in keys.items()]
            box.border_subtitle = border_label(hints, ", ")
            yield Label(id="need", markup=False)
            yield Label(id="refusal", markup=False)
            yield Horizontal(Label("Password"), self._field)
            yield _Offer("Use the login password", id="login", compact=True)
            yield _Offer(_STORE, id="store", compact=True)
            yield _Offer(_SHARE, id="share", compact=True)
            yield Label(id="note", markup=False)

    def hints(self) -> list[Key]:
        confirm = dialog_key("enter", "try the password, or press the button")
        return [confirm, by_id("form.next"), by_id("form.previous"), *super().hints()]

    def on_mount(self) -> None:
        def shown() -> None:
            self.ignores_until = min(self.ignores_until, console(self).monotonic() + _REACTION_S)

        self._update()
        self.call_after_refresh(shown)
        self.set_interval(_REFRESH_S, self._update)

    def on_unmount(self) -> None:
        self.is_gone = True
        if not self._choice.done():
            self._choice.set_result(None)

    def is_stray_key(self) -> bool:
        """Note a key, and return whether it was meant for the screen below."""
        now = self._last_key_at = console(self).monotonic()
        if now >= self.ignores_until:
            return False
        self.ignores_until, self._has_ignored = now + _PAUSE_S, True
        return True

    def on_click(self, event: events.Click) -> None:
        """Stay open: a click beside the dialog may only give the terminal the focus."""
        event.prevent_default().stop()
        press_clicked(console(self), event)

    def on_input_submitted(self) -> None:
        self.action_submit()

    def on_button_pressed(self, message: Button.Pressed) -> None:
        if message.button.id == "login":
            self._choose("")
        else:
            self._store ^= message.button.id == "store"
            self._share ^= message.button.id == "share"
            self._field.focus()
            self._update()

    def action_submit(self) -> None:
        if self._field.value:
            self._choose(self._field.value)

    def action_close(self) -> None:
        self.is_declined = True
        self.dismiss()

    def _choose(self, password: str) -> None:
        self._field.clear()
        self._field.focus()
        self._last_key_at = -math.inf
        if not self._choice.done():
            self._choice.set_result(Choice(password, self._store, self._share))
            self._share = False  # the next question may be about another machine
        self._update()

    def _update(self) -> None:
        if self.is_gone or not self.query("#note"):  # empty until mounted
            return
        is_typing = self._field.value or console(self).monotonic() - self._last_key_at < _PAUSE_S
        if self._is_finished and not is_typing and self.is_active:
            self.dismiss()
            return
        question = self.question()
        if question.need and not self._choice.done():
            self._set_text("#need", question.need)
            self.query_one("#login").display = question.offers_login
        self._set_text("#refusal", "" if self._choice.done() else question.refusal)
        self._set_text("#note", self._note())
        store = self.query_one("#store", Button)
        store.label = Content(f"[{'x' if self._store else ' '}] {_STORE}")
        store.display = self._can_store
        share = self.query_one("#share", Button)
        share.label = Content(f"[{'x' if self._share else ' '}] {_SHARE}")
        share.display = self._is_login

    def _note(self) -> str:
        if self._is_finished:
            return "It is no longer needed."
        if self._choice.done():
            return "Trying it…"
        if self._has_ignored and not self._field.value:
            return "The keys that you pressed as this opened were ignored."
        if self._is_login:
            return STORE_LOGIN
        if self._store:
            return "It is encrypted, and stored for the machines that accept it."
        return "It serves all machines that need it, until you quit the console."

    def _set_text(self, selector: str, text: str) -> None:
        label = self.query_one(selector, Label)
        if label.content != text:
            label.update(text)
        label.display = bool(text)
