"""Validate task params, source files, platform support and SSH keys before connecting.

``engine/validation.py`` and ``engine/preparation.py`` call these checks. They render templates
with the variables that all targets share, so a value that needs a fact is not checked.

A *source* is a file or folder on the controller that a task reads. An *installer* is an optional
source, which a target that already has the product does not need.

Four terms say how sure it is that a task runs:

- It is *selected* if the tags leave it in for at least one target.
- It is *unconditional* if neither it nor an action around it has a condition.
- It is *enabled* if the variables alone make its conditions true.
- It is *certain to run* if it is enabled, and its failure would count.

A mistake is an error only if it would fail the task. :func:`source_warnings` and
:func:`conditional_param_problems` report the other mistakes, which become warnings. For a missing
source, ``_source_severity`` alone decides between an error and a warning.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from enum import Enum, auto
from functools import partial
from itertools import islice
from pathlib import Path

from preflight.advice import Advice, ParamAdvice, for_inputs
from preflight.errors import ModuleError, PreflightError, Problem
from preflight.interfaces.shares import share_error
from preflight.interfaces.target import NO_SHELL, Become
from preflight.module_support.by_runtime import WINDOWS, ValidatesOnRuntime
from preflight.module_support.params import bind, describe_violations, is_windows_path
from preflight.modules import BUILTINS, is_builtin
from preflight.parsing.nested import as_dict, texts_in
from preflight.parsing.source import pause_collector
from preflight.parsing.text_file import MAX_FILE_BYTES
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plan.template_files import failure_counts
from preflight.plugins.descriptors import CachedSchemas, become_refusal, may_become
from preflight.plugins.discovery import Discovery
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.model import (
    Playbook,
    TaskSpec,
    is_builtin_action,
    resolve_source,
)
from preflight.project.playbook.source_hints import is_only_in_templates, missing_source_hint
from preflight.sources.git_ignored import ANY_NAME, would_ignore
from preflight.system.paths import case_hint, expand_user
from preflight.templating.scope import REFERENCE
from preflight.templating.template import has_template
from preflight.validation.named_sources import source_items
from preflight.validation.prerender import (
    certain_items,
    later_items,
    prerender,
    prerender_item,
)

_TEMPLATE = re.compile(r"\{\{.*?\}\}", re.DOTALL)
_NAME = re.compile(r"\b(?!vars\b)[A-Za-z_]\w*")
_MAX_MISSING = 10  # sources reported per loop

_DELETING_PARAMS = {"ensure", "delete", "build"}  # a task without these need not be rendered again


class _Severity(Enum):
    """What a missing source leads to."""

    ERROR = auto()
    ERROR_UNLESS_IGNORED = auto()  # validate only warns if Git ignores it: CI may build it later
    WARNING = auto()


class _Report(Enum):
    """A list of problems. ``validate`` has each missing source in one of its two lists."""

    ERRORS_OF_A_RUN = auto()
    ERRORS_OF_VALIDATE = auto()
    WARNINGS_OF_VALIDATE = auto()

    def may_have(self, severity: _Severity) -> bool:
        """Return whether a missing source with this severity can belong to the list."""
        if self is _Report.WARNINGS_OF_VALIDATE:
            return severity is not _Severity.ERROR
        return severity is not _Severity.WARNING

    def has(self, severity: _Severity, source: Path) -> bool:
        """Return whether a missing source belongs to the list. This may ask Git."""
        if self is _Report.ERRORS_OF_A_RUN or severity is not _Severity.ERROR_UNLESS_IGNORED:
            return self.may_have(severity)
        is_ignored = would_ignore(source) or would_ignore(source / ANY_NAME)
        return is_ignored == (self is _Report.WARNINGS_OF_VALIDATE)


def _source_severity(task: TaskSpec, *, is_needed: bool) -> _Severity:
    """Decide how serious a missing source is. ``is_needed`` says that the task will read it.

    For example, if ``film.mp4`` is missing, a task with ``src: film.mp4`` gives:

    - ``ERROR`` without a condition;
    - ``ERROR_UNLESS_IGNORED`` with ``when: has_film``, if that variable is true;
    - nothing with a condition that needs a fact, since the source is then not checked.

    A missing installer is always a ``WARNING``.
    """
    has_only_installers = not BUILTINS[task.module].sources.required
    if has_only_installers or not is_needed:
        return _Severity.WARNING
    return _Severity.ERROR if _is_unconditional(task) else _Severity.ERROR_UNLESS_IGNORED


@pause_collector()
def known_param_problems(
    playbook: Playbook,
    discovery: Discovery,
    plans: Sequence[TargetPlan],
    schemas: CachedSchemas,
    *,
    is_run: bool,
) -> list[Problem]:
    """Validate params against built-in and cached plugin schemas, and check source files.

    A plugin without a cached schema is skipped. A template that needs more than
    variables matches any type. A run needs some sources that ``validate`` only warns about; see
    ``_source_severity``.
    """
    selected = _not_skipped(plans)
    plugins = discovery.names
    problems = _plugin_config_problems(playbook, discovery, schemas)
    needs_sources = {task.key for task in _source_readers(playbook, plugins, plans)}
    report = _Report.ERRORS_OF_A_RUN if is_run else _Report.ERRORS_OF_VALIDATE
    renderer = OfflineRenderer.shared_by(plans)
    for written in playbook.tasks:
        is_selected = written.key in selected
        is_unconditional = _is_unconditional(written)
        earlier_problems = len(problems)

        # From here on, `task` has its known values filled in if it is selected, and is
        # either unconditional or certain to run. Otherwise it stays as it was written.
        task = written
        try:
            if is_selected and (is_unconditional or is_certain_to_run(written, renderer)):
                task = prerender(written, renderer)
        except PreflightError as exc:
            problems.append(written.problem(exc.message))
        if is_selected:
            problems += _share_problems(task, renderer)

        if not is_builtin(task.module, plugins):
            if is_selected and is_unconditional:
                problems += _plugin_problems(task, discovery)
            errors = schemas.violations(task.module, "params_schema", task.params)
            problems += [task.problem(f"{task.module}: {message}") for message in errors]
            continue

        if has_template(written.params):  # the loader has validated literal params
            problems += _param_problems(task)
            # Of a loop, report only the first item with a mistake.
            if is_selected and len(problems) == earlier_problems:
                problems += islice(_later_item_problems(written, renderer), 1)
                problems += islice(_blank_path_problems(written, renderer), 1)

        if task.key in needs_sources:
            path = playbook.path
            problems += _task_source_problems(written, path, renderer, report, rendered=task)
            problems += _item_source_problems(written, path, plans, renderer, report)
    return problems


def _plugin_config_problems(
    playbook: Playbook, discovery: Discovery, schemas: CachedSchemas
) -> list[Problem]:
    """Validate the playbook's ``plugins``. A plugin that is used without an entry has no config."""
    plugins = discovery.names
    path = str(playbook.path)
    problems: list[Problem] = []
    unset: dict[str, dict[str, object]] = {
        task.module: {} for task in playbook.tasks if not is_builtin(task.module, plugins)
    }
    for name, config in {**unset, **playbook.plugins}.items():  # a config may be required
        if name in playbook.plugins and discovery.get(name) is None:
            hint = discovery.explain_missing(name)
            problems.append(Problem(f"plugins: unknown plugin {name!r}{hint}", file=path))
        errors = schemas.violations(name, "config_schema", config)
        problems += [Problem(f"plugins.{name}.config: {message}", file=path) for message in errors]
    return problems


