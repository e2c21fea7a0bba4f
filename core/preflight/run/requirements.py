"""Find all tasks that cannot run on a target, before the first one starts.

The test leaves out tasks that have ``ignore_errors``, and tasks that tags or ``when`` exclude. A
task whose ``when`` cannot be evaluated yet is included.
"""

from __future__ import annotations

from collections.abc import Callable

from preflight.errors import PreflightError, Reason
from preflight.events import Violation
from preflight.interfaces.module import Requirements
from preflight.interfaces.sudo import INSTALL_SUDO
from preflight.interfaces.target import Target
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.run.inputs.task_items import TaskItems
from preflight.templating.scope import Scope
from preflight.templating.template import render

_ROOT = ("root", "0")


class RequirementChecker:
    """Compares module requirements with a target. Each task is checked again when it runs."""

    def __init__(
        self,
        target: Target,
        scope: Scope,
        *,
        requires: Callable[[str], Requirements],
        is_plugin: Callable[[str], bool],
    ) -> None:
        self._target = target
        self._transport = scope.target.get("transport")
        self._scopes = Scopes(scope)
        self._requires = requires
        self._is_plugin = is_plugin

    def violations(self, plan: TargetPlan) -> list[Violation]:
        """List the tasks that cannot run here, except skipped ones and those that ignore errors.

        A condition that cannot be evaluated counts as true.
        """
        violations: list[Violation] = []
        for spec in plan.tasks:
            if spec.tolerates_failure or spec.key in plan.skipped_by_tag:
                continue
            error = self.unmet(spec)
            if error is not None and self._will_run(spec):
                violations.append(
                    Violation(
                        task=spec.key,
                        module=spec.module,
                        reason=error.reason,
                        message=error.message,
                    )
                )
        return violations

    def unmet(self, spec: TaskSpec) -> PreflightError | None:
        """Return the error that prevents the task from running here, if any."""
        requirements, module = self._requires(spec.module), spec.module
        runtime = self._target.info.runtime_kind
        if message := requirements.incompatibility(module, runtime, self._transport):
            return PreflightError(Reason.UNSUPPORTED_ON_RUNTIME, message)
        if self._is_plugin(module) and (spec.become is None or not requirements.elevates()):
            return None  # with become, the plugin's own refusal says more
        return self._check_privileges(spec, requirements)

    def _check_privileges(
        self, spec: TaskSpec, requirements: Requirements
    ) -> PreflightError | None:
        account = self._target.account
        if account.unelevated and self._needs_elevation(spec, requirements):
            subject = spec.module if spec.become is None else "become"
            hint = 'open the terminal, or apply.cmd, with "Run as administrator"'
            message = f"{subject} needs administrator privileges here: {hint}"
            return PreflightError(Reason.REQUIRES_ROOT, message)
        if account.uid < 0:
            return None
        if spec.become is None:
            if not requirements.root or account.uid == 0:
                return None
            message = f"{spec.module} needs root: set become: true"
            return PreflightError(Reason.REQUIRES_ROOT, message)
        user = self._become_user(spec)
        if requirements.root and user is not None and user not in _ROOT:
            message = f"{spec.module} needs root, but become.user is {user}: set it to root"
            return PreflightError(Reason.REQUIRES_ROOT, message)
        if account.sudo or (account.uid == 0 and user in _ROOT):
            return None
        message = "become needs sudo, which the target does not have: install it"
        if account.uid != 0:
            message += f". {INSTALL_SUDO}"
        return PreflightError(Reason.SUDO_MISSING, message)

    def _needs_elevation(self, spec: TaskSpec, requirements: Requirements) -> bool:
        if spec.become is not None and "share" not in spec.become:
            return True
        if (predicate := requirements.needs_elevation) is None:
            return False
        try:
            items = TaskItems(spec, self._scopes.of(spec))
            selected = filter(items.is_enabled, items.indexes)
            return any(predicate(spec.module, items.args(index)) for index in selected)
        except PreflightError:
            return predicate(spec.module, spec.params)

    def _become_user(self, spec: TaskSpec) -> str | None:
        """Return the ``become`` user, or ``None`` if it cannot be rendered."""
        try:
            return str(render((spec.become or {}).get("user"), self._scopes.of(spec)) or "root")
        except PreflightError:
            return None

    def _will_run(self, spec: TaskSpec) -> bool:
        try:
            items = TaskItems(spec, self._scopes.of(spec))
            return self._scopes.is_enabled(spec) and any(map(items.is_enabled, items.indexes))
        except PreflightError:
            return True
