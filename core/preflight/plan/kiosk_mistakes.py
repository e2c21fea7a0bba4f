"""Find the uses of ``linux-kiosk`` that succeed, but leave a screen blank or unlocked.

Validation asks with the variables alone. A run asks again on each machine, when it has the facts.
Only then does a warning that is set to ``error`` stop anything, so it stops only that machine.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from preflight.parsing.written_hours import is_from_door_sign
from preflight.plan.action_calls import Call
from preflight.project.playbook.model import KIOSK, KIOSK_CONTENT, Action
from preflight.templating.kiosk_inputs import screen_periods
from preflight.warnings import NamedWarning, Warn

FOR_ONE_MACHINE = (Warn.KIOSK_CONTENT_EMPTY, Warn.KIOSK_HOURS_AMBIGUOUS, Warn.KIOSK_OWNS_SCREEN)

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
    """A mistake in the use of ``action``. ``inputs`` are empty, or have ``doubtful_hours``."""

    action: Action
    inputs: tuple[str, ...] = ()
    is_certain: bool = True
    doubtful_hours: str = ""

    def warning(self, machines: str, place: str = "") -> NamedWarning:
        """Return the warning. ``place`` says where the value comes from."""
        if self.doubtful_hours:
            warning = Warn.KIOSK_HOURS_AMBIGUOUS.saying(
                f"on {machines}, {self.doubtful_hours!r} ends in the morning, by the 24-hour "
                f"clock: write {place or 'screen_hours'} like 09:00-17:00 or 9am-5pm"
            )
        elif self.inputs:
            fix = f"set {place} for {machines}" if place else f"give it a value for {machines}"
            warning = Warn.KIOSK_CONTENT_EMPTY.saying(
                f"linux-kiosk gets an empty {' and '.join(self.inputs)} on {machines}, "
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
        if kiosk.tasks and content and is_empty and not any(map(_may_run_own_app, calls)):
            yield Mistake(kiosk.action, tuple(content), is_certain=bool(kiosk.runs))
        if kiosk.tasks and (hours := kiosk.given.get("screen_hours")) and hours.is_known:
            periods, _ = screen_periods(hours.value)
            if doubtful := "; ".join(filter(is_from_door_sign, periods)):
                yield Mistake(kiosk.action, ("screen_hours",), bool(kiosk.runs), doubtful)
    if any(kiosk.runs for kiosk in kiosks):  # one that the tags skip still has the screen
        for call in calls:
            if call.action.ref in _RIVALS and call.tasks and call.runs:
                yield Mistake(call.action)


def _may_run_own_app(call: Call) -> bool:
    if call.action.ref != "preflight/linux-app" or call.runs is False:
        return False
    known = {name: each.value for name, each in call.given.items() if each.is_known}
    has_command = known.get("command", "command" in call.given)
    return bool(has_command) and known.get("state") not in ("stopped", "absent")


def is_present(kiosk: Call) -> bool:
    """Return whether a kiosk may run, and is known to have ``state: present``."""
    if kiosk.runs is False:
        return False
    state = kiosk.given.get("state")
    return state is None or (state.is_known and state.value == "present")
