"""Pause, continue or halt a rollout, and answer its question about unknown verdicts."""

from __future__ import annotations

from textual.app import App

from preflight.control import RolloutCommand
from preflight_tui.console.engine_requests import send_request
from preflight_tui.console.interface import Console, console
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.views.store import Changes
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line

_HALT_EFFECT = "Running machines finish, and the others stay untouched. The same apply goes on."


class Question(ChoiceDialog):
    """Asks whether to go on although the health of changed targets is unknown."""

    def __init__(self, app: Console) -> None:
        def lines() -> list[Parts]:
            reason = one_line(app.store.waves.status.reason)
            return [
                [(reason, "warning")],
                [],
                [("No more machines start until you answer.", "")],
            ]

        super().__init__(
            "Health unknown",
            lines,
            Answer("rollout.halt", "Halt the rollout", lambda: _send(app, "halt")),
            Answer(
                "rollout.accept", "Accept it as healthy, and continue", lambda: _send(app, "accept")
            ),
            decline="Decide later",
            live=True,
        )

    def show(self, changes: Changes | None) -> None:
        """Update the question, or withdraw it if another console has answered."""
        app = console(self)
        status = app.store.waves.status
        app.seen_question = status.seq
        if status.state != "asking" and self.is_active:
            self.dismiss()
        else:
            super().show(changes)


class HaltQuestion(ChoiceDialog):
    """Asks whether to halt, and pauses the rollout meanwhile."""

    def __init__(self, app: Console) -> None:
        self._run = app
        self._owns_pause = app.store.waves.status.state == "running"
        lines: list[Parts] = [[("Halt the rollout?", "bold")], [], [(_HALT_EFFECT, "muted")]]
        lines += [[], [("No more machines start until you answer.", "")]]
        self._halt = Answer("rollout.halt", "Halt it")
        decline = "Keep going" if self._owns_pause else "Not now"
        super().__init__("Halt", lines, self._halt, decline=decline, live=True)

    def open(self, app: App[int]) -> None:
        if self._owns_pause:
            _send(self._run, "pause")
        app.push_screen(self, self._answered)

    def _answered(self, answer: Answer | None) -> None:
        if answer is self._halt:
            _send(self._run, "halt")
        elif self._owns_pause and self._run.active:
            _send(self._run, "continue")


def ask_if_due(app: Console) -> bool:
    """Show a new question, unless a dialog is taking input. Return whether it was shown."""
    status = app.store.waves.status
    is_new = status.state == "asking" and status.seq > app.seen_question
    if not (is_new and app.active) or app.screen.is_modal:
        return False
    app.seen_question = status.seq
    Question(app).unasked().open(app)
    return True


def pause_or_continue(app: Console) -> None:
    """Pause a running rollout, continue a paused one, or show its open question."""
    if _can_steer(app):
        state = app.store.waves.status.state
        if state == "asking":
            Question(app).open(app)
        else:
            _send(app, "continue" if state == "paused" else "pause")


def ask_halt(app: Console) -> None:
    """Ask whether to halt the rollout."""
    if _can_steer(app):
        HaltQuestion(app).open(app)


def _can_steer(app: Console) -> bool:
    waves = app.store.waves
    if waves.plan is None:
        app.notify("This run has no waves.")
    elif waves.is_halted or not app.active:
        app.notify("The rollout has ended.")
    else:
        return True
    return False


def _send(app: Console, command: RolloutCommand) -> None:
    send_request(app, app.bridge.feed.steer(command))