def _later_item_problems(task: TaskSpec, renderer: OfflineRenderer) -> Iterator[Problem]:
    """Validate the params of a loop's items after the first, if a failure would count."""
    if task.for_each is None or not failure_counts(task):
        return
    for number, scope in later_items(task, renderer):
        try:
            message = _param_error(prerender_item(task, renderer, scope))
        except PreflightError as exc:
            message = exc.message
        if message:
            yield task.problem(f"item {number}: {message}")


def _blank_path_problems(task: TaskSpec, renderer: OfflineRenderer) -> Iterator[Problem]:
    """Report the items that are certain to delete at a path in which a variable is blank."""
    if task.tolerates_failure or task.on_change or not _DELETING_PARAMS & task.params.keys():
        return
    from preflight.run.inputs.blank_paths import BlankPaths

    paths = BlankPaths(task, renderer.scopes.of(task))
    for index, scope in certain_items(task, renderer):
        params = {name: renderer.value(value, scope) for name, value in task.params.items()}
        args = {name: param.value for name, param in params.items() if param.is_known}
        try:
            paths.refuse(index, args, BUILTINS[task.module].effects(args).deleting_paths)
        except PreflightError as exc:
            yield task.problem(exc.message)


def source_warnings(
    playbook: Playbook, discovery: Discovery, plans: Sequence[TargetPlan]
) -> Iterator[Problem]:
    """Report missing installers and ignored sources, which a clone may be missing on purpose."""
    renderer, report = OfflineRenderer.shared_by(plans), _Report.WARNINGS_OF_VALIDATE
    for task in _source_readers(playbook, discovery.names, plans):
        yield from _item_source_problems(task, playbook.path, plans, renderer, report)
        yield from _task_source_problems(task, playbook.path, renderer, report)


