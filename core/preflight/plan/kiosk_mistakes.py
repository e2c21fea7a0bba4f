"""Find the uses of ``linux-kiosk`` that succeed, but leave a screen blank or unlocked.

Validation asks with the variables alone. A run asks again on each machine, when it has the facts.
Only then does a warning that is set to ``error`` stop anything, so it stops only that machine.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from preflight.plan.action_calls import Call
from preflight.project.playbook.model import KIOSK, KIOSK_CONTENT, Action
from preflight.warnings import NamedWarning, Warn

FOR_ONE_MACHINE = (Warn.KIOSK_CONTENT_EMPTY, Warn.KIOSK_OWNS_SCREEN)

_RIVALS = {  # what goes wrong, and the kiosk's input for that job
    "preflight/linux-browser": ("sets up a browser without the kiosk's locks", "url"),
    "preflight/linux-screen": (
        "and the kiosk overwrite each other's settings in every apply",
        "rotate or hide_pointer",
    ),
    "preflight/linux-autologin": (
        "signs in to an unlocked desktop, which the kiosk is meant to replace",
        "username",
    ),
}


class Mistake(NamedTuple):
    """A mistake in the use of ``action``. ``empty`` names the inputs that lack their content."""

    action: Action
    empty: tuple[str, ...] = ()
    is_certain: bool = True

    def warning(self, machines: str, place: str = "") -> NamedWarning:
        """Return the warning. ``place`` says where the empty value comes from."""
        if self.empty:
            fix = f"set {place} for {machines}" if place else f"give it a value for {machines}"
            warning = Warn.KIOSK_CONTENT_EMPTY.saying(
                f"linux-kiosk gets an empty {' and '.join(self.empty)} on {machines}, "
                f"which leaves the screen blank: {fix}"
            )
        else:
            harm, inputs = _RIVALS[self.action.ref]
            warning = Warn.KIOSK_OWNS_SCREEN.saying(
                f"{self.action.ref.removeprefix('preflight/')} {harm}: on {machines}, "
                f"leave this task out, and set {inputs} of linux-kiosk instead"
            )
        warning = self.action.warning(warning)
        warning.is_advisory = not self.is_certain
        return warning


def kiosk_mistakes(calls: Sequence[Call]) -> Iterator[Mistake]:
    """Yield the mistakes among the calls of one machine."""
    kiosks = [call for call in calls if call.action.ref == KIOSK and is_present(call)]
    for kiosk in kiosks:
        content = {name: kiosk.given[name] for name in KIOSK_CONTENT if name in kiosk.given}
        is_empty = all(each.is_known and each.value in (None, "") for each in content.values())
        if kiosk.tasks and content and is_empty:
            yield Mistake(kiosk.action, tuple(content), is_certain=bool(kiosk.runs))
    if any(kiosk.runs for kiosk in kiosks):  # one that the tags skip still has the screen
        for call in calls:
            if call.action.ref in _RIVALS and call.tasks and call.runs:
                yield Mistake(call.action)


def is_present(kiosk: Call) -> bool:
    """Return whether a kiosk may run, and is known to have ``state: present``."""
    if kiosk.runs is False:
        return False
    state = kiosk.given.get("state")
    return state is None or (state.is_known and state.value == "present")
