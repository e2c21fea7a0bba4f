"""Modal dialogs: confirmations, cancellation progress, text prompts and text viewers."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import ClassVar, NamedTuple, Self, TypeVar

from textual import events
from textual.app import App, ComposeResult
from textual.await_complete import AwaitComplete
from textual.binding import BindingType
from textual.containers import Horizontal, Vertical
from textual.errors import NoWidget
from textual.screen import ModalScreen
from textual.widgets import Input, Label

from preflight_tui.console.interface import Console, console
from preflight_tui.console.keys.table import PRIORITY, Key, bindings, by_id, keys_of, names
from preflight_tui.console.panes.hints import border_label, key_hint
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.textual_adapter import ScreenAdapter
from preflight_tui.views.run_screens import cancel_text
from preflight_tui.views.store import Changes
from preflight_tui.views.text.parts import Part, Parts

_Result = TypeVar("_Result")
_KEY_WIDTH = 3  # the least width of the column that names the keys of the answers
PAUSE_S = 0.7
"""Input that comes sooner after a dialog has opened by itself was meant for the screen behind."""


def dialog_key(keys: str, text: str) -> Key:
    """Describe a key for the help, such as Enter in a text field."""
    return Key("", keys, "", text, "dialog")


class Modal(ModalScreen[_Result], ScreenAdapter[_Result]):
    """A screen above another, which closes once however often it is answered."""

    def dismiss(self, result: _Result | None = None) -> AwaitComplete:
        """Close this screen if it is on top. Textual would close whichever screen is."""
        return super().dismiss(result) if self.is_active else AwaitComplete.nothing()


class Dialog(Modal[_Result]):
    """The base of dialogs. The help key works in it, and a click beside it acts like Escape."""

    BINDINGS: ClassVar[list[BindingType]] = bindings("dialog")
    HELP_NOTE: ClassVar[str] = ""
    """A sentence below the keys in the help."""
    _is_unasked = False
    stray_until = -math.inf
    """Until when input was not meant for this dialog."""

    def unasked(self) -> Self:
        """Mark the dialog as one that background work opens, and not a key."""
        self._is_unasked, self.stray_until = True, math.inf
        return self

    def on_screen_resume(self) -> None:
        """Begin the pause once the dialog can be seen, also after another one has covered it."""

        def shown() -> None:
            self.stray_until = console(self).monotonic() + PAUSE_S

        if self._is_unasked:
            self.stray_until = math.inf
            self.call_after_refresh(shown)

    def ignores(self, event: events.Event) -> bool:
        """Return whether to drop input, which must then pause before this dialog takes any."""
        if not self._is_stray(event):
            return False
        app = console(self)
        self.stray_until = max(self.stray_until, app.monotonic() + PAUSE_S)
        app.notify("This question has just opened. Wait a moment, and then answer it.")
        return True

    def _is_stray(self, event: events.Event) -> bool:
        app = console(self)
        if app.monotonic() >= self.stray_until:
            return False
        if isinstance(event, events.Key):
            closing = keys_of("dialog.close", app.key_overrides)
            return event.key not in (*closing, *(binding.key for binding in PRIORITY))
        return isinstance(event, events.MouseDown | events.MouseUp)

    def hints(self) -> list[Key]:
        """Return the keys that the help lists."""
        return [by_id("dialog.close")]

    def show(self, changes: Changes | None) -> None:
        """Follow the open run, if the dialog is about it."""

    def action_close(self) -> None:
        """Close the dialog without a result."""
        self.dismiss()

    def on_mount(self) -> None:
        """Use ASCII borders if the terminal needs them."""
        self.set_class(console(self).options.ascii, "-ascii")

    def on_click(self, event: events.Click) -> None:
        """Close the dialog if the click was outside it."""
        with suppress(NoWidget):  # the terminal has shrunk since
            if self.is_active and self.get_widget_at(*event.screen_offset)[0] is self:
                self.action_close()


class Answer(NamedTuple):
    """A dialog choice, with its ID in the key table. With ``on_interrupt``, Ctrl-C selects it."""

    key: str
    label: str
    action: Callable[[], None] = lambda: None
    on_interrupt: bool = False
    needs_own_key: bool = False  # it does more than was asked for, so yes does not select it
    is_listed: bool = True  # if not, only its key selects it


class _Buttons(ListPane):
    def on_click(self, event: events.Click) -> None:
        """Ignore the rest of a double click that opened this dialog."""
        if event.chain > 1:
            event.prevent_default()


class ChoiceDialog(Dialog[Answer]):
    """A multiple-choice question. ``lines`` is its text, or a function that keeps it current.

    The first answer is ``decline``, which does nothing. Escape selects it, and so does the end of
    the run if the dialog is ``live``. Besides its own key, ``y`` selects the next answer, on
    which the cursor starts if it is ``recommended``.
    """

    DEFAULT_CSS = """
    ChoiceDialog { align: center middle; background: $background 50%; }
    ChoiceDialog #box { width: 64; max-width: 96%; height: auto; max-height: 96%;
        border: heavy $accent;
        background: $panel; padding: 0 1; border-title-color: $accent; border-title-style: bold; }
    ChoiceDialog ListPane,
    ChoiceDialog ListPane:focus { border: none; background: $panel; height: auto; }
    ChoiceDialog #answers { margin-top: 1; }
    """

    def __init__(
        self,
        title: str,
        lines: list[Parts] | Callable[[], list[Parts]],
        *answers: Answer,
        decline: str = "Not now",
        live: bool = False,
        recommended: bool = False,
    ) -> None:
        super().__init__()
        self.heading = title
        self.live = live
        self._default = 1 if recommended else 0
        self._lines = lines
        self._answers = [Answer("dialog.close", decline), *answers]
        self._answers.sort(key=lambda answer: not answer.is_listed)  # a line's number is its index

    def _answer_keys(self) -> list[list[str]]:
        """Return the keys of each answer. The first real answer also gets the key for yes."""
        overrides = console(self).key_overrides
        keys = [keys_of(answer.key, overrides) for answer in self._answers]
        taken = {key for of_answer in keys for key in of_answer}
        if len(keys) > 1 and not self._answers[1].needs_own_key:
            yes = [key for key in keys_of("dialog.yes", overrides) if key not in taken]
            keys[1] = [*keys[1][:1], *yes, *keys[1][1:]]
        return keys

    def hints(self) -> list[Key]:
        """Return each answer with its first key, and with the key for yes."""
        yes = keys_of("dialog.yes", console(self).key_overrides)
        hints: list[Key] = []
        for keys, answer in zip(self._answer_keys(), self._answers, strict=True):
            shown = [*keys[:1], *(key for key in keys[1:] if key in yes)]
            hints.append(dialog_key(",".join(shown), answer.label))
        return hints

    def open(self, app: App[int]) -> None:
        """Show the dialog, and run the selected answer's action after it has closed."""
        app.push_screen(self, lambda answer: answer.action() if answer else None)

    def compose(self) -> ComposeResult:
        """Create the box."""
        with Vertical(id="box") as box:
            box.border_title = self.heading
            yield ListPane(id="question", focusable=False)
            yield _Buttons(selectable=True, wrap=False, opens_on_click=True, id="answers")

    def on_mount(self) -> None:
        """Show the question and select the default answer."""
        self._show_question()
        hints = self.hints()[: sum(answer.is_listed for answer in self._answers)]
        keys = [" or ".join(names(hint.keys)) for hint in hints]
        width = max(_KEY_WIDTH, *map(len, keys))
        lines: list[Parts] = [
            [
                (f"{key:<{width}}  ", "key"),
                (hint.text, "bold" if hint is hints[self._default] else ""),
            ]
            for key, hint in zip(keys, hints, strict=True)
        ]
        answers = self.query_one("#answers", ListPane)
        answers.show(lines, self._default)
        answers.focus()

    def on_screen_resume(self) -> None:
        """Catch up with what happened while the help covered the dialog."""
        self.show(None)

    def show(self, changes: Changes | None) -> None:
        """Update the question, or withdraw it if it is about a run that has ended."""
        if self.live and console(self).over and self.is_active:
            self.dismiss()
            console(self).notify("The run has already ended.")
        else:
            self._show_question()

    def _show_question(self) -> None:
        lines = self._lines() if callable(self._lines) else self._lines
        for question in self.query("#question").results(ListPane):  # empty until mounted
            if lines != question.lines:
                question.show(lines)
                question.refresh(layout=True)

    def on_key(self, event: events.Key) -> None:
        """Dismiss the dialog if the key belongs to an answer."""
        for keys, answer in zip(self._answer_keys(), self._answers, strict=True):
            if event.key in keys or event.character in keys:
                event.stop()
                self.dismiss(answer)
                return

    def on_list_pane_opened(self, message: ListPane.Opened) -> None:
        """Dismiss the dialog with the selected answer."""
        message.stop()
        self.dismiss(self._answers[message.line])

    def interrupt(self) -> bool:
        """Select the answer that Ctrl-C confirms, and return whether there is one."""
        answer = next((answer for answer in self._answers if answer.on_interrupt), None)
        if answer is not None:
            self.dismiss(answer)
        return answer is not None


