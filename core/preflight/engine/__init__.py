"""The path from a command to a running plan.

::

    request = Request(playbook=Path("site.yml"))
    async with Engine(prepare(request)) as engine:
        engine.add_sink(print)
        exit_code = await engine.run()

1. A command turns its arguments into a :class:`preflight.request.Request`.
2. :mod:`.preparation` loads and validates the project and builds one plan per target, offline.
   :mod:`.bundle_preparation` does the same for a bundle.
3. :mod:`.lifecycle` decrypts the secrets, opens the state and the record, and starts any
   :mod:`.workers`. :mod:`.run_config` supplies each process with transports and modules.
4. :meth:`Engine.run` hands the plans to :mod:`preflight.run.runner`, which runs each target
   (``target_run``) and each of its tasks (``task_run``).

:mod:`.queries` loads the same parts for the commands that do not start a run.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from preflight.engine.lifecycle import Engine
    from preflight.engine.preparation import Prepared, prepare
    from preflight.engine.run_config import ModuleSet
    from preflight.records.run_folders import new_run_id

__all__ = ["Engine", "ModuleSet", "Prepared", "new_run_id", "prepare"]

# Imported on first use, so that commands such as `validate` do not load the runner.
_LAZY_EXPORTS = {
    "Engine": "preflight.engine.lifecycle",
    "ModuleSet": "preflight.engine.run_config",
    "Prepared": "preflight.engine.preparation",
    "new_run_id": "preflight.records.run_folders",
    "prepare": "preflight.engine.preparation",
}


def __getattr__(name: str) -> object:
    if name not in _LAZY_EXPORTS:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(_LAZY_EXPORTS[name]), name)
