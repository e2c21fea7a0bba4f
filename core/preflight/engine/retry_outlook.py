"""Tell, without contacting a target, whether the project's files still allow a retry.

Run as a module with a run's folder, and optionally the targets to retry, it prints the answer as
JSON. A console asks that way, since planning for a large fleet would stall its event loop.
"""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from preflight.engine.preparation import Prepared, try_prepare
from preflight.engine.run_config import basis_digests, module_inputs
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.records.run_folders import PastRun, read_run
from preflight.request import retry_request
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.state.digests import Digests, read_key
from preflight.run.target.resumption import obstacle_in_project
from preflight.templating.scope import Scope


async def needs_whole_playbook(run: PastRun, targets: Sequence[str] = ()) -> bool:
    """Return whether an edit rules out a retry, but not an apply. Raises :class:`ConfigError`."""
    request = retry_request(run, targets)
    prepared, problems = try_prepare(request)
    if prepared is None or problems:
        _, problems_of_apply = try_prepare(replace(request, retry=None))
        return not problems_of_apply
    bases = basis_digests(prepared, Digests(read_key(prepared.state_paths.folder)))
    for plan in prepared.plans:
        scope = Scope(vars=plan.vars, target=plan.names(), secret=lambda _: "***")
        resolve = partial(_inputs, prepared, Scopes(scope))
        for task in plan.completed:
            if await obstacle_in_project(task, plan, resolve, bases):
                return True
    return False


def _inputs(prepared: Prepared, scopes: Scopes, spec: TaskSpec) -> TaskInputs:
    module = module_inputs(spec.module, prepared.discovery, prepared.playbook.plugins)
    return TaskInputs(spec, scopes.of(spec), module, prepared.playbook.path)


if __name__ == "__main__":
    outlook = needs_whole_playbook(read_run(Path(sys.argv[1])), sys.argv[2:])
    json.dump(asyncio.run(outlook), sys.stdout)
