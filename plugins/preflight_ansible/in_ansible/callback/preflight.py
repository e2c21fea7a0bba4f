"""The callback that reports plays, tasks and results to the plugin, and prints nothing."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import preflight_hooks
import preflight_plays
from ansible.plugins.callback import CallbackBase
from preflight_link import ask

# The plugin needs no other members of a role's results, which may be large.
_REPORTED = (
    *("changed", "failed", "skipped", "censored", "diff", "path", "dest", "rc", "warnings"),
    *("msg", "reason", "message", "stderr", "stdout", "module_stderr", "module_stdout"),
    *("failed_when_result", "changed_when_result", "assertion", "attempts", "failed_modules"),
)


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "stdout"
    CALLBACK_NAME = "preflight"

    def v2_playbook_on_play_start(self, play: Any) -> None:
        preflight_plays.report_start(play)

    def v2_playbook_on_vars_prompt(self, varname: str, *args: Any, **options: Any) -> None:
        ask("prompt", name=varname)

    def v2_playbook_on_task_start(self, task: Any, is_conditional: bool = False) -> None:
        written = getattr(task, "_ds", None)
        ask(
            "task",
            name=task.get_name(),
            written_name=str(written.get("name") or "") if isinstance(written, Mapping) else "",
            path=task.get_path(),
            action=task.action,
            depends_on_check_mode="ansible_check_mode" in str(task.when),
        )

    def v2_playbook_on_notify(self, handler: Any, host: Any) -> None:
        ask("handler", key=handler._uuid, name=handler.get_name())

    def v2_playbook_on_handler_task_start(self, task: Any) -> None:
        ask("handler", key=task._uuid, name="")
        self.v2_playbook_on_task_start(task)

    def v2_runner_on_ok(self, result: Any) -> None:
        self._report("ok", result)

    def v2_runner_on_failed(self, result: Any, ignore_errors: bool = False) -> None:
        self._report("ignored" if ignore_errors else "failed", result)

    def v2_runner_on_skipped(self, result: Any) -> None:
        self._report("skipped", result)

    def v2_runner_on_unreachable(self, result: Any) -> None:
        self._report("ignored" if _part(result, "task").ignore_unreachable else "failed", result)

    def v2_runner_item_on_ok(self, result: Any) -> None:
        self._report_item("ok", result)

    def v2_runner_item_on_failed(self, result: Any) -> None:
        self._report_item("failed", result)

    def v2_runner_item_on_skipped(self, result: Any) -> None:
        self._report_item("skipped", result)

    def v2_playbook_on_stats(self, stats: Any) -> None:
        ask("end", rescued=sum(stats.rescued.values()))

    def _report(self, status: str, result: Any) -> None:
        ask("result", status=status, result=_members(result))

    def _report_item(self, status: str, result: Any) -> None:
        label = self._get_item_label(_part(result, "result"))
        ask("item", status=status, result={**_members(result), "label": label})


def _members(result: Any) -> dict[str, object]:
    action = _part(result, "task").action.rpartition(".")[2]
    is_whole = action == "debug" or bool(preflight_hooks.job["module"])
    members = {
        name: value
        for name, value in _part(result, "result").items()
        if name in _REPORTED or (is_whole and not name.startswith(("_ansible", "invocation")))
    }
    if root_cause := _root_cause(getattr(result, "exception", None)):
        members["root_cause"] = root_cause
    return members


def _root_cause(exception: object) -> str:
    """Return the first error of a chain. Since 2.19, a module's ``msg`` may leave that out."""
    event = getattr(exception, "event", None)
    while (chain := getattr(event, "chain", None)) and chain.follow:
        event = chain.event
    return getattr(event, "msg", "")


def _part(result: Any, name: str) -> Any:
    """Return a result's ``task`` or ``result``, whose names had an underscore before 2.19."""
    return getattr(result, name if hasattr(type(result), name) else f"_{name}")
