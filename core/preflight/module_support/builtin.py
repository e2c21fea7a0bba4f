"""The declaration that each built-in module exports as ``BUILTIN``.

The rest is declared by docstrings, in Markdown: that of the file is the module's reference text,
with a one-line summary and an example, and that of each field of ``params`` describes the param.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Literal, NamedTuple

import msgspec

from preflight.interfaces.declarations import Command, SourceParams
from preflight.interfaces.effects import Effects, undeclared
from preflight.interfaces.module import Args, Module, Requirements
from preflight.module_support.elevation import Elevation
from preflight.module_support.trial import Machine, Trial
from preflight.project.playbook.model import TaskSpec
from preflight.warnings import NamedWarning

Category = Literal["files", "commands", "software", "accounts", "system", "checks"]


class NewPath(NamedTuple):
    """A file or folder that a task may create, with the ``mode`` that the task gives it."""

    path: str
    mode: object = None
    is_folder: bool = False


class PathResult(NamedTuple):
    """The fields of a result that describes a path. As in Ansible, ``alias`` holds them again."""

    alias: str
    flags: tuple[str, ...]  # defined even for a missing path; one of them is ``exists``
    details: tuple[str, ...]


class Reader(NamedTuple):
    """A module that only reads. The ``state`` of its check holds more fields for ``register``."""

    path_result: PathResult | None = None
    """Those fields, if they describe a path, for the warnings about conditions."""
    only_reports: bool = False
    """Whether its params only decide what the operator is told, and never reach a target."""
    expressions: tuple[str, ...] = ()
    """The params written like ``when``. The module gets a map from each expression to its value."""
    conditions: tuple[str, ...] = ()
    """Those of them that are tested like ``when``, and so get the same warnings."""


class Builtin(NamedTuple):
    """Everything that the rest of the program knows about a built-in module."""

    params: type[msgspec.Struct]
    module: Module
    requires: Requirements = Requirements()
    validate: Callable[[Args], object] | None = None
    """Raises ``ModuleError`` for params that match their type but are invalid on every target."""
    effects: Callable[[Args], Effects] = undeclared
    """What a task reads, writes, deletes and sets. Params may be invalid, unrendered or absent."""
    sources: SourceParams = SourceParams()
    elevation: Elevation | None = None
    """The tasks that need administrator rights on Windows."""

    # Its kind. A module that sets none of these brings something on the target into a state.
    command: Command | None = None
    reader: Reader | None = None
    only_waits: bool = False
    """Whether its apply only waits, up to the param ``timeout``, so it can be a health check."""

    # For the manual, the messages and ``doctor``.
    category: Category = "system"
    """Its group in the manual's list of modules."""
    ansible: Mapping[str, str] = {}
    """Maps names of Ansible modules, separated by spaces, to equivalent params in YAML."""
    param_hints: Mapping[str, str] = {}
    """Maps params that it lacks, separated by spaces, or a ``name=value`` that it rejects, to
    advice. That for the value wins, and ``false`` stands for all its spellings. Quoted YAML in it
    is tested."""
    trial: Callable[[Machine], Trial | None] | None = None
    """Returns the trial for ``doctor --modules``. Its docstring names what it creates."""

    # For the warnings before a run.
    lint: Callable[[TaskSpec], Iterable[NamedWarning]] | None = None
    """Yields warnings about a task, whose params are unrendered and may be invalid."""
    lint_with_reads: Callable[[TaskSpec, Sequence[TaskSpec]], Iterable[NamedWarning]] | None = None
    """Like ``lint``, but also gets the tasks whose results the task reads."""
    new_path: Callable[[Args], NewPath | None] = lambda _: None
    """What a task may create, for the warning about readable secrets. Params are unrendered."""
    creates_files: bool = False
    """Whether a local task may create the source file of a later one."""

    # For reviews.
    intent: Callable[[Args], str] | None = None
    """Says what a task does, for a review that cannot show its diff. Params may be unrendered.

    A command module returns just its command line.
    """
    public_content: Callable[[Args], Args] | None = None
    """Picks the unrendered params that such a review may show in place of the diff."""
    commands: tuple[str, ...] = ()
    """The params that hold a command which it runs beside its change, for a review to show."""

    # For runs.
    stages: bool = False
    """Whether its apply may begin with an upload. It then awaits ``ctx.pipeline.after_upload``
    before its change, or else ``ctx.pipeline.before_change``."""
    shares_work: Callable[[Args], bool] | None = None
    """Whether the targets of one process share files on the controller. Params are unrendered."""
    spares_owned_files: bool = False
    """Whether it copies a folder, except for other tasks' files: see ``Effects.owns_file``."""
    manages_service: bool = False
    """Whether its tasks decide which services are watched: see ``plan/watched_services.py``."""
    always_changes: Callable[[Args], bool] | None = None
    """Whether a task is pending again right after its apply. Some params may be unrendered."""
    health_defaults: Mapping[str, object] = {}
    """The params whose default is different in a health check."""

    # For bundles.
    libraries: tuple[str, ...] = ()
    """The dependencies that the engine of a bundle includes only if a task uses this module."""
    in_bundle: Callable[[Path], Module] | None = None
    """Returns the module to use in a bundle, given the path of the journal of restarts."""

    @property
    def is_command(self) -> bool:
        return self.command is not None

    @property
    def read_only(self) -> bool:
        return self.reader is not None

    @property
    def expressions(self) -> tuple[str, ...]:
        return self.reader.expressions if self.reader else ()

    def owns_file(self, args: Args) -> bool:
        return self.effects(args).owns_file
