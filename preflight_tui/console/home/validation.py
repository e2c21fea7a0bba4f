"""Validate playbooks in a child process.

Planning for a large fleet would delay key presses, and validation decrypts secrets, which the
console should not hold.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from preflight.errors import ConfigError, PreflightError, Problem, sort_problems
from preflight.project.rollout import RolloutOptions
from preflight.system.spawn import module_command, run_child
from preflight.warnings import NamedWarning
from preflight.warnings.names import with_name
from preflight_tui.views.status.fleet import masked_leaves
from preflight_tui.views.text.console_advice import for_console

if TYPE_CHECKING:
    from preflight.project.playbook.model import TaskSpec


class Finding(msgspec.Struct, frozen=True):
    """An error or warning with its location."""

    message: str
    file: str = ""
    line: int = 0


class Service(msgspec.Struct, frozen=True):
    """A watched service. ``user`` is the account whose own systemd runs it, if any."""

    unit: str
    user: str = ""

    @property
    def label(self) -> str:
        return f"{self.unit} of {self.user}" if self.user else self.unit


class Report(msgspec.Struct, kw_only=True):
    """A playbook's contents and validation result. ``targets`` is set if it has that key."""

    name: str = ""
    targets: list[str] | None = None
    rollout: RolloutOptions = RolloutOptions()
    has_health: bool = False
    has_apps: bool = False
    services: dict[str, list[Service]] = {}
    """The watched services, by target."""
    tasks: list[str] = []
    steps: dict[int, list[str]] = {}
    """The steps of the tasks that use an action, by index in ``tasks``."""
    tags: list[str] = []
    variables: dict[str, str] = {}
    """The values as they are displayed, by dotted name."""
    errors: list[Finding] = []
    warnings: list[Finding] = []


def findings(problems: Iterable[Problem]) -> list[Finding]:
    """Convert problems to findings, in file order."""
    return [
        Finding(for_console(item.message), item.file, item.line) for item in sort_problems(problems)
    ]


async def validate(variables: dict[str, list[str]], executable_location: Path) -> dict[str, Report]:
    """Validate the playbooks that are the keys of ``variables``, each with its variables."""
    command = [*module_command(__name__), executable_location]
    code, output = await run_child(command, json.dumps(variables).encode())
    if code:
        failure = Finding("validation stopped unexpectedly: run preflight validate to see why")
        return {path: Report(errors=[failure]) for path in variables}
    return msgspec.convert(json.loads(output), dict[str, Report], str_keys=True)


def _report(playbook: Path, variables: list[str], executable_location: Path) -> Report:
    # Only the child process needs these slow imports.
    from preflight.engine.preparation import try_prepare
    from preflight.engine.validation import all_errors, all_warnings
    from preflight.launchers.last_change import installs_launcher
    from preflight.plan.watched_services import watched_services
    from preflight.plugins.discovery import PluginSearch
    from preflight.request import Request

    request = Request(
        playbook=playbook,
        overrides=[text for text in variables if "=" in text],
        secret_vars={name: "" for name in variables if "=" not in name},
        plugins=PluginSearch(beside=executable_location),
    )
    try:
        prepared, errors = try_prepare(request, with_out_of_service=True)
        if prepared is None:
            return Report(errors=findings(errors))
        errors += all_errors(prepared)
        warnings: list[NamedWarning] = []
        try:
            warnings = [] if errors else prepared.warning_policy.sift(all_warnings(prepared))
        except ConfigError as exc:
            errors = exc.problems
        tasks, steps = _own_tasks(prepared.playbook.main_tasks)
        has_targets = prepared.plans and any(file.targets for file in prepared.playbook.files)
        services = {
            plan.host.name: [Service(each.unit, each.user or "") for each in watched_services(plan)]
            for plan in prepared.plans
        }
        return Report(
            name=prepared.playbook.name,
            targets=[plan.host.name for plan in prepared.plans] if has_targets else None,
            rollout=prepared.playbook.rollout,
            has_health=prepared.has_health,
            has_apps=any(map(installs_launcher, prepared.playbook.tasks)),
            services=services,
            tasks=tasks,
            steps=steps,
            tags=sorted({tag for task in prepared.playbook.tasks for tag in task.tags}),
            variables=_variables([plan.vars for plan in prepared.plans], prepared.playbook.vars),
            errors=findings(errors),
            warnings=findings([with_name(warning) for warning in warnings]),
        )
    except (ConfigError, PreflightError, OSError) as exc:
        return Report(errors=[Finding(str(exc))])


def _own_tasks(expanded: list[TaskSpec]) -> tuple[list[str], dict[int, list[str]]]:
    """Return the names of the tasks as the playbook lists them, and the steps of its actions."""
    names: dict[str, str] = {}
    steps: dict[int, list[str]] = {}
    for task in expanded:
        own, *inner = reversed([task, *task.actions])
        names[own.key] = own.name
        if inner:
            steps.setdefault(len(names) - 1, []).append(": ".join(each.name for each in inner))
    return list(names.values()), steps


def _variables(scopes: list[dict[str, object]], own: dict[str, object]) -> dict[str, str]:
    """Describe the variables of all targets, with the playbook's ``own`` first."""
    values: dict[str, list[str]] = {}
    for scope in scopes:
        for key in sorted(scope, key=lambda key: key not in own):
            for name, text in masked_leaves(key, scope[key]):
                values.setdefault(name, []).append(text)
    return {
        name: texts[0] if texts.count(texts[0]) == len(scopes) else "(differs by machine)"
        for name, texts in values.items()
    }


def _main() -> None:
    environment = dict(os.environ)
    reports: dict[str, Report] = {}
    for path, variables in json.load(sys.stdin).items():
        os.environ.update(environment)  # each validation removes the age identity
        reports[path] = _report(Path(path), variables, Path(sys.argv[1]))
    json.dump(msgspec.to_builtins(reports), sys.stdout)


if __name__ == "__main__":
    _main()
