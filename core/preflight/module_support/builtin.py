"""The declaration that each built-in module exports as ``BUILTIN``.

The rest is declared by docstrings, in Markdown: that of the file is the module's reference text,
with a one-line summary and an example, and that of each field of ``params`` describes the param.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Literal, NamedTuple

import msgspec

from preflight.interfaces.effects import Effects, undeclared
from preflight.interfaces.module import Args, Module, Requirements
from preflight.module_support.elevation import Elevation
from preflight.module_support.trial import Machine, Trial
from preflight.project.playbook.model import TaskSpec
from preflight.sources.digests import ListFolder
from preflight.warnings import NamedWarning

Category = Literal["files", "commands", "software", "accounts", "system", "checks"]


class NewPath(NamedTuple):
    """A file or folder that a task may create, with the ``mode`` that the task gives it."""

    path: str
    mode: object = None
    is_folder: bool = False
    can_set_mode: bool = True  # if not, that is left to another task


class PathResult(NamedTuple):
    """The fields of a result that describes a path. As in Ansible, ``alias`` holds them again."""

    alias: str
    flags: tuple[str, ...]  # defined even for a missing path; one of them is ``exists``
    details: tuple[str, ...]


class Builtin(NamedTuple):
    """Everything that the rest of the program knows about a built-in module."""

    params: type[msgspec.Struct]
    module: Module
    requires: Requirements = Requirements()
    validate: Callable[[Args], object] | None = None
    """Raises ``ModuleError`` for params that match their type but are invalid on every target."""
    sources: tuple[str, ...] = ()
    """The params that name a file on the controller, for reviews, the state and bundles."""
    optional_sources: tuple[str, ...] = ()
    """The params that may name one."""
    installers: Callable[[Args], Iterable[str]] = lambda _: ()
    """The files in those params that the controller must have. Params may be invalid."""
    check_sources: tuple[str, ...] = ()
    """The sources that the check runs."""
    templates: tuple[str, ...] = ()
    """The sources that are rendered."""
    list_folder: ListFolder | None = None
    """Makes the sources folders."""
    exclude_param: str = ""
    """Has the patterns for what is not read in those folders."""
    accepts_file: Callable[[Args], bool] = lambda _: False
    """Whether a task may name a single file in place of such a folder."""
    guards_others_files: Callable[[Args], bool] = lambda _: False
    """Whether a task warns before it deletes what a colleague has applied from such a folder."""
    spares_owned_files: bool = False
    """Whether it copies a folder, except for other tasks' files: see ``Effects.owns_file``."""
    new_path: Callable[[Args], NewPath | None] = lambda _: None
    """What a task may create, for the warning about readable secrets. Params are unrendered."""
    category: Category = "system"
    """Its group in the manual's list of modules."""
    elevation: Elevation | None = None
    """The tasks that need administrator rights on Windows."""
    lint: Callable[[TaskSpec], Iterable[NamedWarning]] | None = None
    """Yields warnings about a task, whose params are unrendered and may be invalid."""
    lint_with_reads: Callable[[TaskSpec, Sequence[TaskSpec]], Iterable[NamedWarning]] | None = None
    """Like ``lint``, but also gets the tasks whose results the task reads."""
    effects: Callable[[Args], Effects] = undeclared
    """What a task reads, writes, deletes and sets. Params may be invalid, unrendered or absent."""
    intent: Callable[[Args], str] | None = None
    """Says what a task does, for a review that cannot show its diff. Params may be unrendered.

    A command module returns just its command line.
    """
    time_zone_param: str = ""
    """The param with which it sets the machine's time zone, if it does."""
    public_content: Callable[[Args], Args] | None = None
    """Picks the unrendered params that such a review may show in place of the diff."""
    commands: tuple[str, ...] = ()
    """The params that hold a command which it runs beside its change, for a review to show."""
    scripts: tuple[str, ...] = ()
    """The params that a shell reads as code, for the warning about unquoted secrets."""
    runs_powershell: bool = False
    """Whether PowerShell reads those params on every platform."""
    guard_path_param: str = ""
    """The param of a command with a path whose existence shows that the task is done."""
    changed_meaning: Callable[[Args], str] = lambda _: ""
    """Says how a task runs differently than before 0.17.0, if it does. Params may be unrendered."""
    only_reports: bool = False
    """Whether its params only decide what the operator is told, and never reach a target."""
    ansible: Mapping[str, str] = {}
    """Maps names of Ansible modules, separated by spaces, to equivalent params in YAML."""
    param_hints: Mapping[str, str] = {}
    """Maps params that it lacks, separated by spaces, or a ``name=value`` that it rejects, to
    advice. That for the value wins, and ``false`` stands for all its spellings. Quoted YAML in it
    is tested."""
    trial: Callable[[Machine], Trial | None] | None = None
    """Returns the trial for ``doctor --modules``. Its docstring names what it creates."""
    creates_files: bool = False
    """Whether a local task may create the source file of a later one."""
    shares_work: Callable[[Args], bool] | None = None
    """Whether the targets of one process share files on the controller. Params are unrendered."""
    is_command: bool = False
    """Whether it runs the user's command, and so has an exit code, ``read_only`` and so on."""
    always_changes: Callable[[Args], bool] | None = None
    """Whether a task is pending again right after its apply. Some params may be unrendered."""
    read_only: bool = False
    """Whether it only reads. The ``state`` of its check holds more fields for ``register``."""
    path_result: PathResult | None = None
    """Those fields, if they describe a path, for the warnings about conditions."""
    health_defaults: Mapping[str, object] = {}
    """The params whose default is different in a health check."""
    only_waits: bool = False
    """Whether its apply only waits, up to the param ``timeout``, so it can be a health check."""
    stages: bool = False
    """Whether its apply may begin with an upload. It then awaits ``ctx.pipeline.after_upload``
    before its change, or else ``ctx.pipeline.before_change``."""
    expressions: tuple[str, ...] = ()
    """The params written like ``when``. The module gets a map from each expression to its value."""
    conditions: tuple[str, ...] = ()
    """Those of them that are tested like ``when``, and so get the same warnings."""
    libraries: tuple[str, ...] = ()
    """The dependencies that the engine of a bundle includes only if a task uses this module."""
    in_bundle: Callable[[Path], Module] | None = None
    """Returns the module to use in a bundle, given the path of the journal of restarts."""

    def owns_file(self, args: Args) -> bool:
        return self.effects(args).owns_file