def sources_left_to_the_run(
    playbook: Playbook, discovery: Discovery, plans: Sequence[TargetPlan]
) -> Iterator[Problem]:
    """Report the missing sources that pass only because a local target might create them."""
    checked = {task.key for task in _source_readers(playbook, discovery.names, plans)}
    renderer, unchecked = OfflineRenderer.shared_by(plans), _not_skipped(plans) - checked
    for task in playbook.tasks:
        is_due = task.key in unchecked and is_builtin(task.module, discovery.names)
        if is_due and (reader := _enabled_reader(task, renderer)):
            yield from _missing_sources(
                reader, playbook.path, _Severity.WARNING, _Report.WARNINGS_OF_VALIDATE
            )


def _task_source_problems(
    task: TaskSpec,
    playbook: Path,
    renderer: OfflineRenderer,
    report: _Report,
    *,
    rendered: TaskSpec | None = None,
) -> Iterator[Problem]:
    """Report a task's missing sources that belong to ``report``, without later loop items.

    ``rendered`` saves rendering an unconditional task again.
    """
    severity = _source_severity(task, is_needed=True)
    if not report.may_have(severity):
        return
    reader = None  # the task whose params name the sources to check
    if not _is_unconditional(task):
        reader = _enabled_reader(task, renderer)
        if reader is None and _copies_a_template(task, playbook):
            # The task may never run, but its source is in the wrong folder anyway.
            reader, severity = task, _Severity.WARNING
    elif rendered is not None:
        reader = rendered
    else:
        with suppress(PreflightError):  # reported with the params
            reader = prerender(task, renderer)
    if reader is not None:
        yield from _missing_sources(reader, playbook, severity, report)


def _item_source_problems(
    task: TaskSpec,
    playbook: Path,
    plans: Sequence[TargetPlan],
    renderer: OfflineRenderer,
    report: _Report,
) -> Iterator[Problem]:
    """Report the first few missing sources of a loop's items that belong to ``report``."""
    if task.for_each is None:
        return
    builtin = BUILTINS[task.module]
    # If the controller is itself a target, an item may create the source of a later item.
    may_create_sources = builtin.creates_files and _has_local_target(plans)
    count = 0
    for item in source_items(task, builtin.sources.names, renderer):
        is_first = item.number == 1
        if is_first and _is_unconditional(task):
            continue  # _task_source_problems checks this item
        if not (item.is_enabled or _copies_a_template(item.task, playbook)):
            continue
        is_needed = item.is_certain and (is_first or not may_create_sources)
        severity = _source_severity(task, is_needed=is_needed)
        if not report.may_have(severity):
            continue
        for problem in _missing_sources(item.task, playbook, severity, report):
            yield problem
            count += 1
            if count == _MAX_MISSING:
                return


def _has_local_target(plans: Sequence[TargetPlan]) -> bool:
    return any(plan.host.transport == "local" for plan in plans)


def _copies_a_template(task: TaskSpec, playbook: Path) -> bool:
    """Return whether a source is only in ``templates``, which no condition would explain."""
    folders = task.folders(playbook)
    names = texts_in([task.params.get(param) for param in BUILTINS[task.module].sources.required])
    missing = (name for name in names if not os.path.exists(resolve_source(name, folders)))
    return any(is_only_in_templates(name, folders) for name in missing)


