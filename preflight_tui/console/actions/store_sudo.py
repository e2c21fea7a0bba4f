"""Store a sudo password that has worked as a secret, and name it in the inventory."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path

from preflight import new_machine
from preflight.errors import ConfigError, PreflightError
from preflight.project.inventory.loader import find_project, merge_vars
from preflight.project.playbook.ad_hoc import PASSWORD_VARIABLE
from preflight.project.root import CONFIG_NAME
from preflight.run.sudo.messages import SudoAnswer
from preflight.secrets.identities import DEFAULT_IDENTITY
from preflight.secrets.prompts import no_prompt
from preflight.system.paths import expand_user
from preflight.templating.scope import REFERENCE
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.interface import Console
from preflight_tui.views.run_screens.sudo_question import name_machines
from preflight_tui.views.text.sanitize import one_line

_NEWS_S = 20.0

RunCommand = Callable[[list[str]], Awaitable[ChildExit]]


async def ensure_identity(run_command: RunCommand) -> str:
    """Create the default key unless it exists, and return what to tell the operator."""
    if expand_user(DEFAULT_IDENTITY).exists():
        return ""
    result = await run_command(["secret", "identity", "generate"])
    if result.code:
        raise ConfigError(result.output)
    return f"Created {DEFAULT_IDENTITY}. Keep a copy: secrets need it."


def _overridden(folder: Path, names: list[str], reference: str) -> list[str]:
    """Return the hosts whose sudo password is not ``reference``, although their entries name it."""
    project = find_project(folder)
    return [
        host.name
        for host in project.hosts
        if host.name in names
        and merge_vars(project, host, {}, ()).get(PASSWORD_VARIABLE) != reference
    ]


class SudoStore:
    """Stores the answers as machines accept them. Machines with one password share a secret.

    No secret is overwritten: a login or another machine may still need the old value.
    """

    def __init__(self, app: Console, run_command: RunCommand) -> None:
        self._app = app
        self._run_command = run_command
        self._pending: dict[tuple[Path, SudoAnswer], list[str]] = {}
        self._references: dict[tuple[Path, str], str] = {}  # by project and password
        self._stored: dict[tuple[Path, SudoAnswer], set[str]] = {}
        self._is_storing = False
        self._news: list[str] = []

    def add(self, run_folder: Path, target: str, answer: SudoAnswer) -> None:
        self._pending.setdefault((run_folder, answer), []).append(target)
        if not self._is_storing:
            self._is_storing = True
            self._app.run_worker(self._store_pending, group="sudo")

    async def _store_pending(self) -> None:
        """Name all machines that have the password so far, since a toast replaces the last one."""
        stored = set[str]()
        try:
            while self._pending:
                (run_folder, answer), targets = self._pending.popitem()
                so_far = self._stored.setdefault((run_folder, answer), set())
                so_far.update(await self._store(find_project(run_folder).folder, targets, answer))
                stored |= so_far
        except (ConfigError, PreflightError, OSError) as exc:
            self._pending.clear()
            self._news.append(f"The password was not stored: {one_line(str(exc))}")
        finally:
            self._is_storing = False
        news, self._news = self._news, []
        done = f"The sudo password of {name_machines(sorted(stored))} is stored as a secret."
        if news:  # not in a dialog, which could interrupt the typing of another password
            text = "\n".join([done, *news] if stored else news)
            self._app.notify(text, severity="warning", timeout=_NEWS_S)
        else:
            self._app.notify(done)

    async def _store(self, folder: Path, targets: list[str], answer: SudoAnswer) -> list[str]:
        """Return the targets whose entries now name the secret."""
        by_reference: dict[str, list[str]] = {}
        logins = new_machine.login_passwords(folder) if answer.use_login else {}
        for target in targets:
            if not answer.use_login:
                reference = await self._encrypt(folder, answer.password)
            elif not (reference := logins.get(target, "")):
                self._news.append(f"Not stored for {target}: store its login password first.")
                continue
            elif not reference.startswith(REFERENCE):
                reference = await self._encrypt(folder, reference)
            by_reference.setdefault(reference, []).append(target)
        stored: list[str] = []
        for reference, names in by_reference.items():
            others = await asyncio.to_thread(
                new_machine.set_sudo_password, folder, names, reference
            )
            listed = [name for name in names if name not in others]
            overridden = await asyncio.to_thread(_overridden, folder, listed, reference)
            stored += [name for name in listed if name not in overridden]
            if overridden:
                self._news.append(
                    f"Another file of the inventory overrides {CONFIG_NAME} for "
                    f"{name_machines(overridden)}. Change it there: "
                    f"{PASSWORD_VARIABLE}: {one_line(reference)}"
                )
            if others:
                self._news.append(
                    f"{CONFIG_NAME} has no entry for {name_machines(others)}. Add this to the "
                    f"variables in your inventory: {PASSWORD_VARIABLE}: {one_line(reference)}"
                )
        return stored

    async def _encrypt(self, folder: Path, password: str) -> str:
        if (folder, password) not in self._references:
            identity = "" if new_machine.can_encrypt(find_project(folder)) else DEFAULT_IDENTITY
            if identity and (created := await ensure_identity(self._run_command)):
                self._news.append(created)
            self._references[folder, password], warning = await asyncio.to_thread(
                new_machine.encrypt_sudo_password, folder, password, no_prompt, identity=identity
            )
            if warning:
                self._news.append(f"Warning: {one_line(warning)}")
        return self._references[folder, password]
