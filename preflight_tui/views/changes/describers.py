"""The built-in actions that describe their own changes. All others are shown by their steps."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from preflight_tui.views.changes.description import Description
from preflight_tui.views.changes.differences import ActionSteps
from preflight_tui.views.changes.kiosk import USES


def _describe_kiosk(action: ActionSteps) -> Description:
    from preflight_tui.views.changes.kiosk.steps import describe  # most runs have no kiosk

    return describe(action)


DESCRIBERS: Mapping[str, Callable[[ActionSteps], Description]] = {USES: _describe_kiosk}
