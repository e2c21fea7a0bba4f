"""The parts of a built-in module's declaration that the runner and bundles use as they are.

The whole declaration is in ``module_support/builtin.py``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import NamedTuple

from preflight.interfaces.module import Args
from preflight.sources.digests import ListFolder


class FolderSource(NamedTuple):
    """How a module reads a source that is a folder."""

    list_names: ListFolder
    accepts_file: Callable[[Args], bool]
    """Whether a task may name a single file in place of the folder."""
    guards_others_files: Callable[[Args], bool]
    """Whether a task warns before it deletes what a colleague has applied from the folder."""
    exclude_param: str = "exclude"
    """The param with the patterns for what is not read in the folder."""


class SourceParams(NamedTuple):
    """The params that name a file on the controller, for reviews, the state and bundles."""

    required: tuple[str, ...] = ()
    templates: tuple[str, ...] = ()
    """Those of the required params whose files are rendered."""
    folder: FolderSource | None = None
    """Set if the required params name folders."""
    optional: tuple[str, ...] = ()
    """These params may name a file on the target instead, so a file counts only if it exists."""
    installers: Callable[[Args], Iterable[str]] = lambda _: ()
    """The files in the optional params that the controller must have. Params may be invalid."""

    @property
    def names(self) -> tuple[str, ...]:
        return self.required + self.optional


class Command(NamedTuple):
    """A module that runs the user's command, and so has an exit code, ``creates`` and so on."""

    scripts: tuple[str, ...]
    """The params that a shell reads as code, for the warning about unquoted secrets."""
    changed_meaning: Callable[[Args], str]
    """Says how a task runs differently than before 0.17.0, if it does. Params may be unrendered."""
    runs_powershell: bool = False
    """Whether PowerShell reads the scripts on every platform."""
    check_sources: tuple[str, ...] = ()
    """The sources that the check runs."""
    guard_path_param: str = "creates"
    """The param with a path whose existence shows that the task is done."""
