"""Keep a task from using a folder of which its bundle holds only a part."""

from __future__ import annotations

import os
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from msgspec.structs import replace

from preflight.bundles.dependencies import Dependencies, Selection
from preflight.bundles.unpacking import UnpackedBundle
from preflight.errors import PreflightError, Reason
from preflight.interfaces.declarations import SourceParams
from preflight.plan.planner import TargetPlan


class BundledFolders(NamedTuple):
    """The source folders in a bundle that is unpacked in ``root``, with their exclude patterns.

    Other variables can name a folder of which the bundle has only a part. A module would take that
    part for the whole, and could delete the rest on the target.
    """

    root: Path
    selections: frozenset[Selection]

    @classmethod
    def of(
        cls, bundle: UnpackedBundle, plan: TargetPlan, sources: Mapping[str, SourceParams]
    ) -> BundledFolders:
        """Repeat the selection that ``stage`` made. ``plan`` must have no variable overrides."""

        def list_nothing(_folder: Path, _exclude: Sequence[str], _args: object) -> dict[str, str]:
            return {}

        tasks = [replace(task, ignore_errors=True) for task in plan.tasks]  # only warn
        unlisted = {
            name: params._replace(
                folder=params.folder and params.folder._replace(list_names=list_nothing)
            )
            for name, params in sources.items()
        }
        machine, playbook = bundle.manifest.target, bundle.playbook.path
        plan = replace(plan, tasks=tasks, health=[])
        found = Dependencies(
            plan, machine, playbook, unlisted, (), bundle.start, bundle.plugin_folder
        )
        return cls(bundle.content, frozenset(found.selections))

    def verify(self, name: str, folder: Path, exclude: Collection[str]) -> None:
        """Raise unless the bundle has every file of ``folder`` that ``exclude`` leaves."""
        folder = Path(os.path.abspath(folder))
        if not folder.is_relative_to(self.root):
            return
        for staged, left_out in self.selections:
            if folder == staged and left_out.issubset(exclude):
                return
            if folder.is_relative_to(staged) and not left_out:
                return
        message = (
            f"the bundle may hold only a part of {name}, because it was staged for another source "
            "or exclude: stage it again with the same variables"
        )
        raise PreflightError(Reason.INVALID_PARAMS, message)