class CancelProgress(Dialog[None]):
    """Shows the progress of each cancellation and offers to kill the remaining tasks."""

    BINDINGS: ClassVar[list[BindingType]] = [
        *bindings("app", only="run.cancel_all"),
        *bindings("cancelling"),
    ]

    DEFAULT_CSS = """
    CancelProgress { align: center middle; background: $background 50%; }
    CancelProgress ListPane { width: 1fr; border: none; }
    CancelProgress ListPane:focus { border: none; }
    CancelProgress #box { width: 96%; max-width: 120; height: auto; border: heavy $accent;
        background: $background; border-title-color: $accent; border-title-style: bold;
        border-subtitle-color: $foreground; padding: 0 1; }
    CancelProgress #head { height: 2; }
    """

    def compose(self) -> ComposeResult:
        """Create the box."""
        with Vertical(id="box") as box:
            box.border_title = "Cancelling"
            yield ListPane(id="head", focusable=False)
            yield ListPane(wrap=False, id="rows")

    def hints(self) -> list[Key]:
        return [by_id("run.kill"), by_id("run.cancel_all"), *super().hints()]

    def on_mount(self) -> None:
        """Show the current progress."""
        self.query_one("#rows", ListPane).focus()
        self.call_after_refresh(self.show, None)

    async def action_for_run(self, action: str) -> None:
        """Pass on the key that cancels the whole run."""
        await console(self).run_action(action)

    def on_key(self, event: events.Key) -> None:
        """Give way to the keys of the screen below, once there is nothing left to watch."""
        if self._is_in_progress or not self.is_active or event.key in self.active_bindings:
            return
        app = console(self)
        if below := app.screen_stack[-2].active_bindings.get(event.key):
            event.prevent_default().stop()
            self.dismiss()
            app.call_later(app.run_action, below.binding.action, below.node)

    @property
    def _is_in_progress(self) -> bool:
        app = console(self)
        return bool(app.store.cancels.stopping or app.store.cancels.open_requests or app.pending)

    def on_resize(self) -> None:
        """Fit the dialog to the new size, even if no more events arrive."""
        self.call_after_refresh(self.show, None)

    def show(self, changes: Changes | None) -> None:
        """Update the dialog from the store."""
        if not self.query("#rows"):  # the children are not mounted yet
            return
        app = console(self)
        store = app.store
        if app.over and not (store.cancels.requests or app.pending) and self.is_active:
            self.dismiss()  # the run ended before the request arrived
            return
        in_progress = self._is_in_progress
        box, rows = self.query_one("#box"), self.query_one("#rows", ListPane)
        box.border_title = "Cancelling" if in_progress else "Cancelled"
        kill = [rows.hint("run.kill", "kill now")] if in_progress else []
        close = rows.hint("dialog.close", "hide" if in_progress else "close")
        box.border_subtitle = border_label([*kill, close], rows.displayable(" · "))
        notice: Parts = [("  ", ""), *app.notice] if app.notice else []
        self.query_one("#head", ListPane).show([[*cancel_text.heading(store), *notice]])
        notes = cancel_text.notes(store)
        lines = cancel_text.lines(store, rows.size.width)
        rows.show([*notes, [], *lines] if notes else lines)
        available = max(3, self.size.height * 4 // 5 - 4)
        rows.styles.height = max(3, min(len(rows.lines), available))


class _LineInput(Input):
    def on_paste(self, event: events.Paste) -> None:
        """Leave several lines to the prompt, since ``Input`` would keep only the first."""
        if len(event.text.rstrip().splitlines()) > 1:
            event.prevent_default().stop()
            start, end = sorted(self.selection)
            text = self.value[:start] + event.text + self.value[end:]
            self.query_ancestor(Prompt).paste_lines(text)


class Prompt(Dialog[str]):
    """A one-line text prompt at the bottom of the screen. ``on_change`` receives each edit."""

    DEFAULT_CSS = """
    Prompt { align: left bottom; background: $background 0%; }
    Prompt Horizontal { height: 1; background: $panel; }
    Prompt Label { padding: 0 0 0 1; color: $primary; text-style: bold; }
    Prompt Input { border: none; height: 1; width: 1fr; background: $panel; padding: 0 1; }
    Prompt Input:focus { border: none; }
    """

    def __init__(
        self,
        label: str,
        hint: str = "",
        text: str = "",
        on_change: Callable[[str], None] = lambda _text: None,
        *,
        password: bool = False,
    ) -> None:
        super().__init__()
        self._password = password
        self._label = label
        self._report_change = on_change
        self._hint = hint
        self._text = text

    def compose(self) -> ComposeResult:
        """Create the label and the input field."""
        field = _LineInput(self._text, placeholder=self._hint, password=self._password)
        field.cursor_blink = False
        with Horizontal():
            yield Label(f"{self._label}:", markup=False)
            yield field

    def hints(self) -> list[Key]:
        return [dialog_key("enter", "accept the text"), *super().hints()]

    def paste_lines(self, text: str) -> None:
        """Handle a paste that would give the field several lines."""
        self.notify("Nothing was pasted: this field takes one line.", severity="warning")

    def on_input_changed(self, message: Input.Changed) -> None:
        """Report the current text."""
        self._report_change(message.value)

    def on_input_submitted(self, message: Input.Submitted) -> None:
        """Dismiss the prompt with the entered text."""
        self.dismiss(message.value)

    def action_close(self) -> None:
        """Dismiss the prompt with its initial text."""
        self.dismiss(self._text)


class TextDialog(Dialog[None]):
    """A scrollable read-only dialog, such as the help or a diff."""

    BINDINGS: ClassVar[list[BindingType]] = bindings("text")

    DEFAULT_CSS = """
    TextDialog { align: center middle; background: $background 50%; }
    TextDialog ListPane { width: 90; max-width: 96%; height: auto; max-height: 90%;
        border: heavy $primary; padding: 0 1; }
    TextDialog ListPane:focus { border: heavy $primary; }
    """

    def __init__(
        self, title: str, lines: list[Parts], *, indent: int = 0, hints: Sequence[Part] = ()
    ) -> None:
        super().__init__()
        self._heading = title
        self._hints = hints
        self._lines = lines
        self._indent = indent

    def compose(self) -> ComposeResult:
        """Create the list."""
        yield ListPane(indent=self._indent, id="lines")

    def on_mount(self) -> None:
        """Show the lines."""
        pane = self.query_one(ListPane)
        pane.frame(self._heading, hints=[*self._hints, pane.hint("dialog.close", "close")])
        pane.focus()
        pane.show(list(self._lines))


class Report(TextDialog):
    """The result of background work. It gives way to a key that was meant for the screen behind."""

    def ignores(self, event: events.Event) -> bool:
        if isinstance(event, events.Key) and self._is_stray(event):
            self.dismiss()
            app = console(self)
            app.call_later(app.toast, [(self._heading, "")], where_reports_are(app))
        return False


def where_reports_are(app: Console) -> Parts:
    return [("To read it, press ", ""), key_hint(app, "palette", 'and type "report".')]


def open_unasked(app: Console, opener: Callable[[], object]) -> None:
    """Call ``opener`` after background work, and mark the dialog that it opens, if any."""
    before = app.screen
    opener()
    if app.screen is not before and isinstance(app.screen, Dialog):
        app.screen.unasked()


class ParamsDialog(TextDialog):
    """Shows a task's params, with a key that opens its source in an editor."""

    BINDINGS: ClassVar[list[BindingType]] = bindings("params")

    def hints(self) -> list[Key]:
        return [by_id("task.edit_here"), *super().hints()]
