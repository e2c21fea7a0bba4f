"""The error with which a review stops a task, and the ways out that it offers."""

from __future__ import annotations

from collections.abc import Sequence

from preflight.advice import ParamAdvice
from preflight.errors import PreflightError, Reason
from preflight.interfaces.effects import Effects, containers
from preflight.interfaces.resources import path_resource
from preflight.system.listing import first_few

CHECK_AGAIN = "check and review it again"
CHANGED = "changed since the review"
UNSEEN = "would change, which the review did not show"
DELETED = "would be deleted, which the review did not show"
_KEEP = f"{ParamAdvice.KEEP_WRITTEN}{CHECK_AGAIN}"
_MAX_NAMES = 3


class ReviewError(PreflightError):
    """The review does not allow a change. Neither ``retries`` nor ``ignore_errors`` applies."""


def not_as_reviewed(problem: str, way_out: str = CHECK_AGAIN) -> ReviewError:
    return ReviewError(Reason.NOT_AS_REVIEWED, f"{problem}: {way_out}")


def difference(
    names: Sequence[str], problem: str, effects: Effects | None = None, *, or_source: bool = False
) -> ReviewError:
    """Name what differs. Suggest ``keep`` if it is in a folder that the ``effects`` fill.

    ``or_source`` is for a changed diff, which cannot tell which of its two sides has changed.
    """
    subject = first_few(names, _MAX_NAMES) or "the target"
    sources = [each.path for each in effects.reads if each.path] if effects else []
    if sources and or_source:
        subject += f" or the source {sources[0]}"
    changes = effects.changes if effects else []
    folders = {
        each.resource for each in changes if each.path and each.verb in ("replaces", "edits")
    }
    is_inside = any(folders.intersection(containers(path_resource(name))) for name in names)
    return not_as_reviewed(f"{subject} {problem}", _KEEP if is_inside else CHECK_AGAIN)
