"""Resolve secret references in the login credentials of inventory hosts."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import cast

import msgspec

from preflight import debug_log
from preflight.plan.secrets import host_secrets
from preflight.project.inventory.hosts import Host, Jump
from preflight.project.untemplated import CREDENTIAL_FIELDS
from preflight.secrets.identities import secret_error
from preflight.templating.scope import REFERENCE

SecretLookup = Callable[[str], str | None]


def names_in_host(host: Host | Jump) -> Iterator[str]:
    """Yield the names of the secrets that a host and its jump hosts use."""
    for field in CREDENTIAL_FIELDS:
        reference = cast("str", getattr(host, field))
        if reference.startswith(REFERENCE):
            yield reference.removeprefix(REFERENCE)
    if isinstance(host, Host):
        for hop in host.jump or ():
            yield from names_in_host(hop)


def resolve_credentials(host: Host, find: SecretLookup) -> Host:
    """Replace secret references with their values. Raises :class:`PreflightError`."""
    resolved = _resolve(host, find) if any(names_in_host(host)) else host
    for secret in host_secrets(resolved):  # includes plaintext passwords from the inventory
        debug_log.hide(secret)
    return resolved


def without_credentials(host: Host) -> Host:
    """Blank the credentials that refer to secrets, for callers that do not log in."""
    return resolve_credentials(host, lambda _: "")


def _resolve(host: Host, find: SecretLookup) -> Host:
    jump = host.jump and tuple(
        _resolve(hop, find)
        if isinstance(hop, Host)
        else msgspec.structs.replace(hop, **_credentials(hop, find))
        for hop in host.jump
    )
    return msgspec.structs.replace(host, jump=jump, **_credentials(host, find))


def _credentials(host: Host | Jump, find: SecretLookup) -> dict[str, str]:
    resolved: dict[str, str] = {}
    for field in CREDENTIAL_FIELDS:
        reference = cast("str", getattr(host, field))
        value = find(reference.removeprefix(REFERENCE)) if reference.startswith(REFERENCE) else None
        if field == "private_key" and value and "-----BEGIN" not in value:
            hint = "encrypt the key's file with: preflight secret encrypt NAME --from-file FILE"
            raise secret_error(f"{reference} is not a private key: {hint}")
        if value is not None:
            # Drop the trailing newline that an editor adds.
            resolved[field] = value.rstrip("\r\n")
    return resolved
