"""Run one job, and answer the requests of the files in ``in_ansible/``."""

from __future__ import annotations

import re
import time
from pathlib import Path
from typing import Any

from preflight_ansible import guards, refusals, together
from preflight_ansible.folders import private_folder, run_folder
from preflight_ansible.job import Job
from preflight_ansible.process import Exit, Reply, Request, run_ansible
from preflight_ansible.remote import OPERATIONS, Remote
from preflight_ansible.report import Failure, Report, Task, place_of, written_parts
from preflight_ansible.results import Result, cause_of
from preflight_ansible.vault import password_pipes
from preflight_sdk import Context, Handle

_ERROR = re.compile(r"^(?:ERROR!|\[ERROR\]:) *", re.MULTILINE)
_ERROR_PLACE = re.compile(r"^Origin: (.+?:\d+)|appears to be in '(.+?)': line (\d+)", re.MULTILINE)
_MISSING_PYTHON = re.compile(r"interpreter|python[\d.]*: .*(not found|No such file)", re.IGNORECASE)
_NO_VAULT_PASSWORD = re.compile(r"no vault secrets|vault password must be", re.IGNORECASE)
_MAX_ERROR_LINES = 12


class _Stop(Exception):
    """Ansible must not go on."""


class Bridge:
    """One run of Ansible. After :meth:`run`, its attributes describe the outcome."""

    def __init__(self, job: Job, ctx: Context, handle: Handle) -> None:
        self._job = job
        self._ctx = ctx
        self._handle = handle
        self._remote = Remote(handle, job.become)
        self._module_cache = Path()
        self._play = guards.Play(machines=len(job.target.selection))
        self._masked: set[str] = set()
        self._step: guards.Step | None = None  # the step that the guards have allowed
        self.report = Report(handle.output, is_dry_run=job.is_dry_run)
        self.files_read: dict[str, float] = {}
        """When Ansible has last read each file or folder on the controller."""
        self.action_result: Result | None = None
        """What a single module has returned. The callback only sees a redacted copy."""
        self.warnings: list[str] = []
        self.may_have_acted = False
        self.error = ""
        """A refusal, or an error outside any task."""
        self.stopped_at: Task | None = None
        """The task at which a dry run has stopped, because it would write."""

    def run(self) -> None:
        job, ctx = self._job, self._ctx
        shared = run_folder(ctx.cache_dir, ctx.run.token)
        self._module_cache = shared.module_cache(job.cache_key())
        try:
            with (
                password_pipes(job.settings, job.params.vault_password) as (for_vault, pipes),
                shared.slot(ctx, self._handle),
                private_folder() as private,
            ):
                environment = job.environment(private, ctx.cache_dir) | for_vault
                ended = run_ansible(ctx, job.command(), environment, private, self._serve, pipes)
            if ended.code == 0:
                self.report.forget_failures()  # as after `meta: clear_host_errors`
            elif self.report.failure is None:  # some errors of an include reach no callback
                self.error = _error_of(ended)
        except _Stop:
            pass
        finally:
            self._remote.clean_up()

    def describe(self, failure: Failure) -> str:
        """Return the error of a failed task, with the fix if the cause is how we run Ansible."""
        cause = cause_of(failure.result)
        if _MISSING_PYTHON.search(cause) and not self._remote.has_python():
            return f"{failure.task}: {refusals.NO_PYTHON}"
        if "sudo: a password is required" in cause and not self._job.become:
            return f"{failure.task}: {refusals.SUDO_PASSWORD}"
        if _NO_VAULT_PASSWORD.search(cause):
            return f"{failure.task}: {refusals.VAULT_PASSWORD}"
        return str(failure)

    def _serve(self, request: Request) -> Reply:
        fields, job, report = request.fields, self._job, self.report
        if request.kind in OPERATIONS:
            return self._remote.serve(request, self._step)
        match request.kind:
            case "start":
                return Reply(job.for_hooks(self._module_cache))
            case "mask":
                for text in fields["texts"]:
                    if text not in self._masked:
                        self._masked.add(text)
                        self._handle.mask(text)
            case "plays":
                self._judge_order(**fields)
            case "play":
                return self._start_play(**fields)
            case "prompt":
                self._refuse(refusals.variable_prompt(fields["name"]), Task("vars_prompt"))
            case "task":
                for text in written_parts(fields.pop("written_name"), fields["path"]):
                    self._handle.mark_public(text)
                self._step = None
                report.start(**fields)
            case "step":
                self._allow(guards.Step(**fields))
            case "step_ended" if guards.needs_real_run(**fields):
                report.mark_unpredictable()
            case "action_result":
                self.action_result = fields["result"]
            case "item":
                report.finish_item(**fields)
            case "handler":
                report.note_handler(**fields)
            case "file_read":
                self.files_read[fields["path"]] = time.time()
            case "result":
                report.finish(**fields)
            case "variable_read" if fields["reason"] == "play_hosts":
                self._refuse_unless_allowed(together.refusal_of_play_hosts(fields["name"]))
            case "variable_read":
                self._refuse(self._refusal_of_variable(**fields))
            case "other_variable_read":
                self._refuse(refusals.variable_of_other_host(**fields))
            case "fact_read" if fields["host"] not in (job.target.name, *refusals.CONTROLLER_NAMES):
                self._refuse(refusals.facts_of_other_host(fields["name"]))
            case "end":
                report.rescued = fields["rescued"]
            case _:
                pass
        return Reply()

    def _allow(self, step: guards.Step) -> None:
        self._refuse(guards.refusal_of_step(step, self._job.target.name, self._job.login))
        for refusal in guards.refusals_in_play(step, self._play):
            self._refuse_unless_allowed(refusal)
        if self._job.is_dry_run and guards.would_write_in_dry_run(step):
            self.stopped_at = self.report.task
            raise _Stop
        if step.is_async and self._step is None:
            self.warnings.append(f"{self.report.task}: {refusals.ASYNC}")
        self._step = step
        self.may_have_acted |= not step.only_reads

    def _refusal_of_variable(self, reason: str, name: str) -> str:
        if reason == "secret":
            variable, _, reference = name.rpartition(" ")
            return refusals.literal_secret(variable, reference)
        if reason == "other_secret":
            return refusals.secret_of_other_host(*name.rsplit(" ", 2))
        return refusals.variable_not_passed(name)

    def _start_play(self, hosts: str, path: str, has_tasks: bool, values: dict[str, Any]) -> Reply:
        culprit = Task(f"the play for {hosts}", place_of(path))
        if has_tasks:
            self._refuse(guards.refusal_of_play(hosts, self._job.target.name), culprit)
        self._play = guards.Play(**values)
        is_allowed = together.refusal_of_play_hosts("").name in self._ctx.allowed
        is_right = is_allowed or self._play.machines <= 1
        return Reply({"refused_variables": () if is_right else together.PLAY_HOSTS})

    def _judge_order(self, plays: list[dict[str, Any]]) -> None:
        members = [(play["hosts"], play["machines"]) for play in plays]
        if found := together.refusal_of_order(members, self._job.target.members):
            index, refusal = found
            self._refuse_unless_allowed(refusal, Task(place_of(plays[index]["path"])))

    def _refuse_unless_allowed(
        self, refusal: together.Refusal, culprit: Task | None = None
    ) -> None:
        name, message = refusal
        if name not in self._ctx.allowed:
            advice = f". To allow this, add `ignore_warnings: [{name}]` to preflight's task"
            self._refuse(message if f"[{name}]" in message else message + advice, culprit)

    def _refuse(self, reason: str, culprit: Task | None = None) -> None:
        """Stop Ansible if there is a reason. A failed task would not do: a role can ignore it."""
        if reason:
            task = str(culprit or self.report.task)
            self.error = f"{task}: {reason}" if task else reason
            raise _Stop


def _error_of(ended: Exit) -> str:
    """Explain why Ansible has failed, although none of its tasks has."""
    text = _ERROR.split(ended.printed, maxsplit=1)[-1].strip()
    if not text:
        return f"ansible-playbook ended unexpectedly, with exit code {ended.code}"
    if _NO_VAULT_PASSWORD.search(ended.printed):
        return refusals.VAULT_PASSWORD
    lines = [line for line in text.splitlines() if line.strip()]
    if not _ERROR.search(ended.printed):  # a traceback ends with its cause
        return f"ansible-playbook failed: {lines[-1]}"
    message = "\n".join(lines[:_MAX_ERROR_LINES])
    if found := _ERROR_PLACE.search(text):
        return f"{place_of(found[1] or f'{found[2]}:{found[3]}')}: {message}"
    return message
