"""``retry``: run the tasks that a past run did not complete."""

from __future__ import annotations

from argparse import SUPPRESS, ArgumentParser, Namespace
from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING

from preflight.warnings import NamedWarning, Warn
from preflight_tui.command.shared.flags import (
    add_plugin_flags,
    add_rollout_flags,
    add_run_argument,
    add_run_flags,
    add_target_flag,
    add_variable_flags,
)
from preflight_tui.command.shared.running import in_console

if TYPE_CHECKING:
    from preflight.plan.completed_tasks import Retry
    from preflight.records.run_folders import PastRun


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_run_argument(parser)
    parser.add_argument(
        "--only",
        action="append",
        default=[],
        metavar="PATH",
        help="retry only this target, task or TARGET/TASK; repeatable",
    )
    # The console checks the remaining tasks of a reviewed run, and has them reviewed again.
    parser.add_argument("--for-review", action="store_true", help=SUPPRESS)
    add_target_flag(parser, "only these targets and groups")
    add_variable_flags(parser)
    add_plugin_flags(parser)
    add_rollout_flags(parser)
    add_run_flags(parser)


def _priority(run: PastRun) -> int:
    """Rank the candidates for the default run: applies, then checks, then console scripts."""
    is_apply = run.started is not None and run.started.mode == "apply"
    return 0 if run.is_script else 1 + is_apply


def _chosen_targets(run: PastRun, selectors: list[str]) -> list[str]:
    """Resolve ``-t`` to names. A group or a pattern chooses only among the targets of the run."""
    from preflight.errors import ConfigError
    from preflight.project.inventory.loader import (
        find_project,
        select,
        split_by_service,
        split_selectors,
    )
    from preflight.request import load_request

    names = split_selectors(selectors)
    request = load_request(run.folder)
    in_run = {*(run.started.targets if run.started else ())}
    in_run.update(request.retry.targets if request.retry else ())
    if request.bundle or in_run.issuperset(names):
        return names
    project = find_project((request.folder or run.folder) / request.playbook)
    hosts, left_out = split_by_service(project, names, select(project, names))
    if chosen := [host.name for host in hosts if host.name in in_run or host.name in names]:
        return chosen
    if name := next((host.name for host in left_out if host.name in in_run), ""):
        raise ConfigError(f"{name} is out of service: to retry it anyway, pass -t {name}")
    raise ConfigError(f"-t {','.join(names)} matches none of the targets of run {run.run_id}")


def _left_out_targets(run: PastRun) -> Iterator[NamedWarning]:
    """If ``run`` retried only some targets, say how to retry the others."""
    from preflight.errors import ConfigError
    from preflight.request import load_request

    reported: set[str] = set()
    chain: dict[str, Retry] = {}  # by the id of the retried run, newest first
    folder = run.folder
    with suppress(ConfigError):  # an older run may have been pruned
        while (retry := load_request(folder).retry) and retry.run_id not in chain:
            chain[retry.run_id] = retry
            folder = folder.parent / retry.run_id
    for run_id, retry in reversed(chain.items()):
        selected = {path.partition("/")[0] for path in retry.paths}
        if not selected <= retry.targets.keys():  # everything, or a task on all targets
            continue
        unfinished = {name for name, is_complete in retry.targets.items() if not is_complete}
        if names := sorted(unfinished - selected - reported):
            reported.update(names)
            yield Warn.TARGET_LEFT_OUT.saying(
                f"this retry leaves out targets that were unfinished in run {run_id}; "
                f"if they still are: preflight retry {run_id} -t {','.join(names)}"
            )


def run(args: Namespace) -> int:
    """Run the remaining tasks, in the console if one is available."""
    if in_console.should_open(args):
        return in_console.run(args)
    from msgspec import structs

    from preflight.engine.concurrent_runs import done_targets
    from preflight.errors import ConfigError
    from preflight.history.past_runs import find_run
    from preflight.request import retry_request
    from preflight.run.link.protocol import is_listening
    from preflight_tui.command.shared.credentials.withheld import with_given_values
    from preflight_tui.command.shared.running.execution import run_request
    from preflight_tui.command.shared.running.preparation import plugin_search

    past_run = find_run(args.run, priority=_priority)
    paths = [*args.only, *_chosen_targets(past_run, args.target)]
    targets = {path.partition("/")[0] for path in paths}
    is_live = past_run.finished is None and is_listening(past_run.folder)
    if is_live and not (targets and targets <= done_targets(past_run)):
        raise ConfigError(
            f"run {past_run.run_id} is still in progress: wait for it to finish. "
            f"To watch or cancel it: preflight-tui attach {past_run.run_id}"
        )
    request = retry_request(past_run, paths)
    warnings = [] if args.only or args.target else [*_left_out_targets(past_run)]
    search = plugin_search(args)
    request = structs.replace(request, plugins=search if search.extra else request.plugins)
    request = with_given_values(request, args)
    if args.for_review:
        request = structs.replace(request, dry_run=True, review=None)
    return run_request(request, args, warnings=warnings)