def _source_readers(
    playbook: Playbook, plugins: Collection[str], plans: Sequence[TargetPlan]
) -> Iterator[TaskSpec]:
    """Yield the selected built-in tasks whose sources must exist before the run.

    If the controller is itself a target, a task may create the sources of later tasks. The search
    therefore stops after the first task that may create files.
    """
    has_local_target = _has_local_target(plans)
    selected = _not_skipped(plans)
    for task in playbook.tasks:
        is_plugin = not is_builtin(task.module, plugins)
        if task.key in selected and not is_plugin:
            yield task
        if has_local_target and (is_plugin or BUILTINS[task.module].creates_files):
            return


def invalid_params(playbook: Playbook, plugins: Collection[str]) -> Iterator[Problem]:
    """Report literal params that a built-in module would reject on every target."""
    for task in playbook.tasks:
        if is_builtin(task.module, plugins) and not has_template(task.params):
            yield from _param_problems(task)


def _plugin_problems(task: TaskSpec, discovery: Discovery) -> Iterator[Problem]:
    """Report a plugin that is unusable, or that does not support the task's ``become``."""
    plugin = discovery.get(task.module)
    if plugin is None:
        return
    if plugin.problem:  # so it is unknown what it supports
        yield task.problem(plugin.problem)
    elif task.become is not None and not (task.tolerates_failure or may_become(plugin)):
        hint = "; if it already has that, run plugin list once"
        yield task.problem(become_refusal(task.module) + hint)


def unsupported_tasks(
    playbook: Playbook, discovery: Discovery, plans: Sequence[TargetPlan]
) -> Iterator[Problem]:
    """Report unconditional tasks that a target's declared platform or transport cannot run."""
    by_platform: dict[tuple[str, str], list[TargetPlan]] = {}
    for plan in plans:
        by_platform.setdefault((_runtime(plan.host), plan.host.transport), []).append(plan)
    renderers = {kind: OfflineRenderer.shared_by(group) for kind, group in by_platform.items()}
    selected, plugins = _not_skipped(plans), discovery.names
    reported: set[tuple[str, tuple[str, str]]] = set()  # one step speaks for a built-in action
    for task in playbook.tasks:
        written = (task.builtin_action or task).key
        may_be_empty = task.for_each == [] or isinstance(task.for_each, str)
        if task.key not in selected or not _is_unconditional(task):
            continue
        if task.tolerates_failure or may_be_empty:
            continue
        if not is_builtin(task.module, plugins):
            continue
        for kind, group in by_platform.items():
            if (written, kind) in reported:
                continue
            if message := _incompatibility(task, *kind, renderers[kind]):
                names = (plan.host.name for plan in group if task in plan.all_tasks)
                if listed := ", ".join(islice(names, 5)):
                    reported.add((written, kind))
                    yield task.problem(f"cannot run on {listed}: {message}")


def _incompatibility(
    task: TaskSpec, runtime: str, transport: str, renderer: OfflineRenderer
) -> str:
    """Return why a built-in or its params do not work on this platform, or an empty string."""
    builtin = BUILTINS[task.module]
    message = builtin.requires.incompatibility(task.module, runtime, transport)
    if message or not runtime or not isinstance(builtin.module, ValidatesOnRuntime):
        return message
    later = later_items(task, renderer) if failure_counts(task) else ()
    place = ""
    try:
        _validate_on(builtin.module, runtime, prerender(task, renderer))
        for number, scope in later:
            place = f"item {number}: "
            _validate_on(builtin.module, runtime, prerender_item(task, renderer, scope))
    except PreflightError as exc:
        return place + exc.message if isinstance(exc, ModuleError) else ""
    return ""


def _validate_on(module: ValidatesOnRuntime, runtime: str, task: TaskSpec) -> None:
    """Raise if the params fail only on this platform. Other mistakes are reported elsewhere."""
    try:
        if not has_template(task.params):
            module.validate(task.params, runtime)
    except ModuleError:
        if not _param_error(task):
            raise


def _runtime(host: Host) -> str:
    """Infer a host's runtime from the inventory; empty for SSH without a declared platform."""
    if host.transport == "none":
        return NO_SHELL
    if host.platform is not None:
        return WINDOWS if host.platform.os == "windows" else "posix-shell"
    local = WINDOWS if sys.platform == "win32" else "posix-shell"
    return {"local": local, "winrm": WINDOWS}.get(host.transport, "")


