"""Decide how many processes run the targets. One means the main process, without workers."""

from __future__ import annotations

from collections.abc import Sequence

from preflight.engine.preparation import Prepared
from preflight.errors import PluginError, TargetUnreachable
from preflight.modules import BUILTINS, is_builtin
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plugins.discovery import DiscoveredPlugin, Discovery
from preflight.project.playbook.model import TaskSpec
from preflight.secrets.hosts import without_credentials
from preflight.system.open_files import connections_that_fit

TASKS_PER_WORKER = 500  # they take about twice the CPU time of starting a worker afresh
MAX_WORKERS = 8  # more would only wait for the main process, which records all their events
_FILES_FOR_WORKERS = 64  # a forked worker starts with the pipes of all earlier ones


def process_count(prepared: Prepared, *, may_choose: bool) -> int:
    """Return the number that the user gave, or with ``may_choose`` the one that suits the run."""
    request, settings = prepared.request, prepared.settings
    if request.trace_wire or settings.bandwidth_limit:  # one file, or one limit, for all targets
        return 1
    if not request.cluster and connections_that_fit(_FILES_FOR_WORKERS) < _FILES_FOR_WORKERS:
        return 1
    is_given = "processes" in request.settings or prepared.project.settings.processes is not None
    if is_given or request.cluster or not may_choose:
        return min(settings.processes, len(prepared.plans))
    count = count_for_size(prepared)
    if count <= 1 or _shares_work(prepared) or _needs_match_exec(prepared.plans):
        return 1
    return count


def count_for_size(prepared: Prepared) -> int:
    """Return a worker for every 500 tasks, as far as there are cores and targets for them."""
    wanted = sum(len(plan.tasks_of_run) for plan in prepared.plans) // TASKS_PER_WORKER
    if wanted <= 1:
        return 1
    from preflight.system.cores import usable_cores  # a small run does without the import

    targets = len(prepared.plans)
    concurrency = prepared.settings.concurrency or targets
    return min(wanted, usable_cores(), MAX_WORKERS, targets, concurrency)


def _shares_work(prepared: Prepared) -> bool:
    """Return whether each worker would repeat a download or an installation on the controller."""
    tasks = {task.key: task for plan in prepared.plans for task in plan.tasks_of_run}
    sharing = {key for key, task in tasks.items() if _task_shares_work(task, prepared.discovery)}
    return any(
        task.key in sharing and _may_run(task, plan)
        for plan in prepared.plans
        for task in plan.tasks_of_run
    )


def _may_run(task: TaskSpec, plan: TargetPlan) -> bool:
    """Return false if the variables rule a task out, as with the archive of an app without one."""
    renderer = OfflineRenderer(plan.vars, plan.names())
    outcomes = (renderer.runs(task, scope) for scope in renderer.each_item(task))
    return any(runs.value or not runs.is_known for runs in outcomes)


def _task_shares_work(task: TaskSpec, discovery: Discovery) -> bool:
    if not is_builtin(task.module, discovery.names):
        return _has_dependencies(discovery.get(task.module))
    shares_work = BUILTINS[task.module].shares_work
    return shares_work is not None and shares_work(task.params)


def _has_dependencies(plugin: DiscoveredPlugin | None) -> bool:
    from preflight.plugins.requirements import has_dependencies  # most runs have no plugin

    try:
        return plugin is not None and has_dependencies(plugin.path)
    except PluginError:  # its task reports it
        return False


def _needs_match_exec(plans: Sequence[TargetPlan]) -> bool:
    """Return whether ``ssh_config`` has a command that must run once for all targets."""
    from preflight.targets.ssh.config_commands import MatchExecPendingError
    from preflight.targets.ssh.route import route_to

    for plan in plans:
        try:
            if plan.host.transport == "ssh":
                route_to(without_credentials(plan.host))
        except MatchExecPendingError:
            return True
        except TargetUnreachable:  # the target reports it
            continue
    return False
