"""The lookup that stands in for a variable which a task must not read."""

from __future__ import annotations

from typing import Any

from ansible.plugins.lookup import LookupBase
from preflight_link import ask


class LookupModule(LookupBase):
    def run(self, terms: Any, variables: Any = None, **options: Any) -> list[str]:
        reason, name = terms
        ask("variable_read", reason=reason, name=bytes.fromhex(name).decode())
        return []  # not reached, because the plugin kills Ansible
