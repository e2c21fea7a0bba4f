"""A dialog with several labelled text fields."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import ClassVar, NamedTuple

from textual.app import ComposeResult
from textual.binding import BindingType
from textual.containers import Horizontal, VerticalScroll
from textual.widgets import Button, Input, Label

from preflight_tui.console.interface import console
from preflight_tui.console.keys.table import Key, bindings, by_id
from preflight_tui.console.panes.hints import border_label, key_hint
from preflight_tui.console.screens.dialogs import Dialog, dialog_key
from preflight_tui.views.text.sanitize import one_line


class Field(NamedTuple):
    """A form's field. ``hint`` is shown while it is empty."""

    id: str
    label: str
    hint: str
    is_secret: bool = False


class Form(Dialog["dict[str, str]"]):
    """Stays open until ``problem_of`` finds nothing wrong with the values, which are its result."""

    AUTO_FOCUS = "Input"
    BINDINGS: ClassVar[list[BindingType]] = bindings("form")
    DEFAULT_CSS = """
    Form { align: center middle; background: $background 50%; }
    Form #box { width: 72; max-width: 96%; height: auto; max-height: 100%; padding: 1 2;
        border: heavy $accent; background: $panel; border-title-color: $accent;
        border-title-style: bold; border-subtitle-color: $text-muted; }
    Form Horizontal { height: 1; }
    Form Horizontal Label { width: 12; text-style: bold; }
    Form Input { width: 1fr; }
    Form Input:focus { background: $primary 25%; }
    Form #note { width: 1fr; color: $text-muted; margin-top: 1; }
    Form #problem { width: 1fr; color: $text-error; margin-top: 1; }
    Form Button { margin: 1 0 0 12; }
    """

    def __init__(
        self,
        title: str,
        fields: Sequence[Field],
        values: Mapping[str, str],
        problem_of: Callable[[dict[str, str]], str],
        *,
        submit: str,
        note: str = "",
    ) -> None:
        super().__init__()
        self._heading, self._submit, self._note = title, submit, note
        self._fields, self._values = fields, values
        self._problem_of = problem_of

    def compose(self) -> ComposeResult:
        """Create the fields and the button."""
        with VerticalScroll(id="box", can_focus=False) as box:
            box.border_title = self._heading
            keys = {"enter": "next", "form.submit": self._submit.lower(), "dialog.close": "cancel"}
            hints = [key_hint(console(self), key, text) for key, text in keys.items()]
            box.border_subtitle = border_label(hints, ", ")
            for name, label, hint, is_secret in self._fields:
                value = self._values.get(name, "")
                field = Input(value, hint, password=is_secret, id=name, compact=True)
                field.cursor_blink = False
                yield Horizontal(Label(label, markup=False), field)
            if self._note:
                yield Label(self._note, id="note", markup=False)
            problem = Label(id="problem", markup=False)
            problem.display = False
            yield problem
            yield Button(self._submit, "primary", compact=True)

    def hints(self) -> list[Key]:
        return [
            dialog_key("enter", "next field; in the last one, submit"),
            by_id("form.next"),
            by_id("form.previous"),
            by_id("form.submit")._replace(text=self._submit.lower()),
            *super().hints(),
        ]

    def on_input_submitted(self, message: Input.Submitted) -> None:
        """Move to the next field, or submit the form from the last one."""
        if message.input.id == self._fields[-1].id:
            self.action_submit()
        else:
            self.focus_next()

    def on_button_pressed(self) -> None:
        self.action_submit()

    def action_submit(self) -> None:
        """Close the form with its values, or show what is wrong with them."""
        values = {str(field.id): field.value for field in self.query(Input)}
        if problem := self._problem_of(values):
            label = self.query_one("#problem", Label)
            label.update(one_line(problem))
            label.display = True
        else:
            self.dismiss(values)
