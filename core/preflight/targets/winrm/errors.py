"""Classify the exceptions of pywinrm, requests and the authentication libraries.

Faults are classified by their code (from MS-WSMV and PowerShell's constants), because Windows
localises their text. Every result is a :class:`PreflightError`, so it fails only its own target.
"""

from __future__ import annotations

import re
import socket
from http import HTTPStatus
from xml.etree.ElementTree import ParseError

import requests
import urllib3
from winrm.exceptions import (
    AuthenticationError,
    WinRMOperationTimeoutError,
    WinRMTransportError,
    WSManFaultError,
)

from preflight.errors import (
    NoNetworkError,
    PreflightError,
    TargetError,
    TargetOfflineError,
    TargetUnreachable,
)
from preflight.project.untemplated import password_hint
from preflight.targets.network import NO_NETWORK, lacks_network
from preflight.targets.winrm.config import WinrmConfig

SOAP_FAULTS = (WinRMOperationTimeoutError, WSManFaultError)
"""Exceptions for a well-formed fault response, after which the connection is still usable."""

_ACCESS_DENIED = 5
_ENVELOPE_TOO_LARGE = 2150859025
_SHELL_GONE = {995, 1223, 2150858843, 2150859204, 2150859230}
_SHELLS_DISABLED = {2150859180, 2150859235}
_LOGIN_REJECTED = {1311, 1312, 1326, 0x8007052E}  # the last is 1326 as an HRESULT
_REGISTRY_KEY_DELETED = {1018, 0x800703FA}
_QUOTAS = {
    2150859173: "MaxShellsPerUser",
    2150859174: "MaxConcurrentOperationsPerUser",
    2150859175: "MaxConcurrentOperations",
    2150859176: "MaxConcurrentOperations",
    2150859179: "MaxConcurrentUsers",
    2150859241: "MaxProcessesPerShell",
}
_SCHEMES = ("Basic", "Negotiate", "NTLM", "Kerberos", "CredSSP")
_SCHEMES_BY_AUTH = {
    "basic": {"Basic"},
    "ntlm": {"Negotiate", "NTLM"},
    "kerberos": {"Negotiate", "Kerberos"},
    "credssp": {"CredSSP"},
}
_BUSY = {HTTPStatus.BAD_GATEWAY, HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.GATEWAY_TIMEOUT}


class TransientError(TargetOfflineError):
    """A temporary failure, such as a lost connection. The request may have been executed."""


class OperationTimeoutError(TransientError):
    """The server timed out. For Receive this only means that there is no output yet."""


class ShellGoneError(TransientError):
    """The remote shell no longer exists."""


class FaultError(TargetError):
    """A fault without a known remedy. The machine answers, so it does not count as offline."""


class ProfileUnloadedError(FaultError):
    """Windows was unloading the account's registry, as it does when another session ends."""


class RequestTooLargeError(TargetUnreachable):
    """The request exceeds the server's envelope size and was not executed."""


class PermanentError(TargetUnreachable):
    """A failure that must not be retried: repeating a rejected login could lock the account."""


class AccessDeniedError(PermanentError):
    """The login was accepted, but the request was not allowed."""


class NotWinrmError(TargetUnreachable):
    """The response is one that WinRM would not send."""

    def __init__(self, config: WinrmConfig, detail: object) -> None:
        super().__init__(f"the service at {config} is not WinRM: {detail}")


class _EndlessResponseError(NotWinrmError, PermanentError):
    pass


class ResponseTooLargeError(Exception):
    """The response is larger than any that WinRM sends, and was not read to its end."""


class KerberosTicketError(Exception):
    """Kerberos issued no ticket for the target."""


def classify(exc: Exception, config: WinrmConfig, *, established: bool) -> PreflightError:
    """Return the error for ``exc``. ``established`` means that the connection has worked before."""
    detail = str(exc) or type(exc).__name__
    match exc:
        case WinRMOperationTimeoutError():
            return OperationTimeoutError(
                f"WinRM on {config} timed out: if the machine is slow, raise the host's timeout"
            )
        case WSManFaultError():
            return _classify_fault(exc, config)
        case WinRMTransportError():
            return _classify_status(exc, config, established=established)
        case ResponseTooLargeError():
            return _EndlessResponseError(config, detail)
        case _ if established:
            return TransientError(f"a request to {config} failed: {detail}")
        case AuthenticationError() | PermissionError():
            return PermanentError(_describe_rejection(exc, config) + password_hint(config.password))
        case KerberosTicketError():
            hint = "" if config.password else ": set password, or get a ticket with kinit"
            return PermanentError(
                f"Kerberos has no ticket for {config.username} at {config.address}: {exc}{hint}"
            )
        case requests.exceptions.SSLError():
            return TargetUnreachable(_describe_tls_error(detail, config))
        case requests.exceptions.RequestException() | OSError():
            error = NoNetworkError if _has_no_network(exc, config) else TargetOfflineError
            return error(_describe_network_error(exc, config))
        case ParseError() | ValueError():
            return NotWinrmError(config, detail)
        case _:
            return TargetUnreachable(f"login at {config} failed: {detail}")


