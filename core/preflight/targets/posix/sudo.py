"""Run a shell through sudo or sudo-rs, locally or over SSH, and explain why it was refused."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Callable

from preflight.errors import PreflightError, Reason, TargetError
from preflight.interfaces.sudo import ALLOW_SUDO, INSTALL_SUDO, PasswordSource
from preflight.interfaces.target import Become
from preflight.system.patterns import lazy_pattern
from preflight.targets.posix.shell import new_token

_AUTH_S = 60.0  # sudo may wait 30 s for a fingerprint before it asks for the password
_MAX_STDERR_BYTES = 64 * 1024

_PASSWORD_REQUIRED = lazy_pattern(
    r"""password\ is\ required | terminal\ is\ required\ to\ (read\ the\ password|authenticate)
    |interactive\ authentication\ is\ required | interaction\ is\ required
    |authentication\ required\ but\ not\ attempted""",
    re.VERBOSE | re.IGNORECASE,
)
_WRONG_PASSWORD = lazy_pattern(
    r"incorrect (password|authentication) attempt|authentication failed, try again", re.IGNORECASE
)
# For a locked account, sudo may also claim that a password is required.
_ACCOUNT_LOCKED = lazy_pattern(
    r"account validation failure|account management error|(account|password) (is )?expired",
    re.IGNORECASE,
)
# Warnings after which sudo continues, for example about a full disk or a wrong clock.
_WARNING = lazy_pattern(
    r"""unable\ to\ (resolve\ host|send\ audit\ message|read\ the\ clock|mkdir\b|lock\ time\ stamp)
    |unable\ to\ (open|write)\ (log\ file|\S*/ts/) | [gs]etrlimit\(""",
    re.VERBOSE,
)
_MISSING = lazy_pattern(
    r"""(^|[\s:])['‘"]?sudo['’"]?:\ (command\ )?(not\ found|No\ such\ file)
    |command\ not\ found:\ sudo | can't\ execute\ 'sudo'""",
    re.VERBOSE | re.MULTILINE | re.IGNORECASE,
)
# sudo-rs gives the last answer both to an account that it does not know, and for a limited rule.
_NOT_ALLOWED = lazy_pattern(
    r"is not in the sudoers file|(is not allowed to|may not) run sudo|is not allowed to execute"
    r"|I'm afraid I can't do that"
)
_RS_PROMPT = lazy_pattern(r"\[sudo: [^\]\n]*\] [^:\n]*: ?")


def parse_refusal(user: str, stderr: str, *, answered: bool = False) -> TargetError:
    """Return the error for what sudo printed before it exited without running the command.

    ``answered`` is whether a password was sent; sudo-rs reports a failed attempt even without one.
    """
    text = _RS_PROMPT.sub("\n", stderr)
    lines = [line.strip() for line in text.splitlines() if line.strip()]
    lines = [line for line in lines if not _WARNING.search(line)]
    lines = [line for line in lines if _ACCOUNT_LOCKED.search(line)] or lines
    text = "\n".join(lines)
    wrong = _WRONG_PASSWORD.search(text)
    if wrong and answered:
        return wrong_password(user)
    if wrong or _PASSWORD_REQUIRED.search(text):
        message = (
            f"sudo requires a password to become {user}: set become_password in the inventory's "
            "variables to a secret, as in 'vars: {become_password: secret:login}', or allow it "
            "without one (NOPASSWD); see 'preflight help become_password'. sudo gives the same "
            "answer if sudoers does not list the account at all"
        )
        return TargetError(message, Reason.SUDO_PASSWORD_REQUIRED)
    if _MISSING.search(text):
        return sudo_missing(user)
    # Prefer sudo's first own error. A policy message comes last, after the lecture.
    errors = [line.removeprefix("sudo: ") for line in lines if line.startswith("sudo: ")]
    reason = (errors[:1] or lines[-1:] or ["it exited without a message"])[0]
    hint = ": add 'Defaults !requiretty' to sudoers" if "must have a tty" in reason else ""
    if _NOT_ALLOWED.search(reason):
        reason = reason.removesuffix(".")
        hint = f". sudoers must allow the account to run all commands. {ALLOW_SUDO}"
    return TargetError(f"sudo refused to run as {user}: {reason}{hint}")


def wrong_password(user: str) -> TargetError:
    message = (
        f"sudo rejected the password for running as {user}: use the login account's "
        f"password, or that of {user} if sudoers sets targetpw"
    )
    return TargetError(message, Reason.SUDO_AUTH_FAILED)


def sudo_missing(user: str) -> TargetError:
    message = f"sudo not found: install it to become {user}. {INSTALL_SUDO}"
    return TargetError(message, Reason.SUDO_MISSING)


def effective_become(become: Become | None, password: str, *, is_root: bool) -> Become | None:
    """Return ``become`` with the host's ``password`` as a default, or ``None`` if not needed."""
    if become is None or (is_root and become.user in ("root", "0")):
        return None
    return Become(user=become.user, password=become.password or password)


class SudoHandshake:
    """The exchange with one sudo process, up to the start of its command.

    The prompt is a random token. The password is written only after sudo prints it, so it never
    becomes a script's input. Once the command has started, stderr is passed to ``on_stderr``.
    """

    def __init__(self, become: Become, on_stderr: Callable[[bytes], None]) -> None:
        self.accepted = False
        self._become = become
        self._on_stderr = on_stderr
        self._prompt = new_token()
        self._ready = new_token()
        self._stderr = b""
        self._closed = False
        self._changed = asyncio.Event()

    def argv(self, shell: str, script: str, *, use_cache: bool = True) -> list[str]:
        """Return the command that runs ``script``. Start it with ``LC_ALL=C``."""
        options = ["-n"]
        if self._become.password:
            options = [*([] if use_cache else ["-k"]), "-S", "-p", self._prompt]
        script = f"echo {self._ready} >&2; {script}"
        return ["sudo", *options, "-u", self._become.user, "--", shell, "-c", script]

    def feed(self, chunk: bytes) -> None:
        """Process the next chunk of stderr."""
        if not self.accepted:
            stderr, ready, chunk = (self._stderr + chunk).partition(f"{self._ready}\n".encode())
            self._stderr, self.accepted = stderr[-_MAX_STDERR_BYTES:], bool(ready)
            self._changed.set()
        if chunk:
            self._on_stderr(chunk)

    def close(self) -> None:
        """Record the end of stderr."""
        self._closed = True
        self._changed.set()

    async def authenticate(self, write: Callable[[bytes], None]) -> None:
        """Answer the prompt, at most once, and wait for the command to start.

        Raises :class:`TargetError` if sudo refuses or does not respond.
        """
        user, answered = self._become.user, False
        try:
            async with asyncio.timeout(_AUTH_S):
                while not self.accepted:
                    stderr = self._stderr.decode("utf-8", "replace")
                    if stderr.count(self._prompt) > 1:
                        raise wrong_password(user)
                    if self._closed:
                        stderr = stderr.replace(self._prompt, "")
                        raise parse_refusal(user, stderr, answered=answered)
                    if self._prompt in stderr and not answered:
                        answered = True
                        write(self._become.password.encode("utf-8", "surrogateescape") + b"\n")
                    self._changed.clear()
                    await self._changed.wait()
        except TimeoutError as exc:
            message = f"sudo did not start a shell as {user} within {_AUTH_S:g} s"
            raise TargetError(
                f"{message}: it may be prompting for something other than a password"
            ) from exc


class SudoAuthLock:
    """Ensure that a target sees a wrong password only once, since it may lock the account."""

    def __init__(self) -> None:
        self.accepted: set[Become] = set()
        self.generation = 0
        """Grows whenever the shells that sudo has started so far become outdated."""
        self._lock = asyncio.Lock()
        self._rejected: dict[str, PreflightError] = {}

    async def authorize(
        self,
        become: Become,
        attempt: Callable[[Become], Awaitable[object]],
        source: PasswordSource | None,
    ) -> Become:
        """Return ``become`` once sudo has accepted it, if need be with ``source``'s password."""

        async def verify_with(password: str) -> None:
            tried = Become(user=become.user, password=password)
            await self._verify(tried, attempt)

        stored = become.password
        password = source.password_for(stored) if source else stored
        try:
            await verify_with(password)
        except TargetError as exc:
            calls_for_asking = Reason.SUDO_AUTH_FAILED if stored else Reason.SUDO_PASSWORD_REQUIRED
            if source is None or password != stored or exc.reason is not calls_for_asking:
                raise
            password = await source.obtain(verify_with, exc, stored)
        return Become(user=become.user, password=password)

    async def try_again(self, become: Become, attempt: Callable[[], Awaitable[object]]) -> bool:
        """Return whether ``attempt`` succeeds. A task may have changed the accepted password."""
        async with self._lock:
            if become.password in self._rejected:
                return False
            try:
                await attempt()
            except PreflightError as exc:
                if exc.reason is Reason.SUDO_AUTH_FAILED:
                    self._rejected[become.password] = exc
                return False
        return True

    async def _verify(self, become: Become, attempt: Callable[[Become], Awaitable[object]]) -> None:
        """Run ``attempt`` alone the first time ``become`` is used, and remember the result."""
        if become in self.accepted:
            return
        async with self._lock:
            if error := self._rejected.get(become.password):
                raise TargetError(error.message, error.reason)
            if become not in self.accepted:
                try:
                    await attempt(become)
                except TargetError as exc:
                    if exc.reason is Reason.SUDO_AUTH_FAILED:
                        self._rejected[become.password] = exc
                    raise
                self.accepted.add(become)
