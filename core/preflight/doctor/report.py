"""The report of a diagnosis, with advice for each step that can fail."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import Literal

import msgspec

from preflight.advice import Advice
from preflight.errors import PreflightError, Reason, TargetError
from preflight.events import TargetInfo
from preflight.events.masking import Secrets
from preflight.interfaces.sudo import INSTALL_SUDO
from preflight.interfaces.target import STOP_TIMEOUT_S
from preflight.plan.secrets import host_secrets
from preflight.project.inventory.hosts import Host
from preflight.scripting.antivirus import BlockedError
from preflight.system.cancellation import run_shielded

Status = Literal["ok", "warning", "failed", "skipped", "cancelled"]
_REPORT_BUG = "attach this report to a bug report."
_PREPARE = "A new Windows PC needs prepare-windows.ps1 (preflight help prepare)."
_ANTIVIRUS = "Show this to the machine's administrator, who decides whether to allow it."

_GENERAL = {
    "settings": "Correct this host's entry in preflight.yml, or the file that the message names.",
    "name": "Check the spelling of address and your DNS or VPN, or use the IP address.",
    "port": "Check that the machine is on, that sshd listens on this port, and that no firewall "
    f"blocks it. {_PREPARE}",
    "connection": "This attempt used SSH. For a prepared Windows PC, set Connection to winrm.",
    "device": "Check address and port, and that the device's network stays on in standby.",
    "host key": "Compare the fingerprint with the key on the machine itself (ssh-keygen -lf), "
    "and only then correct known_hosts. If no key was received, check the allowed algorithms.",
    "TLS": "Check that the port is an HTTPS listener (usually 5986), that address is the name in "
    "its certificate, and that ca_file holds the authority's certificate.",
    "login": "Check username, and private_key or password. The key must be in authorized_keys; "
    r"for a Windows administrator, in C:\ProgramData\ssh\administrators_authorized_keys.",
    "shell": "The account must be able to start sh, or PowerShell on Windows. Check its login "
    "shell, its startup files, and ForceCommand in sshd_config. On Windows, antivirus software "
    "may block PowerShell.",
    "elevation": "For tasks that need root, allow the account to use sudo. "
    f"If sudo needs a password, set the variable become_password{Advice.ASK_SUDO_PASSWORD}.",
    "stdin pause": "Look for a proxy, firewall or shell wrapper that ends idle sessions or alters "
    f"their input. If there is none, {_REPORT_BUG}",
    "file": "Check the free space and the permissions of the account's temporary folder, and "
    "whether a virus scanner blocks new files.",
    "live output": "Look for a proxy or shell wrapper that buffers output. If there is none, "
    f"{_REPORT_BUG}",
    "cancel": "Check that the connection is stable and that the account may end its own "
    "processes. The test process exits by itself.",
    "module": f"If the message does not point to a policy or setting of the machine, {_REPORT_BUG}",
    "cleanup": "Remove it by hand if it exists. Nothing depends on it.",
}
_PASSWORD_LOGIN = (
    "Check the user and the password. The machine must allow that user a login with a password, "
    "which sshd by default refuses to root."
)
_WINDOWS = {
    "elevation": "Most Windows modules need an administrator. For a local target, open the "
    'terminal with "Run as administrator".',
    "stdin pause": "Check that no policy forbids PowerShell scripts. Over SSH, update OpenSSH or "
    f"try WinRM. If that does not help, {_REPORT_BUG}",
}
_WINRM = {
    "port": "Check that the machine is on and awake, and the host's address, port and https. "
    f"{_PREPARE} It admits only the PC's own subnet, unless you give it -From.",
    "login": "Check username, password and auth. The account must be an administrator, and a "
    "local one needs LocalAccountTokenFilterPolicy (preflight help denies access). A PIN or a "
    f"Microsoft account does not work. {_PREPARE}",
    "shell": "Check AllowRemoteShellAccess and the quotas (winrm get winrm/config/winrs), and "
    "that no AppLocker or WDAC policy restricts PowerShell.",
}


def remedy_for(step: str, transport: str, *, windows: bool) -> str:
    """Return the most specific advice for a step, or an empty string."""
    remedies = _GENERAL | (_WINDOWS if windows else {}) | (_WINRM if transport == "winrm" else {})
    return remedies.get("module" if step.startswith("module ") else step, "")


def _only_password(host: Host) -> bool:
    return bool(host.password) and not host.private_key


def _causes(error: BaseException | None) -> list[PreflightError]:
    """Return our errors among ``error`` and those that it was raised from."""
    chain: list[BaseException] = []
    while error is not None and error not in chain:  # an error can be raised from itself
        chain.append(error)
        error = error.__cause__
    return [each for each in chain if isinstance(each, PreflightError)]


class StepResult(msgspec.Struct, frozen=True):
    """The outcome of one step. Failures and warnings may have a ``remedy``."""

    step: str
    status: Status
    elapsed_ms: int
    detail: str
    remedy: str
    reason: Reason | None = None


class LimitationError(Exception):
    """A step found a limitation that affects only some playbooks. It is reported as a warning."""


class Report:
    """Collects the results for one host, and passes each to ``on_result``."""

    def __init__(self, host: Host, on_result: Callable[[StepResult], None] | None = None) -> None:
        self.host = host
        self.results: list[StepResult] = []
        self.windows = host.transport == "winrm"  # known for other transports once connected
        self.info: TargetInfo | None = None  # known once logged in
        self.mac = ""
        self.secrets = Secrets(host_secrets(host))
        self.on_result = on_result

    @property
    def passed(self) -> bool:
        """Whether no step failed or was cancelled."""
        return not any(result.status in ("failed", "cancelled") for result in self.results)

    def add(
        self,
        step: str,
        status: Status,
        detail: str = "",
        elapsed_s: float = 0,
        error: Exception | None = None,
    ) -> None:
        """Record the result of a step, which ``error`` may have ended."""
        reason = next((cause.reason for cause in _causes(error)), None)
        remedy = ""
        if status in ("failed", "warning"):
            remedy = remedy_for(step, self.host.transport, windows=self.windows)
            if step == "login" and self.host.transport == "ssh" and _only_password(self.host):
                remedy = _PASSWORD_LOGIN
            if reason is Reason.SUDO_MISSING:
                remedy = INSTALL_SUDO
            if any(isinstance(cause, BlockedError) for cause in _causes(error)):
                remedy = _ANTIVIRUS
        detail = self.secrets.mask(detail)
        self.results.append(
            StepResult(step, status, round(elapsed_s * 1000), detail, remedy, reason)
        )
        if self.on_result is not None:
            self.on_result(self.results[-1])

    async def run(self, step: str, work: Awaitable[str], limit_s: float | None) -> bool:
        """Time a step, record the detail that it returns or its error, and return its success."""
        started = time.monotonic()
        status: Status
        error: Exception | None = None
        try:
            async with asyncio.timeout(limit_s):
                status, detail = "ok", await work
        except LimitationError as exc:
            status, detail, error = "warning", str(exc), exc
        except PreflightError as exc:
            status, detail, error = "failed", exc.message, exc
        except TimeoutError:
            status, detail = "failed", f"timed out{Advice.ALLOW_LONGER_STEP}"
        except asyncio.CancelledError:
            self.add(step, "cancelled", "", time.monotonic() - started)
            raise
        self.add(step, status, detail, time.monotonic() - started, error)
        return status != "failed"

    async def clean_up(self, resource: str, removal: Awaitable[None], limit_s: float) -> None:
        """Finish a removal even if cancelled, and record whether ``resource`` is gone."""

        async def remove() -> str:
            try:
                async with asyncio.timeout(limit_s):
                    await removal
            except (PreflightError, TimeoutError) as exc:
                raise TargetError(f"{resource} may remain: {str(exc) or 'timed out'}") from exc
            return f"removed {resource}"

        await run_shielded(
            self.run("cleanup", remove(), None), within_s=limit_s + 2 * STOP_TIMEOUT_S
        )
