"""Find the account that a task runs as."""

from __future__ import annotations

from collections.abc import Callable
from typing import cast

from preflight.errors import PreflightError, Reason
from preflight.interfaces.target import Become, Target
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.templating.scope import Scope
from preflight.templating.template import evaluate_condition, render


def become_of(inputs: TaskInputs, context: TargetContext) -> Become | None:
    """Render ``become``, and register its password for masking."""
    return render_become(inputs.spec.become, inputs.scope, context.target, context.hide)


def render_become(
    become: dict[str, object] | None, scope: Scope, target: Target, hide: Callable[[str], None]
) -> Become | None:
    """Like :func:`become_of`, before a task has its inputs."""
    if become is None:
        return None
    fields = cast("dict[str, object]", render(become, scope))
    # The rendered value may come from the target, so it is tested as data.
    if "enabled" in fields and not evaluate_condition("enabled", Scope(item=fields)):
        return None
    windows = target.info.runtime_kind == "windows-powershell"
    supported = "runas" if windows else "sudo"
    method, user = str(fields.get("method") or supported), str(fields.get("user") or "root")
    if method != supported:
        description = (
            f"become.method {method!r}: only {supported} is supported on this kind of target"
        )
        raise PreflightError(Reason.INVALID_PARAMS, description)
    password = str(fields.get("password") or "").rstrip("\r\n")  # editors add a newline
    hide(password)
    share = str(fields.get("share") or "")
    if share and not (windows and fields.get("user")):
        description = "become.share needs a Windows target, and the share's user and password"
        raise PreflightError(Reason.INVALID_PARAMS, description)
    return Become(user=user, password=password, share=share)