def _not_skipped(plans: Sequence[TargetPlan]) -> set[str]:
    """Return the keys of the tasks that the tags select for at least one target."""
    return {task.key for plan in plans for task in plan.tasks_of_run}


def _is_unconditional(task: TaskSpec) -> bool:
    return all(step.when in (None, True) for step in (task, *task.actions))


def is_certain_to_run(task: TaskSpec, renderer: OfflineRenderer) -> bool:
    """Return whether the variables make a task's conditions true, and a failure would count."""
    return failure_counts(task) and _is_first_item_enabled(task, renderer) is True


def _is_first_item_enabled(task: TaskSpec, renderer: OfflineRenderer) -> bool | None:
    """Return whether a task's first item runs, or ``None`` if the variables do not decide that."""
    items = renderer.for_each(task)
    if not items.is_known:
        return None
    first = next(renderer.item_scopes(task, items.value), None)
    if first is None:
        return None
    enabled = renderer.runs(task, first)
    return bool(enabled.value) if enabled.is_known else None


def conditional_param_problems(
    playbook: Playbook, discovery: Discovery, plans: Sequence[TargetPlan]
) -> Iterator[Problem]:
    """Report the bad values of tasks that may or may not run. They are no reason to refuse."""
    renderer, selected = OfflineRenderer.shared_by(plans), _not_skipped(plans)
    for task in playbook.tasks:
        if task.key not in selected or _is_unconditional(task):
            continue
        if not (has_template(task.params) and is_builtin(task.module, discovery.names)):
            continue
        if is_certain_to_run(task, renderer) or _may_exclude_bad_values(task, renderer):
            continue
        with suppress(PreflightError):  # the condition may guard against a template's error
            rendered = prerender(task, renderer)
            yield from _param_problems(rendered)


def _may_exclude_bad_values(task: TaskSpec, renderer: OfflineRenderer) -> bool:
    """Return whether a condition is false, or is about something that the params read."""
    decided = _is_first_item_enabled(task, renderer)
    if decided is not None:
        return not decided
    if task.action is not None:  # an input has another name outside its action
        return True
    templates = " ".join(_TEMPLATE.findall(" ".join(texts_in(task.params))))
    return not set(_NAME.findall(templates)).isdisjoint(_NAME.findall(str(task.when)))


def missing_keys(plans: Sequence[TargetPlan]) -> list[Problem]:
    """Report SSH private key files that do not exist on the controller."""
    names: dict[str, list[str]] = {}
    for plan in plans:
        for endpoint in (plan.host, *(plan.host.jump or ())):
            key = endpoint.private_key
            if key and "\n" not in key.strip() and not key.startswith(REFERENCE):
                names.setdefault(key, []).append(plan.host.name)
    return [
        Problem(f"the private_key {key} of {', '.join(hosts[:5])} was not found on the controller")
        for key, hosts in names.items()
        if not os.path.isfile(expand_user(key))
    ]


def _param_problems(task: TaskSpec) -> Iterator[Problem]:
    if message := _param_error(task):
        yield task.problem(message)


def _param_error(task: TaskSpec) -> str:
    """Return what is wrong with a task's params, as far as they are known, or an empty string."""
    builtin = BUILTINS[task.module]
    if has_template(task.params):  # some are rendered at run time
        params = task.params | dict.fromkeys(task.params.keys() & builtin.expressions, "{{ … }}")
        return describe_violations(params, builtin.params, templates=True)
    validate = builtin.validate or partial(bind, kind=builtin.params)
    try:
        validate(task.params)
    except ModuleError as exc:
        return exc.message
    return ""


def _source_error(task: TaskSpec, param: str, source: str, folders: Sequence[Path]) -> str:
    """Return why ``source`` cannot be used, or an empty string."""
    path = resolve_source(source, folders).absolute()
    builtin = BUILTINS[task.module]
    in_actions = ""
    if not os.path.exists(path):
        in_actions = missing_source_hint(param, source, folders, builtin.sources.templates)
    is_file = os.path.isfile(path)  # also False if permission is denied
    folder = builtin.sources.folder
    if folder and os.path.isdir(path):
        return ""
    if folder and not folder.accepts_file(task.params):
        looked = f"looked for {path}{case_hint(path) or in_actions or _clone_hint(path / ANY_NAME)}"
        hint = ParamAdvice.SINGLE_FILE if is_file else looked
        return f"{source!r} is not a folder on the controller; {hint}"
    if is_file:
        if param in ("src", "source") or os.path.getsize(path) <= MAX_FILE_BYTES:  # streamed
            return ""
        return f"{source!r} exceeds the limit of {MAX_FILE_BYTES // 2**20} MiB: copy it with src"
    if "://" in source:
        return f"must be a local file: use 'download' to fetch {source}"
    if os.path.isdir(path) or "*" in source:
        hint = "list each file with for_each, or copy a folder with 'sync'"
        return f"{source!r} is not a single file: {hint}"
    hint = case_hint(path) or in_actions or _missing_file_hint(source, path)
    return f"{source!r} was not found on the controller; looked for {path}{hint}"


