"""Track the files that a plugin reports only after it has read them.

They are not a part of the task's basis. A basis identifies a result, and must therefore be known
before the task runs, and be the same for a check and an apply, which may read different files.
"""

from __future__ import annotations

import os
import time
from collections.abc import Mapping
from pathlib import Path

from preflight.parsing.nested import texts_in
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.sources.digests import last_saved


class PluginCoverage:
    """The ``ResultCoverage`` of one task on one target."""

    def __init__(self, inputs: TaskInputs) -> None:
        self._inputs = inputs
        self._read_at: dict[Path, float] = {}
        self.stopped_early = False

    def add(self, files_read: Mapping[str, float], *, stopped_early: bool) -> None:
        self.stopped_early |= stopped_early
        for path, read_at in files_read.items():
            self._read_at[Path(os.path.abspath(self._inputs.module.working_dir / path))] = read_at

    def paths(self) -> dict[str, Path]:
        if not self._read_at:
            return {}
        inputs = self._inputs
        sources = set(map(inputs.resolve, texts_in(inputs.source_names())))
        covering = sources.union(self._read_at)
        return {
            inputs.portable_name(path): path
            for path in sorted(self._read_at)
            if path not in sources and covering.isdisjoint(path.parents)
        }

    async def is_outdated(self) -> bool:
        """Return whether one of :meth:`paths` was saved after the plugin had last read in it."""
        for path in self.paths().values():
            read_at = max(at for read, at in self._read_at.items() if read.is_relative_to(path))
            if read_at < await last_saved(path) <= time.time():
                return True
        return False
