"""Decrypt the secrets of a refresh, without ever waiting for the operator.

The refresh process has no terminal, and waiting for an answer would stop every machine. A prompt,
such as for the key's passphrase, is therefore answered only from the answers that came with the
orders. Any other prompt fails, and is remembered. The console receives it with the order's result,
and can send the order again with the answer.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cached_property

from preflight import debug_log
from preflight.errors import ConfigError, PreflightError
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, host_selector, merge_vars, select
from preflight.secrets.hosts import resolve_credentials
from preflight.secrets.prompts import no_prompt
from preflight.secrets.sudo import SudoPasswords
from preflight.secrets.vault import Vault
from preflight.secrets.whole_playbook import readable_secrets
from preflight.watch.refresh.messages import Order


class Credentials:
    """The secrets of one batch of orders. ``earlier_key`` was unlocked for the previous batch."""

    def __init__(
        self, project: Project, answers: Mapping[str, str], identity: str, earlier_key: str
    ) -> None:
        self.open_question = ""
        """The latest prompt that had no answer, from any order of the batch."""
        self._project = project
        self._answers = answers
        self._identity = identity
        self._vaults: list[Vault] = []
        self._needs_passphrase = False

        # Unlocking a key with a passphrase takes a second of CPU time, so the previous batch's key
        # is kept. But the key file may have been replaced, and wins if it needs no passphrase.
        self._inherited_key = ""
        if earlier_key:
            key_file = Vault(project.secrets, project.folder, identity=identity)
            self._inherited_key = key_file.reread_key() or earlier_key
        self._login_vault = self.new_vault({})

    def unlocked_key(self) -> str:
        """Return the text of the private key, or "" if no vault has needed it yet."""
        for vault in self._vaults:
            if vault.keys_text:
                return vault.keys_text
        return self._inherited_key

    def new_vault(
        self, secret_vars: Mapping[str, str], ask: Callable[[str], str] | None = None
    ) -> Vault:
        """Return a vault that need not unlock the key, if another vault has already done so."""
        vault = Vault(
            self._project.secrets,
            self._project.folder,
            ask=ask or self._answer,
            variables=secret_vars,
            identity=self.unlocked_key() or self._identity,
        )
        self._vaults.append(vault)
        return vault

    @cached_property
    def secrets_to_mask(self) -> list[str]:
        """The typed secrets, and those of the project that the operator has a key for.

        Raises while the key's passphrase is missing or wrong, since nothing could be masked.
        """
        vault = self._masking_vault
        try:
            if vault.has_secrets:
                vault.keys()
        except (ConfigError, PreflightError):
            if self._needs_passphrase:
                raise
        return [*readable_secrets(vault), *self._answers.values()]

    @cached_property
    def _masking_vault(self) -> Vault:
        def ask(question: str) -> str:
            self._needs_passphrase = True
            return self._answer(question)

        return self.new_vault({}, ask)

    def host(self, order: Order) -> Host:
        """Return the order's host, with its passwords for the login and for sudo."""
        project = self._project
        self._login_vault.mask_with(debug_log.hide)
        host = select(project, [host_selector(project, order.target)])[0]
        host = resolve_credentials(host, self._login_vault.find)
        return self._with_sudo_password(host, must_ask=order.is_asked)

    def _with_sudo_password(self, host: Host, *, must_ask: bool) -> Host:
        # A login works without the sudo password, so ``add_to_host`` does not raise if a prompt
        # fails. Only ``open_question`` shows that, which is why it is cleared first. If the
        # operator has asked for this refresh, the order fails with the prompt. An automatic refresh
        # goes on without the password, and forgets the prompt.
        earlier_question = self.open_question
        self.open_question = ""
        passwords = SudoPasswords(self._login_vault.find, warn=lambda _warning: None)
        host = passwords.add_to_host(host, merge_vars(self._project, host, {}, ()))
        if self.open_question and must_ask:
            no_prompt(self.open_question)  # raises
        self.open_question = earlier_question
        return host

    def _answer(self, question: str) -> str:
        if question in self._answers:
            return self._answers[question]
        self.open_question = question
        return no_prompt(question)  # raises
