"""The plugin's handlers. They import the rest late, since it cannot be imported on Windows."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from preflight_ansible import refusals
from preflight_ansible.installation import AnsibleMissing, find_ansible_playbook
from preflight_ansible.job import Job
from preflight_ansible.params import Params, load_params
from preflight_ansible.settings import read_settings
from preflight_sdk import ApplyResult, CheckResult, Context, Handle, InvalidParams, ValidateResult

if TYPE_CHECKING:
    from preflight_ansible.scan import Scanner


class Ansible:
    """Run Ansible's playbooks, roles and modules unchanged."""

    name = "ansible"
    version = "1.0.0"
    params = Params
    supports_become = True
    becomes_on_demand = True  # Ansible may have a password that preflight does not
    needs_inventory = True
    max_concurrency = 1

    _login = ""

    def validate(self, ctx: Context, args: dict[str, object]) -> ValidateResult:
        return self._scanner.validate(ctx, args)

    @cached_property
    def _scanner(self) -> Scanner:
        from preflight_ansible.scan import Scanner  # slow, and a target's process never needs it

        return Scanner()

    def check(self, ctx: Context, args: dict[str, object], handle: Handle) -> CheckResult:
        job = self._job(ctx, args, handle, is_dry_run=True)
        if ctx.apply_follows:
            # Check mode would double the time, and can find nothing where a real run acts.
            return CheckResult(cannot_predict=True)
        from preflight_ansible.run_task import predict

        return predict(job, ctx, handle)

    def apply(self, ctx: Context, args: dict[str, object], handle: Handle) -> ApplyResult:
        job = self._job(ctx, args, handle, is_dry_run=False)
        from preflight_ansible.run_task import perform

        return perform(job, ctx, handle)

    def _job(
        self, ctx: Context, args: dict[str, object], handle: Handle, *, is_dry_run: bool
    ) -> Job:
        params = load_params(args)
        if handle.info.runtime_kind != "posix-shell":
            raise InvalidParams(refusals.NOT_POSIX)
        try:
            program = find_ansible_playbook()
        except AnsibleMissing as error:
            raise InvalidParams(str(error)) from None
        self._login = self._login or ctx.inventory.login
        if not self._login:
            self._login = handle.run_command("id -un", as_login=True, check=True).stdout.strip()
        return Job(
            program,
            read_settings(ctx, program),
            params,
            is_dry_run,
            ctx.inventory,
            self._login,
            ctx.become,
        )
