"""Tell the operator that variables set for one apply do not carry over to the next."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError
from preflight.events.masking import MASK
from preflight.records.run_folders import list_runs
from preflight.request import load_request
from preflight_tui.console.actions.targets import join_names
from preflight_tui.views.status.fleet import masked_leaves
from preflight_tui.views.text.cells import fit_width
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line
from preflight_tui.views.text.wording import first_few

_MAX_OVERRIDE_WIDTH = 40


def describe_overrides(overrides: Sequence[str]) -> str:
    """List ``NAME=VALUE`` texts briefly, without passwords."""
    pairs = (text.split("=", 1) if "=" in text else (text, MASK) for text in overrides)
    texts = [f"{name}={value}" for pair in pairs for name, value in masked_leaves(*pair)]
    return first_few([fit_width(one_line(text), _MAX_OVERRIDE_WIDTH).rstrip() for text in texts], 3)


def variable_notes(
    project: Path, playbook: Path, targets: Collection[str], overrides: Sequence[str]
) -> list[Parts]:
    """Say that ``overrides`` are temporary, and name those of the last apply that they lack."""
    lines: list[Parts] = []
    if any("=" in text for text in overrides):
        lines.append([("Variables are not saved: to keep them, edit the playbook.", "muted")])
    names = {text.partition("=")[0] for text in overrides}
    dropped = {
        target: missing
        for target, earlier in _last_overrides(project, playbook, targets).items()
        if (missing := [text for text in earlier if text.partition("=")[0] not in names])
    }
    if dropped:
        values = describe_overrides(sorted({text for each in dropped.values() for text in each}))
        warning = f"Last applied with {values} on {join_names(sorted(dropped))}."
        lines += [[(warning, "warning")], [("This apply uses the project's values.", "warning")]]
    return lines


def _last_overrides(
    project: Path, playbook: Path, targets: Collection[str]
) -> dict[str, Sequence[str]]:
    """Return the variables of each target's newest recorded apply of a playbook."""
    found: dict[str, Sequence[str]] = {}
    for run in list_runs(project):
        if run.started is None or run.started.mode != "apply" or run.started.health_only:
            continue
        if new := set(targets).intersection(run.started.targets).difference(found):
            with suppress(ConfigError):
                request = load_request(run.folder)
                if ((request.folder or project) / request.playbook).resolve() == playbook.resolve():
                    found |= dict.fromkeys(new, request.overrides)
    return found
