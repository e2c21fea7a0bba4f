"""Find the secrets that a cluster's workers need, and whether they would travel unencrypted."""

from __future__ import annotations

import socket
from contextlib import suppress
from urllib.parse import urlsplit

from preflight.errors import ConfigError, PreflightError
from preflight.plan.planner import TargetPlan
from preflight.plan.secrets import login_secrets
from preflight.project.playbook.ad_hoc import PASSWORD_VARIABLE
from preflight.project.playbook.model import Playbook
from preflight.secrets.usage import used_names
from preflight.secrets.vault import Vault
from preflight.templating.ansible_names import CREDENTIALS
from preflight.templating.scope import REFERENCE, has_template
from preflight.warnings import NamedWarning, Warn


def secrets_of(plan: TargetPlan, vault: Vault, playbook: Playbook) -> list[str]:
    """Return the passwords that a plan holds, and the secrets that its tasks are known to read."""
    secrets = list(login_secrets([plan], vault.find))
    for name in (PASSWORD_VARIABLE, *CREDENTIALS):
        value = plan.vars.get(name)
        if isinstance(value, str) and not (value.startswith(REFERENCE) or has_template(value)):
            secrets.append(value)
    for name in used_names([plan], vault.names, playbook):
        with suppress(ConfigError, PreflightError):  # its task reports that
            data = vault.value(name) or ""
            secrets.append(data if isinstance(data, str) else data.decode(errors="replace"))
    return list(filter(None, secrets))


def unencrypted_hop(scheduler: str, node: str) -> str:
    """Return the first address on the way to ``node`` that is another computer's and lacks TLS.

    Messages go from this computer to the scheduler, and from there to the node. Blocks.
    """
    is_scheduler_here = _is_this_computer(_host(scheduler))
    if not (is_scheduler_here or _is_encrypted(scheduler)):
        return scheduler
    is_beside_scheduler = _host(node) == _host(scheduler) or (
        is_scheduler_here and _is_this_computer(_host(node))
    )
    return "" if is_beside_scheduler or _is_encrypted(node) else node


def unencrypted_warning(what: str, hop: str) -> NamedWarning:
    return Warn.CLUSTER_UNENCRYPTED.saying(
        f"--cluster would send {what} unencrypted to {hop}: start the cluster with tls:// addresses"
    )


def _is_encrypted(address: str) -> bool:
    return address.startswith(("tls://", "wss://"))


def _host(address: str) -> str:
    return urlsplit(address if "://" in address else f"tcp://{address}").hostname or ""


def _is_this_computer(host: str) -> bool:
    """A socket can be bound only to an address of this computer. Nothing is sent."""
    with suppress(OSError, UnicodeError):
        for family, kind, _, _, address in socket.getaddrinfo(host, 0, type=socket.SOCK_STREAM):
            with suppress(OSError), socket.socket(family, kind) as probe:
                probe.bind(address)
                return True
    return False
