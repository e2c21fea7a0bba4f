"""The plugin's handlers."""

from __future__ import annotations

from preflight_ansible.params import Params, load_params
from preflight_sdk import ApplyResult, CheckResult, Context, Handle


class Ansible:
    """Run Ansible's playbooks, roles and modules unchanged."""

    name = "ansible"
    version = "1.0.0"
    params = Params
    supports_become = True
    max_concurrency = 1

    def check(self, ctx: Context, args: dict[str, object], handle: Handle) -> CheckResult:
        load_params(args)
        return CheckResult(False, error="this version cannot run Ansible yet")

    def apply(self, ctx: Context, args: dict[str, object], handle: Handle) -> ApplyResult:
        load_params(args)
        return ApplyResult(error="this version cannot run Ansible yet")
