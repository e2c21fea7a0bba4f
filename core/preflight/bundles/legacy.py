"""Convert bundles of Preflight 1.0 (formats 1 and 2) to the current structures."""

from __future__ import annotations

import os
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
from preflight.project.inventory.hosts import PROCESSORS
from preflight.project.playbook.model import Action, TaskSpec
from preflight.project.playbook.task_keys import task_keys
from preflight.templating.inputs import Inputs

_SYSTEMS = ("windows", "linux", "darwin")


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
    """Convert a 1.0 manifest, which lacks file ``sizes``. Raises :class:`ConfigError`."""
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
    """A task as 1.0 stored it, with a copy of every variable in its scope."""

    ID: str = ""
    Name: str = ""
    Module: str = ""
    Params: dict[str, object] | None = None
    Become: dict[str, object] | None = None
    Scope: _Vars | None = None
    DependsOn: list[str] | None = None
    When: str | bool | None = None
    Tags: list[str] | None = None
    IgnoreErrors: bool = False


class _Plan(msgspec.Struct):
    PlaybookName: str = ""
    Tasks: list[_Task] | None = None


def is_legacy_plan(data: bytes) -> bool:
    """Return whether the plan has the top-level key that 1.0 writes."""
    return "PlaybookName" in decode_json(PLAN_NAME, data, dict[str, msgspec.Raw])


def read_legacy_plan(data: bytes) -> BundledPlan:
    """Convert a 1.0 plan. Raises :class:`ConfigError`."""
    old = decode_json(PLAN_NAME, data, _Plan)
    tasks = old.Tasks or []
    keys = task_keys([task.Name or task.Module for task in tasks])
    by_id = {task.ID: key for task, key in zip(tasks, keys, strict=True)}
    first = _scope(tasks[0]) if tasks else {}
    return BundledPlan(
        name=old.PlaybookName,
        # 1.0 bundles no files; it reads them from the working directory.
        playbook=str(Path.cwd() / "playbook.yml"),
        start=".",
        vars=first,
        tasks=[_task(task, key, by_id, first) for task, key in zip(tasks, keys, strict=True)],
    )


def _scope(task: _Task) -> dict[str, object]:
    return (task.Scope.Vars if task.Scope else None) or {}


def _task(
    task: _Task, key: str, by_id: Mapping[str, str], common: Mapping[str, object]
) -> TaskSpec:
    inputs = {name: value for name, value in _scope(task).items() if common.get(name) != value}
    action = (
        Action(key=key, name=task.Name, ref="", inputs=Inputs(given=inputs)) if inputs else None
    )
    params = task.Params or {}
    if "content_template" in params:  # in 1.0 this is the template text, never a file name
        params["content"] = params.pop("content_template")
    return TaskSpec(
        key=key,
        name=task.Name or task.Module,
        module=task.Module,
        params=params,
        when=task.When or None,
        depends_on=[by_id[task_id] for task_id in task.DependsOn or [] if task_id in by_id],
        tags=task.Tags or [],
        ignore_errors=task.IgnoreErrors,
        become=task.Become or None,
        action=action,
    )