def _classify_fault(exc: WSManFaultError, config: WinrmConfig) -> PreflightError:
    code = exc.wsman_fault_code or exc.wmierror_code or 0
    reason = exc.reason.strip()
    if code in _SHELL_GONE:
        return ShellGoneError(f"the shell on {config} is gone: {reason}")
    if code in _QUOTAS:
        return TransientError(
            f"WinRM quota exceeded on {config}: {_QUOTAS[code]} (winrm get winrm/config/winrs)"
        )
    if code in _LOGIN_REJECTED:
        reason += password_hint(config.password)
        return PermanentError(f"{config} refused the login of {config.username}: {reason}")
    if code == _ACCESS_DENIED:
        return AccessDeniedError(
            f"{config} denies access to {config.username}: the account must be an administrator; "
            "a local one also needs LocalAccountTokenFilterPolicy (preflight help denies access)"
        )
    if code in _SHELLS_DISABLED:
        return TargetUnreachable(f"{config} allows no remote shells (AllowRemoteShellAccess)")
    if code == _ENVELOPE_TOO_LARGE:
        return _too_large(config)
    kind = ProfileUnloadedError if code in _REGISTRY_KEY_DELETED else FaultError
    return kind(f"WinRM on {config}: {reason} (code {code})")


def _classify_status(
    exc: WinRMTransportError, config: WinrmConfig, *, established: bool
) -> PreflightError:
    if exc.code == HTTPStatus.REQUEST_ENTITY_TOO_LARGE:
        return _too_large(config)
    if exc.code in _BUSY or established:
        return TransientError(f"a request to {config} failed: HTTP {exc.code}")
    if exc.code == HTTPStatus.INTERNAL_SERVER_ERROR and not exc.response_text:
        return TargetUnreachable(
            f"{config} rejected the request without a reason, as it does with unencrypted ones: "
            "use auth: ntlm, kerberos or credssp, or https: true"
        )
    return NotWinrmError(config, f"HTTP {exc.code}")


def _too_large(config: WinrmConfig) -> RequestTooLargeError:
    return RequestTooLargeError(f"{config} rejects requests as too large: raise MaxEnvelopeSizekb")


def _describe_rejection(exc: Exception, config: WinrmConfig) -> str:
    account = config.username or "the certificate"
    prefix = f"{config} refused the login of {account} (auth: {config.auth})"
    response = getattr(exc.__context__, "response", None)
    header = str(response.headers.get("WWW-Authenticate", "")) if response is not None else ""
    offered = [scheme for scheme in _SCHEMES if re.search(rf"\b{scheme}\b", header)]
    if offered and not set(offered) & _SCHEMES_BY_AUTH.get(config.auth, set()):
        return f"{prefix}: the server offers only {', '.join(offered)}"
    return f"{prefix}: wrong user name or password, or network logon is denied to the account"


def _describe_tls_error(detail: str, config: WinrmConfig) -> str:
    if re.search("Hostname mismatch|doesn't match|IP address mismatch", detail):
        return f"the certificate of {config} is for another name: set address to that name"
    if "CERTIFICATE_VERIFY_FAILED" in detail:
        match = re.search(r"certificate verify failed: ([^(]+)", detail)
        return (
            f"the certificate of {config} is not trusted ({match[1].strip() if match else detail})"
            ": set ca_file to the CA certificate"
        )
    return f"TLS with {config} failed: {detail}"


def _reason_of(exc: Exception) -> object:
    inner = exc.args[0] if exc.args else exc
    return getattr(inner, "reason", inner)


def _has_no_network(exc: Exception, config: WinrmConfig) -> bool:
    """urllib3 keeps only the error of a name's last address, which is often an unused IPv6 one."""
    cause = getattr(_reason_of(exc), "__cause__", None)
    if not isinstance(cause, OSError) or cause.errno not in NO_NETWORK:
        return False
    try:
        addresses = socket.getaddrinfo(config.address, config.port, type=socket.SOCK_STREAM)
    except OSError:
        return False
    return len(addresses) == 1 or all(map(lacks_network, addresses))


def _describe_network_error(exc: Exception, config: WinrmConfig) -> str:
    reason = _reason_of(exc)
    match reason:
        case urllib3.exceptions.NameResolutionError():
            return f"the name {config.address} cannot be resolved"
        case urllib3.exceptions.NewConnectionError():  # a subclass of ConnectTimeoutError
            cause = reason.__cause__
            if isinstance(cause, ConnectionRefusedError):
                return f"connection refused by {config}: check that WinRM is enabled"
            detail = getattr(cause, "strerror", "") or cause or reason
            return f"connection to {config} failed: {detail}"
        case urllib3.exceptions.ConnectTimeoutError():
            return f"connection to {config} timed out: the machine may be off or asleep"
        case urllib3.exceptions.ReadTimeoutError():
            return f"{config} accepted the connection but did not respond"
        case _:
            return f"connection to {config} failed: {reason}"
