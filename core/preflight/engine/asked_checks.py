"""Remember the health checks that the operator last asked for. A console repeats only those.

Each target has a small file with a digest for each playbook. A key that refreshes renews those
that count today, and a run that of its own playbook. A lost file only makes the console wait.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from functools import cache, partial
from pathlib import Path

import msgspec

from preflight.engine.preparation import Prepared
from preflight.engine.run_config import basis_digests, module_inputs, plugin_digest
from preflight.errors import PreflightError
from preflight.events import Event, HealthChecked
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.scopes import Scopes
from preflight.records.last_seen import last_seen_path
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.state.digests import Digests, canonical_json
from preflight.system.atomic import atomic_write
from preflight.system.locks import file_lock
from preflight.templating.scope import Scope
from preflight.templating.template import render


async def digest_checks(
    prepared: Prepared, plans: Sequence[TargetPlan], key: bytes
) -> dict[str, str]:
    """Digest what each target's health checks would run, with their files as they are now."""
    if not (plans := [plan for plan in plans if plan.checks]):
        return {}
    playbook, digests = prepared.playbook, Digests(key)
    bases, program = basis_digests(prepared, digests), cache(plugin_digest)
    module = cache(partial(module_inputs, discovery=prepared.discovery, configs=playbook.plugins))
    found: dict[str, str] = {}
    for plan in plans:
        scopes = Scopes(Scope(vars=plan.vars, target=plan.names(), secret=lambda _: "***"))
        parts: list[object] = [prepared.project.facts]  # commands too, which precede the checks
        for check in plan.health:
            inputs = TaskInputs(check, scopes.of(check), module(check.module), playbook.path)
            parts.append(await bases.of(inputs, plan.host, _files_of(inputs)))
            if inputs.module.executable:
                parts.append(program(inputs.module.executable))
        found[plan.host.name] = digests.of_value(parts)
    return found


def _files_of(inputs: TaskInputs) -> dict[str, list[str]]:
    """A file counts whatever the check's condition is, since that may need the target."""
    files = inputs.param_sources()
    for param, value in inputs.spec.params.items():
        if param not in files and inputs.is_source(param):
            with suppress(PreflightError):  # its name needs the target too
                sources = inputs.sources({param: render(value, inputs.scope)})
                files[param] = [name for _, name in sources]
    return files


def read_asked(project: Path, target: str) -> dict[str, str]:
    """Return a target's digests by playbook."""
    try:
        return msgspec.json.decode(_path(project, target).read_bytes(), type=dict[str, str])
    except (OSError, ValueError, msgspec.DecodeError):
        return {}


def save_asked(
    project: Path, target: str, digests: Mapping[str, str], *, forget: Collection[str] = ()
) -> None:
    """Update a target's digests, and ``forget`` those of some playbooks. Raises ``OSError``."""
    if not forget and digests.items() <= read_asked(project, target).items():
        return
    path = _path(project, target)
    path.parent.mkdir(parents=True, exist_ok=True)
    with file_lock(path.parent):  # a run and a console may both be adding a playbook
        kept = {name: it for name, it in read_asked(project, target).items() if name not in forget}
        atomic_write(path, msgspec.json.encode({**kept, **digests}))


def record_asked(project: Path, playbook: str, digests: Mapping[str, str], event: Event) -> None:
    """Follow a run, whose ``digests`` are by target. It asks where all its checks had a turn."""
    if not isinstance(event, HealthChecked) or (target := event.target) not in digests:
        return
    if not (event.partial or event.is_unreachable or event.phase == "before"):
        with suppress(OSError):
            save_asked(project, target, {playbook: digests[target]})


def _path(project: Path, target: str) -> Path:
    name = hashlib.sha256(canonical_json(target)).hexdigest()[:32]
    return last_seen_path(project).parent / "asked" / f"{name}.json"
