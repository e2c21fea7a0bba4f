"""Collect the login and ``become`` secrets of plans, so they are masked from the start."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

from preflight.errors import ConfigError, PreflightError
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.hosts import Host, Jump
from preflight.project.playbook.scopes import Scopes
from preflight.templating.scope import Scope, refuse_secret
from preflight.templating.template import render


def login_secrets(
    plans: Iterable[TargetPlan], find: Callable[[str], str | None] = refuse_secret
) -> Iterator[str]:
    """Yield every credential that is known before a target is contacted.

    A password that depends on facts is masked when its task starts. ``find`` decrypts secrets.
    """
    for plan in plans:
        yield from host_secrets(plan.host)
        scopes = Scopes(Scope(vars=plan.vars, target=plan.names(), secret=find))
        tasks = [task for task in plan.all_tasks if _password(task.become)]
        unique = {(task.action and task.action.key, _password(task.become)): task for task in tasks}
        for task in unique.values():
            with suppress(PreflightError, ConfigError):
                yield str(render(_password(task.become), scopes.of(task)) or "")


def host_secrets(host: Host | Jump) -> Iterator[str]:
    """Yield the passwords and inline keys of a host and its jump hosts."""
    credentials = (host.password, host.private_key_passphrase, _inline_key(host.private_key))
    yield from (secret for secret in credentials if secret)
    if isinstance(host, Host):
        if host.sudo_password:
            yield host.sudo_password
        for hop in host.jump or ():
            yield from host_secrets(hop)


def _inline_key(private_key: str) -> str:
    """Return an inline private key, or an empty string for a path, which is not secret."""
    return private_key if "\n" in private_key.strip() else ""


def _password(become: dict[str, object] | None) -> str:
    return str((become or {}).get("password") or "")
