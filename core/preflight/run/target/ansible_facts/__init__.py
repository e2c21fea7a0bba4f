"""Gather Ansible's facts, such as ``ansible_os_family``, for the templates that read them.

They are separate from ``facts``: Ansible derives them from other sources, and some are slow, such
as ``fqdn`` on a machine without DNS. So one script asks only for those that a run mentions.

As in Ansible, a fact that a system does not have is left out, and so undefined. A fact that Ansible
would have, but whose value we cannot tell, is ``Unavailable``. It is undefined too, and the
error says why.
"""

from __future__ import annotations

from collections.abc import Collection

from preflight.interfaces.target import NO_SHELL, Target


async def collect_ansible_facts(target: Target, wanted: Collection[str]) -> dict[str, object]:
    """Return the ``wanted`` facts, which are named without ``ansible_``."""
    if not wanted or target.info.runtime_kind == NO_SHELL:
        return {}
    from preflight.run.target.ansible_facts import posix, windows
    from preflight.run.target.ansible_facts.report import Report, unknown

    system = windows if target.info.family == "windows" else posix
    result = await target.exec(system.script(wanted))
    if result.exit_code != 0:
        error = result.error_text.strip().partition("\n")[0] or f"exit code {result.exit_code}"
        return dict.fromkeys(wanted, unknown(f"gathering it failed ({error.strip()})"))
    facts = system.parse(Report(result.text))
    return {name: value for name, value in facts.items() if name in wanted}
