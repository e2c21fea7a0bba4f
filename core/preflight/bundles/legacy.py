"""Convert bundles of Preflight 1.0 and 2.0 (formats 1 and 2) to the current structures.

Nobody can edit a bundle on site, so its tasks keep the order and the defaults of its release.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Mapping
from pathlib import Path

import msgspec

from preflight.bundles.manifest import (
    BundledFile,
    BundledModule,
    Machine,
    Manifest,
    check_names,
    decode_json,
)
from preflight.bundles.plan_file import PLAN_NAME, BundledPlan
from preflight.errors import ConfigError
from preflight.plan.tags import ALWAYS, NEVER
from preflight.project.inventory.hosts import PROCESSORS
from preflight.project.playbook.literal_tags import LITERAL_TAGS
from preflight.project.playbook.model import Action, TaskSpec
from preflight.project.playbook.task_keys import slug, task_keys
from preflight.templating.inputs import Inputs
from preflight.warnings import Level, Warn

_SYSTEMS = ("windows", "linux", "darwin")
_RELEASE = re.compile(r"Preflight v?(\d+)\.")
_PLACEHOLDER = re.compile(r"\{\{((?:(?!\}\}).)*)\}\}", re.DOTALL)
_FIREWALL_DEFAULTS_OF_2 = {"direction": "inbound", "protocol": "tcp"}
_WARNING_LEVELS: dict[str, Level] = {
    LITERAL_TAGS: "ignore",  # for Preflight, {% %} and {# #} are text
    # By default these are errors, which ask for an edit of a rule that Preflight accepts.
    Warn.FIREWALL_WIDE_OPEN: "warn",
    Warn.OUTBOUND_LOCAL_PORTS: "warn",
}


class _Build(msgspec.Struct, frozen=True):
    version: str = ""


class _Secret(msgspec.Struct):
    name: str
    path: str


class _Manifest(msgspec.Struct):
    created_at: str = ""
    playbook_name: str = ""
    target_name: str = ""
    target_os: str = ""
    target_arch: str = ""
    build: _Build = _Build()
    modules: list[BundledModule] | None = None
    checksums: dict[str, str] | None = None
    secret_mode: str = ""
    secret_entries: list[_Secret] | None = None


def read_legacy_manifest(data: bytes, sizes: Mapping[str, int]) -> Manifest:
    """Convert a manifest, which lacks file ``sizes``. Raises :class:`ConfigError`."""
    old = decode_json("manifest.json", data, _Manifest)
    checksums = old.checksums or {}
    # For a probed POSIX host, 1.0 stored the distribution's version instead of the system.
    system = old.target_os if old.target_os in _SYSTEMS else ""
    check_names(checksums, windows=system == "windows" or os.name == "nt")
    return Manifest(
        format_version=2,  # formats 1 and 2 are read alike
        playbook=old.playbook_name,
        target=Machine(
            name=old.target_name,
            os=system,
            arch=PROCESSORS.get(old.target_arch, old.target_arch),
        ),
        made=old.created_at,
        made_by=f"Preflight {old.build.version}".rstrip(),
        files={
            name: BundledFile(
                sha256=digest,
                size=sizes.get(name, 0),
                mode=0o755 if name.startswith("plugins/") else 0o600,
            )
            for name, digest in checksums.items()
        },
        modules=old.modules or [],
        secrets={secret.name: secret.path for secret in old.secret_entries or []},
        secrets_in_clear=old.secret_mode == "plaintext",
    )


class _Vars(msgspec.Struct):
    Vars: dict[str, object] | None = None


class _Task(msgspec.Struct):
    """A task as Preflight stored it, with a copy of every variable in its scope.

    ``DependsOn`` holds the ``Ref`` of other tasks, or the ``Name`` of those that have none.
    """

    Name: str = ""
    Ref: str = ""
    Module: str = ""
    Params: dict[str, object] | None = None
    Become: dict[str, object] | msgspec.UnsetType | None = msgspec.UNSET
    Scope: _Vars | None = None
    DependsOn: list[str] | None = None
    When: str | bool | None = None
    Tags: list[str] | None = None
    IgnoreErrors: bool = False


class _Plan(msgspec.Struct):
    PlaybookName: str = ""
    Tasks: list[_Task] | None = None


def is_legacy_plan(data: bytes) -> bool:
    """Return whether the plan has the top-level key that Preflight writes."""
    return "PlaybookName" in decode_json(PLAN_NAME, data, dict[str, msgspec.Raw])


def read_legacy_plan(data: bytes, made_by: str) -> BundledPlan:
    """Convert a plan, given the ``made_by`` of its manifest. Raises :class:`ConfigError`."""
    old = decode_json(PLAN_NAME, data, _Plan)
    tasks = old.Tasks or []
    release = _release(made_by, tasks)
    keys = task_keys([task.Name or task.Module for task in tasks])
    by_ref = {task.Ref or task.Name: key for task, key in zip(tasks, keys, strict=True)}
    first = _scope(tasks[0]) if tasks else {}
    specs = [
        _task(task, key, by_ref, first, release) for task, key in zip(tasks, keys, strict=True)
    ]
    return BundledPlan(
        name=old.PlaybookName,
        # Preflight bundles no files; it reads them from the working directory. The file's name
        # keeps the state of different playbooks apart.
        playbook=str(Path.cwd() / f"{slug(old.PlaybookName or 'playbook')}.yml"),
        start=".",
        vars=first,
        tasks=_in_running_order(specs),
        warnings=_WARNING_LEVELS,
    )


def _release(made_by: str, tasks: list[_Task]) -> int:
    """Return the major version of Preflight that made a bundle."""
    if match := _RELEASE.match(made_by):
        return int(match[1])
    # A build from source has the version "dev". Only 1.0 writes Become, and for every task.
    return 2 if all(task.Become is msgspec.UNSET for task in tasks) else 1


def _in_running_order(tasks: list[TaskSpec]) -> list[TaskSpec]:
    """Sort as Preflight does: first all tasks without dependencies, in the order of the file.

    Any other task joins the end of the queue when the last of its dependencies has run.
    """
    dependents: dict[str, list[TaskSpec]] = defaultdict(list)
    for task in tasks:
        for key in task.depends_on:
            dependents[key].append(task)
    unmet = {task.key: len(task.depends_on) for task in tasks}
    queue = [task for task in tasks if not task.depends_on]
    for task in queue:  # the queue grows meanwhile
        for dependent in dependents[task.key]:
            unmet[dependent.key] -= 1
            if not unmet[dependent.key]:
                queue.append(dependent)
    if stuck := ", ".join(repr(task.name) for task in tasks if unmet[task.key]):
        raise ConfigError(f"the dependencies of {stuck} form a cycle: stage the bundle again")
    return queue


def _scope(task: _Task) -> dict[str, object]:
    return (task.Scope.Vars if task.Scope else None) or {}


def _task(
    task: _Task, key: str, by_ref: Mapping[str, str], common: Mapping[str, object], release: int
) -> TaskSpec:
    name, dependencies = task.Name or task.Module, task.DependsOn or []
    for ref in dependencies:
        if ref not in by_ref:
            raise ConfigError(
                f"{name!r} depends on the missing task {ref!r}: stage the bundle again"
            )
    inputs = {name: value for name, value in _scope(task).items() if common.get(name) != value}
    action = (
        Action(key=key, name=task.Name, ref="", inputs=Inputs(given=inputs)) if inputs else None
    )
    return TaskSpec(
        key=key,
        name=name,
        module=task.Module,
        params=_params(task, release),
        when=task.When or None,
        depends_on=[by_ref[ref] for ref in dependencies],
        # These two names select nothing special in Preflight.
        tags=[tag for tag in task.Tags or [] if tag not in (ALWAYS, NEVER)],
        ignore_errors=task.IgnoreErrors,
        become=task.Become if isinstance(task.Become, dict) and task.Become else None,
        action=action,
    )


def _params(task: _Task, release: int) -> dict[str, object]:
    """Return params that mean here what the task's params mean in its release."""
    params = dict(task.Params or {})
    if "content_template" in params:  # this is the template text, never a file name
        params["content"] = params.pop("content_template")
    if task.Module == "reboot":
        # The timeout is the delay before the restart, which the operator makes in a bundle.
        params.pop("timeout", None)
        if release >= 2:
            params["condition"] = "always"
    if task.Module == "firewall_rule" and release >= 2:
        for name, default in _FIREWALL_DEFAULTS_OF_2.items():
            params[name] = _with_default(params.get(name), default)
    return params


def _with_default(value: object, default: str) -> object:
    """Return a param that is ``default`` if it is missing, or if its template gives nothing."""
    if isinstance(value, str) and (placeholder := _PLACEHOLDER.fullmatch(value)):
        return f"{{{{ ({placeholder[1]}) or {default!r} }}}}"
    return value or default
