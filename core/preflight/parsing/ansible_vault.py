"""Values that Ansible Vault encrypted, which we cannot read.

Such a value is replaced by :data:`ENCRYPTED`, and merged like any other. So it hides the values of
weaker places, and a stronger place can override it. A template that reads it finds it undefined,
and one that renders the map around it fails instead of leaving the key out.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from preflight.parsing.nested import as_dict, as_list

ENCRYPTED = "{{ vars.encrypted_with_ansible_vault }}"
"""Stands for a value with the tag ``!vault``. As a template, it cannot pass for a password."""

VAULT_ADVICE = (
    "run preflight secret encrypt NAME, and set the variable to secret:NAME in a file that "
    "Ansible does not read; see preflight help passwords while you move"
)

ENCRYPTED_FILE_MESSAGE = (
    "is encrypted with Ansible Vault and is not read, so a default may take the place of its "
    f"values: for each of them, {VAULT_ADVICE}. Once all are overridden, end this warning with "
    "`warnings: {ansible_vault: ignore}` in preflight.yml"
)


def encrypted_message(name: str, advice: str = VAULT_ADVICE) -> str:
    """Say that a variable cannot be read, and what to do about it."""
    return f"{name} is encrypted with Ansible Vault, which preflight cannot read: {advice}"


def is_encrypted(value: object) -> bool:
    """Return whether a value is, or contains, one that Ansible Vault encrypted."""
    return value == ENCRYPTED or any(map(is_encrypted, as_dict(value).values() or as_list(value)))


def without_partial_lists(value: object) -> object:
    """Treat a list with an encrypted item as encrypted, since it can only be overridden whole."""
    if not is_encrypted(value):
        return value
    return {key: without_partial_lists(item) for key, item in as_dict(value).items()} or ENCRYPTED


def encrypted_paths(variables: Mapping[str, object]) -> Iterator[tuple[str, ...]]:
    """Yield the keys that lead to each encrypted value, or to the list that contains it."""
    for name, value in variables.items():
        if inner := as_dict(value):
            yield from ((name, *path) for path in encrypted_paths(inner))
        elif is_encrypted(value):
            yield (name,)
