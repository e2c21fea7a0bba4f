"""Evaluate ``changed_when`` and ``failed_when``, and build the results for ``register``."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import cast

from msgspec.structs import replace

from preflight.errors import ErrorParts, ModuleError, PreflightError, Reason
from preflight.events import to_json
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Module, TaskContext
from preflight.interfaces.target import DEFAULT_KEEP_BYTES, ExecResult
from preflight.parsing.nested import as_dict, texts_in
from preflight.project.playbook.model import TaskSpec
from preflight.redaction import contains_secret
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.state.digests import Digests
from preflight.templating.results import OUTPUT_FIELDS, UNKNOWN, Result, Unavailable
from preflight.templating.template import evaluate_condition, render

_TRUNCATED = Unavailable(
    Reason.TEMPLATE_ERROR,
    f"is incomplete: the command printed more than {DEFAULT_KEEP_BYTES // 2**20} MiB; "
    "filter its output on the target",
)
_NOT_STORED = Unavailable(
    Reason.TEMPLATE_ERROR,
    "is unknown in a retry, because its task finished in an earlier run: use apply, or set "
    "'read_only: true' on that task if it changes nothing",
)
_SKIPPED_SINCE = Unavailable(
    Reason.TEMPLATE_ERROR,
    "is missing the items that an earlier run changed, because its task was skipped: "
    "apply both tasks",
)
_PLUGIN_FIELDS = ("message", "data")
_MAX_PLUGIN_BYTES = 16 * 2**20
_TOO_LARGE = Unavailable(
    Reason.TEMPLATE_ERROR,
    f"was not kept: the plugin returned more than {_MAX_PLUGIN_BYTES // 2**20} MiB for this task",
)
_PLUGIN_NOT_STORED = Unavailable(
    Reason.TEMPLATE_ERROR,
    "is unknown in a retry, because its task finished in an earlier run: use apply",
)


class _Incomplete(dict[str, object]):
    """The data of a check, to which its apply may add."""

    def __missing__(self, key: str) -> object:
        return UNKNOWN


class TaskResults:
    """The command results of one task by item index. A task without a loop has only item 0."""

    def __init__(self, inputs: TaskInputs, *, dry_run: bool) -> None:
        self.spec = inputs.spec
        self.commands: dict[int, ExecResult] = {}
        self.readings: dict[int, dict[str, object]] = {}  # from a module that only reads
        self._inputs = inputs
        self._scope = inputs.scope
        self._items = inputs.items
        self._dry_run = dry_run
        self._is_command = inputs.module.is_command
        self._is_plugin = inputs.is_plugin
        self._messages: dict[int, str] = {}
        self._data: dict[int, dict[str, object]] = {}
        self._recorded_bytes = 0
        self.is_open_by_item: dict[int, bool] = {}
        """For each item that a dry run would apply, whether it may turn out to change nothing."""

    @property
    def is_open(self) -> bool:
        """Whether a dry run would apply the task, but has not predicted a change of any item."""
        return bool(self.is_open_by_item) and all(self.is_open_by_item.values())

    def record(self, index: int, message: str, data: dict[str, object]) -> None:
        """Keep what a plugin has answered. An apply adds to what its check said."""
        if not self.spec.register:
            return
        self._recorded_bytes += len(to_json([message, data]))
        if self._recorded_bytes <= _MAX_PLUGIN_BYTES:
            self._messages[index] = message or self._messages.get(index, "")
            self._data[index] = self._data.get(index, {}) | data

    def forget(self, index: int) -> None:
        """Discard a plugin's answer for an item that is checked again."""
        if index in self._data and self._recorded_bytes <= _MAX_PLUGIN_BYTES:
            self._recorded_bytes -= len(to_json([self._messages.pop(index), self._data.pop(index)]))

    def evaluate(self, condition: str | bool, index: int, command: ExecResult) -> bool:
        """Evaluate a condition on the result of one item's command."""
        name = self.spec.result_name
        names: dict[str, object] = {name: Result(name, _output_fields(command))}
        if self.spec.for_each is not None:
            names |= {self.spec.loop_var: self._items.loop.values[index], "index": index}
        return evaluate_condition(condition, replace(self._scope, item=names))

    def build(
        self,
        status: str,
        items: Sequence[str],
        *,
        after_pending: bool,
        changed_earlier: Collection[int] = (),
    ) -> Result:
        """Return the result of the finished task, given its status and those of its items.

        ``after_pending`` means that a dry run left changes unapplied, so a failure proves nothing.
        ``changed_earlier`` holds the indexes of the items that a retried run has changed.
        """
        name = self.spec.register
        if after_pending and "ignored" in (status, *items):
            return Result.unknown(name)
        if self.spec.for_each is None:
            return Result(name, self._fields(status, 0), self._secrets_in_output(()))
        results = [
            Result(
                f"{name}.results[{index}]",
                {"item": self._items.loop.values[index], **self._fields(item_status, index)},
            )
            for index, item_status in enumerate(items)
        ]
        fields = (
            _status_fields(status)
            | self._unpredictable(status, is_open=self.is_open)
            | {"results": results}
        )
        for index in changed_earlier:
            results[index] = results[index].replace(changed=True)
            fields["changed"] = True
        if "ignored" in items:
            fields["failed"] = True
        values = self._items.loop.values if items else ()
        return Result(name, fields, self._secrets_in_output(values))

    def _secrets_in_output(self, loop_values: Sequence[object]) -> list[str]:
        """Return the names of the task's own secrets that a reader of its result may get.

        The project's other secrets do not count, since a short one may be any word.
        """
        names = self._inputs.secrets | self._items.secrets
        if self._data or self._messages:
            with suppress(PreflightError):  # the plugin has then not started
                render(self._inputs.module.config, self._scope.root.tracking_secrets(names))
        if not (names and self.spec.register):
            return []
        outputs = [[each.text, each.error_text] for each in self.commands.values()]
        others = [*self.readings.values(), *self._messages.values(), *self._data.values()]
        text = "\n".join(texts_in([outputs, others, list(loop_values)]))
        return [name for name in names if contains_secret(text, self._scope.secret(name))]

    def reading_digests(self, digests: Digests) -> dict[str, str]:
        """Return a digest of each field that a registered reading found, over all of its items."""
        if not (self.spec.read_only and self.spec.register):
            return {}
        values: dict[str, list[object]] = {}
        outputs = {index: _output_fields(command) for index, command in self.commands.items()}
        for index, fields in sorted((outputs | self.readings).items()):
            for name, value in fields.items():
                values.setdefault(name, []).append([index, value])
        return digests.of(values)

    def _fields(self, status: str, index: int) -> dict[str, object]:
        output = _output_fields(self.commands[index]) if index in self.commands else {}
        return (
            _status_fields(status)
            | output
            | self.readings.get(index, {})
            | self._plugin_fields(status, index)
            | self._unpredictable(status, is_open=self.is_open_by_item.get(index, False))
        )

    def _plugin_fields(self, status: str, index: int) -> dict[str, object]:
        if not self._is_plugin or status == "skipped":
            return {}
        if self._recorded_bytes > _MAX_PLUGIN_BYTES:
            return dict.fromkeys(_PLUGIN_FIELDS, _TOO_LARGE)
        data = self._data.get(index, {})
        if self._dry_run and status == "changed":
            item = "" if self.spec.for_each is None else f".results[{index}]"
            known = Result(f"{self.spec.register}{item}.data", _Incomplete(data))
            return {"message": UNKNOWN, "data": known}
        return {"message": self._messages.get(index, ""), "data": data}

    def _unpredictable(self, status: str, *, is_open: bool) -> dict[str, object]:
        """Return the fields that depend on an apply that a dry run left out.

        For a command that has not run, these include whatever depends on ``changed_when`` or
        ``ignore_errors``. A ``default`` in a template does not replace such an unknown value.
        """
        if not self._dry_run or status != "changed":
            return {}
        names: list[str] = [*OUTPUT_FIELDS] if self._is_command else []
        if self.spec.changed_when is not None or is_open:
            names.append("changed")
        if self.spec.tolerates_failure:
            names += ["changed", "failed"]
        return dict.fromkeys(names, UNKNOWN)


