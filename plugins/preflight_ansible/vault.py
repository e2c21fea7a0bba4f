"""Give Ansible the task's Vault password through pipes, in place of its prompts."""

from __future__ import annotations

import os
from collections.abc import Generator
from contextlib import contextmanager

from preflight_ansible import refusals
from preflight_ansible.settings import Settings
from preflight_sdk import InvalidParams

_MAX_BYTES = 4096  # which every pipe holds without a reader


def require_password(settings: Settings, has_password: bool) -> None:
    """Raise InvalidParams if ``vault_identity_list`` has a prompt that nothing answers."""
    if not has_password and any(map(_is_prompt, settings.vault_ids)):
        raise InvalidParams(refusals.VAULT_PASSWORD)


@contextmanager
def password_pipes(
    settings: Settings, password: str
) -> Generator[tuple[dict[str, str], list[int]]]:
    """Yield the environment variables for Ansible, and the descriptors that it must inherit."""
    require_password(settings, bool(password))
    if not password:
        yield {}, []
        return
    if len(password.encode()) > _MAX_BYTES:
        raise InvalidParams(f"vault_password has more than {_MAX_BYTES} bytes: check the secret")
    identities, pipes = list(settings.vault_ids), list[int]()
    if not any(map(_is_prompt, identities)):
        identities.append("prompt")
    try:
        for index, identity in enumerate(identities):
            if _is_prompt(identity):
                reader, writer = os.pipe()
                pipes.append(reader)
                os.write(writer, password.encode())
                os.close(writer)
                identities[index] = f"{identity.removesuffix('prompt')}/dev/fd/{reader}"
        yield {"ANSIBLE_VAULT_IDENTITY_LIST": ",".join(identities)}, pipes
    finally:
        for pipe in pipes:
            os.close(pipe)


def _is_prompt(identity: str) -> bool:
    return identity.rpartition("@")[2] == "prompt"