def _clone_hint(path: Path) -> str:
    """Explain a source that is missing because Git ignores it, as in a fresh clone."""
    hint = f"; Git ignores it, so copy or build it first{Advice.SKIP_BY_TAG}"
    return hint if would_ignore(path) else ""


def _missing_file_hint(source: str, path: Path) -> str:
    """Suggest what to do about ``source``, which was looked for at ``path``."""
    from preflight.parsing.missing_file import in_nearby_folder, with_similar_name  # rarely needed

    start = Path(str(path).removesuffix(os.path.normpath(source)))
    if meant := in_nearby_folder(source, start):
        return f"; did you mean {meant}?"
    if hint := _clone_hint(path):
        return hint
    meant = with_similar_name(source, start)
    return f"; did you mean {meant}?" if meant else ""


def _enabled_reader(task: TaskSpec, renderer: OfflineRenderer) -> TaskSpec | None:
    """Return a conditional task, rendered, if the variables show that it needs its sources."""
    builtin = BUILTINS[task.module]
    if task.params.keys().isdisjoint(builtin.sources.names):
        return None
    if task.tolerates_failure or task.on_change or task.for_each is not None:
        return None
    enabled = renderer.runs(task, renderer.scopes.of(task))
    if enabled.is_known and enabled.value:
        with suppress(PreflightError):  # reported when the task runs
            return prerender(task, renderer)
    return None


def _missing_sources(
    task: TaskSpec, playbook: Path, severity: _Severity, report: _Report
) -> Iterator[Problem]:
    """Report each source of a rendered task that is missing or cannot be used."""
    params = BUILTINS[task.module].sources
    sources = [(name, text) for name in params.required for text in texts_in(task.params.get(name))]
    if report is _Report.WARNINGS_OF_VALIDATE:
        sources += [("source", text) for text in params.installers(task.params)]
    for name, source in sources:
        if not source or has_template(source):
            continue
        folders = task.folders(playbook)
        message = _source_error(task, name, source, folders)
        if message and report.has(severity, resolve_source(source, folders).absolute()):
            # Inside a built-in action, the mistake is in the task that uses the action.
            steps = (it for it in (task, *task.actions) if not is_builtin_action(it.file.parent))
            step = next(steps, task)
            if is_windows_path(source) and not os.path.exists(resolve_source(source, folders)):
                message += _target_path_hint(task.module, name, source, in_action=step is not task)
            message = for_inputs(message, task.builtin_inputs)
            yield step.problem(f"{name} {message}" if step is task else message)


def _target_path_hint(module: str, param: str, source: str, *, in_action: bool) -> str:
    """Say how to read a Windows path on the target instead of the controller."""
    if param != "src" or "remote_src" not in BUILTINS[module].params.__struct_fields__:
        return ""
    if source.startswith("\\\\"):
        return "; to let the target read a share, see 'preflight help network shares'"
    return "" if in_action else "; for a path on the target, write remote_src instead of src"


def _share_problems(task: TaskSpec, renderer: OfflineRenderer) -> Iterator[Problem]:
    """Report an invalid ``share`` under ``become``, unless the task is known to be skipped."""
    become = as_dict(task.become)
    if "share" not in become or "enabled" in become:
        return
    scope = renderer.scopes.of(task)
    share, enabled = renderer.value(become["share"], scope), renderer.runs(task, scope)
    if not (share.is_known and share.value) or (enabled.is_known and not enabled.value):
        return
    user, password = (str(become.get(name) or "") for name in ("user", "password"))
    if message := share_error(Become(share=str(share.value), user=user, password=password)):
        yield task.problem(message)