class ReadingModule:
    """Wraps a module that only reads, to capture what its check finds."""

    def __init__(self, module: Module, results: TaskResults) -> None:
        self._module = module
        self._results = results

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Run the module's check."""
        check = await self._module.check(args, ctx)
        self._results.readings[ctx.item_index] = as_dict(check.state)
        return check

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Run the module's apply."""
        return await self._module.apply(args, ctx)


class HealthCheckPlugin:
    """Wraps the plugin of a health check, so that it fails where it would make a change."""

    def __init__(self, module: Module) -> None:
        self._module = module

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        check = await self._module.check(args, ctx)
        if check.cannot_predict and not check.changes:  # which is no finding
            raise ModuleError(check.message or "the plugin cannot tell without an apply")
        if check.needs_change:
            raise ModuleError(check.message or "the plugin would make a change", Reason.UNHEALTHY)
        return check

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        return ApplyResult(message=(await self.check(args, ctx)).message, changed=False)


class CommandModule:
    """Wraps ``shell`` or ``powershell`` to capture the result and apply the task's conditions."""

    def __init__(self, module: Module, results: TaskResults) -> None:
        self._module = module
        self._results = results
        self._spec = results.spec

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Run the module's check, and then the command itself if it is ``read_only``."""
        check = await self._module.check(args, ctx)
        if self._spec.read_only and check.needs_change:
            ran = await self.apply(args, ctx)
            return CheckResult(
                needs_change=False, message=ran.message, message_facts=ran.message_facts
            )
        return check

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Run the command. ``failed_when`` replaces only the test of its exit code."""
        spec, results, index = self._spec, self._results, ctx.item_index
        finished: list[ExecResult] = []
        results.commands.pop(index, None)  # from an earlier attempt
        if spec.tolerates_failure or spec.failed_when is not None:
            ctx = replace(ctx, accepts_result=partial(self._accepts, index))
        try:
            applied = await self._module.apply(args, replace(ctx, on_command=finished.append))
        except ModuleError as exc:
            if spec.failed_when is None or not finished or exc.reason is not Reason.MODULE_ERROR:
                raise
            applied = ApplyResult(message=exc.message)
        finally:
            if finished and spec.register:
                results.commands[index] = finished[0]
            if finished and self._reports_change(index, finished[0]):
                ctx.pipeline.on_changed()
        if spec.failed_when is not None and results.evaluate(spec.failed_when, index, finished[0]):
            cause, ending = applied.message, f"failed_when: {spec.failed_when}"
            parts = ErrorParts(exit_code=finished[0].exit_code, cause=cause, ending=ending)
            raise ModuleError(f"{cause} ({ending})").with_parts(parts)
        if spec.changed_when is None:
            return applied
        return replace(applied, changed=results.evaluate(spec.changed_when, index, finished[0]))

    def _accepts(self, index: int, command: ExecResult) -> bool:
        """Return whether the run goes on after this result, so that the command counts as done."""
        if self._spec.tolerates_failure or (condition := self._spec.failed_when) is None:
            return True
        try:
            return not self._results.evaluate(condition, index, command)
        except PreflightError:  # reported by the apply
            return False

    def _reports_change(self, index: int, command: ExecResult) -> bool:
        """Evaluate ``changed_when`` even for a failed command, whose repetition may not say so."""
        condition = self._spec.changed_when
        try:
            return condition is not None and self._results.evaluate(condition, index, command)
        except PreflightError:
            return True


def absent_results(tasks: Sequence[TaskSpec], earlier: Mapping[str, str]) -> dict[str, Result]:
    """Return the results that ``tasks`` read from tasks outside the plan.

    These finished in a retried run, with the statuses in ``earlier``, or were excluded by tags.
    """
    planned = {task.key for task in tasks}
    results: dict[str, Result] = {}
    for task in tasks:
        for key in task.reads.keys() - planned:
            fields = _status_fields(earlier.get(key, "skipped"))
            if fields["skipped"]:
                fields["results"] = []
            else:
                fields.update(dict.fromkeys((*OUTPUT_FIELDS, "results"), _NOT_STORED))
                fields.update(dict.fromkeys(_PLUGIN_FIELDS, _PLUGIN_NOT_STORED))
            results[key] = Result(task.reads[key], fields)
    return results


def silent_success(name: str) -> Result:
    """Return the result of a command that has changed nothing, and printed nothing."""
    command = ExecResult(stdout=b"", stderr=b"", exit_code=0)
    return Result(name, _status_fields("ok") | _output_fields(command))


def with_earlier_changes(
    result: Result, items: Collection[str], digests: Digests
) -> tuple[Result, bool]:
    """Mark a result, and the loop ``items`` with these digests, as changed by an earlier run.

    Also return whether that restores all that a handler could have read in that run.

    A handler that is left over from an earlier run may read the result of the task that triggered
    it. The output and the list of items in that result come from the current run, so the operator
    gets a warning. If the current run skips the loop, reading the loop's ``results`` fails.
    """
    result = result.replace(changed=True)
    names = set(result)  # `in` on the result itself would read the field
    if "results" not in names:
        return result, "rc" not in names
    wanted = set(items)
    try:
        entries = cast("list[Result]", result["results"])
        found = [digests.of_value(entry["item"]) for entry in entries]
    except PreflightError:  # the handler fails in the same way if it reads them
        return result, True
    if result["skipped"] and not entries:
        return result.replace(results=_SKIPPED_SINCE), True
    entries = [
        entry.replace(changed=True) if digest in wanted else entry
        for entry, digest in zip(entries, found, strict=True)
    ]
    return result.replace(results=entries), bool(wanted) and wanted <= set(found)


def _status_fields(status: str) -> dict[str, object]:
    return {
        "changed": status in ("changed", "partly_changed"),
        "failed": status in ("failed", "cancelled", "ignored", "partly_changed"),
        "skipped": status == "skipped",
    }


def _output_fields(command: ExecResult) -> dict[str, object]:
    fields: dict[str, object] = {"rc": command.exit_code}
    for stream, raw in (("stdout", command.text), ("stderr", command.error_text)):
        text = raw.replace("\r\n", "\n").rstrip("\n")
        lines = text.split("\n") if text else []
        fields[stream] = _TRUNCATED if command.truncated else text
        fields[f"{stream}_lines"] = _TRUNCATED if command.truncated else lines
    return fields
