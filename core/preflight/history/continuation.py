"""Decide how a run that did not succeed goes on, and make the request for it.

A ``retry`` leaves out what is done. After a rollout that is not enough: a fix or a revert must also
reach the targets that have passed. So a rollout goes on by the same apply, which checks all targets
again and begins where the rollout stopped. A new review takes the place of that apply if the
rollout was reviewed, since a fix voids the approval, or if the apply could undo a newer one.
"""

from __future__ import annotations

from pathlib import Path
from typing import Literal, NamedTuple, TypeAlias

from msgspec.structs import replace

from preflight.events import HealthChecked
from preflight.history.past_applies import past_applies
from preflight.records.run_folders import PastRun
from preflight.request import Request, load_request, stored_overrides, withheld_names

Way: TypeAlias = Literal["apply", "review"]


class Continuation(NamedTuple):
    """For a ``review``, the request is its check. ``newer_run`` is an apply that it could undo."""

    way: Way
    request: Request
    newer_run: str = ""


def repetition(run: PastRun) -> Continuation:
    """Return how to run the whole playbook again. Raises :class:`ConfigError` if it cannot."""
    request = load_request(run.folder)
    same = replace(request, run_id="", trace_wire=None, retry=None, review=None)
    newer_run = "" if request.dry_run else _newer_apply(run, request)
    if newer_run or request.review is not None or request.dry_run:
        return Continuation("review", replace(same, dry_run=True), newer_run)
    return Continuation("apply", same)


def _newer_apply(run: PastRun, request: Request) -> str:
    """Return the id of an apply that has overtaken the run, or "".

    A later apply from this checkout counts only if it set other variables. Without that difference,
    both use today's playbook.
    """
    targets = set(run.started.targets if run.started else ())
    runs = run.folder.resolve().parent
    for past in past_applies(runs.parent.parent, Path(request.folder or "", request.playbook)):
        run_id = past.started.run_id
        if run_id == run.run_id:
            others = (each.changed_by for each in past.events if isinstance(each, HealthChecked))
            return next(filter(None, others), "")
        has_other_variables = [*stored_overrides(runs / run_id)] != [*request.overrides]
        has_other_variables |= bool(withheld_names(request))  # their values may have differed
        if has_other_variables and not targets.isdisjoint(past.started.targets):
            return run_id
    return ""
