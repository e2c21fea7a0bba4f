"""Apply the algorithm lists of ``ssh_config`` and the inventory to asyncssh's defaults.

Key exchange, ciphers and MACs are asyncssh's defaults, which prefer post-quantum key exchange.
AES-GCM is moved to the front, because it costs the controller much less CPU time. A ``Ciphers``
line replaces that preference, as in ``Ciphers ^chacha20-poly1305@openssh.com``. Host key types that
are already in ``known_hosts`` are preferred, then Ed25519, ECDSA and RSA.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache, partial
from typing import Any

from preflight.errors import TargetUnreachable
from preflight.system.asyncssh_adapter import asyncssh
from preflight.targets.ssh.config_parser import matches_list
from preflight.targets.ssh.route import Endpoint

_OPTIONS = {"kexalgorithms": "kex_algs", "ciphers": "encryption_algs", "macs": "mac_algs"}
# asyncssh prefers ChaCha20, which costs it several times as much CPU time for each packet.
_DEFAULT_SPECS = {"ciphers": "^aes256-gcm@openssh.com,aes128-gcm@openssh.com"}
_HOST_KEYS = "server_host_key_algs"
# For each list, its keyword in ssh_config and a supported algorithm that most servers offer.
_SUGGESTIONS = {
    "kex_algs": ("KexAlgorithms", "curve25519-sha256"),
    "encryption_algs": ("Ciphers", "aes256-gcm@openssh.com"),
    "mac_algs": ("MACs", "hmac-sha2-256-etm@openssh.com"),
    _HOST_KEYS: ("HostKeyAlgorithms", "ssh-ed25519"),
}
_RSA = ("rsa-sha2-512", "rsa-sha2-256", "ssh-rsa")
# How the operator's key may sign. As in OpenSSH, RSA tries SHA-512 first, because some servers list
# SHA-256 but reject it. Whether an old algorithm is good enough is the server's decision.
_SIGNATURES = "rsa-sha2-512*,rsa-sha2-256*,*"

# asyncssh's default always asks for a certificate first, which is useless without a known
# authority. This is OpenSSH's order, so that ssh prefers the key that we add to known_hosts.
_HOST_KEY_ORDER = (
    *("ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521"),
    *("sk-ssh-ed25519@openssh.com", "sk-ecdsa-sha2-nistp256@openssh.com", *_RSA, "ssh-ed448"),
)


def algorithm_options(endpoint: Endpoint, *, certificates: bool) -> dict[str, Any]:
    """Return the algorithm arguments for ``asyncssh.connect``.

    Raises :class:`TargetUnreachable` if a configured list leaves no supported algorithm.
    """
    options: dict[str, Any] = {
        _HOST_KEYS: _host_key_algorithms(endpoint, certificates),
        "pubkey_signature_algs": _SIGNATURES,
    }
    for name, option in _OPTIONS.items():
        if spec := endpoint.algorithms.get(name) or _DEFAULT_SPECS.get(name):
            # asyncssh understands the same syntax, but rejects names that only OpenSSH knows.
            prefix, names = _split(spec)
            if prefix == "-" and "*" in names:
                raise _none_supported(spec, option)
            if supported := [name for name in names if _is_supported(option, name)]:
                options[option] = prefix + ",".join(supported)
            elif not prefix:
                raise _none_supported(spec, option)
    return options


def apply_spec(
    spec: str, defaults: Sequence[str], is_supported: Callable[[str], bool]
) -> list[str]:
    """Replace ``defaults``, or append (``+``), prepend (``^``) or remove (``-``) algorithms."""
    prefix, names = _split(spec)
    if prefix == "-":
        result = [name for name in defaults if not matches_list(names, name)]
    else:
        result = [*defaults, *names] if prefix == "+" else [*names, *(defaults if prefix else ())]
    if result := list(dict.fromkeys(filter(is_supported, result))):
        return result
    raise _none_supported(spec, _HOST_KEYS)


def _host_key_algorithms(endpoint: Endpoint, certificates: bool) -> list[str]:
    """Prefer the key types in ``known_hosts``, so that the server's key can be compared."""
    is_supported = partial(_is_supported, _HOST_KEYS)
    if endpoint.host_key_algorithms:
        for name in endpoint.host_key_algorithms:
            if not is_supported(name):
                raise TargetUnreachable(f"{endpoint}: host_key_algorithms: {name} is not supported")
        return endpoint.host_key_algorithms
    entries = endpoint.known_hosts.lookup_any_port(endpoint.known_name, endpoint.known_port)
    names: list[str] = []
    has_authority = any(entry.marker == "cert-authority" for entry in entries)
    if certificates and has_authority and endpoint.policy != "insecure":
        names += [f"{name.partition('@')[0]}-cert-v01@openssh.com" for name in _HOST_KEY_ORDER]
    for kind in (entry.key.get_algorithm() for entry in entries if not entry.marker):
        names += _RSA if kind == "ssh-rsa" else [kind]
    defaults = list(dict.fromkeys(filter(is_supported, [*names, *_HOST_KEY_ORDER])))
    spec = endpoint.algorithms.get("hostkeyalgorithms")
    return apply_spec(spec, defaults, is_supported) if spec else defaults


def _split(spec: str) -> tuple[str, list[str]]:
    prefix = spec[0] if spec[0] in "+-^" else ""
    return prefix, [name for name in spec.removeprefix(prefix).split(",") if name]


@cache
def _is_supported(option: str, name: str) -> bool:
    # Host key lists are passed on as exact names; the other options may contain patterns.
    setting: dict[str, Any] = {option: [name] if option == _HOST_KEYS else name}
    try:
        asyncssh.SSHClientConnectionOptions(
            config=None, client_keys=None, x509_trusted_certs=None, **setting
        )
    except ValueError:
        return False
    return True


def _none_supported(spec: str, option: str) -> TargetUnreachable:
    keyword, algorithm = _SUGGESTIONS[option]
    allowed = algorithm if spec.startswith("-") else f"{spec},{algorithm}"
    return TargetUnreachable(
        f"the list {spec} in ssh_config leaves no supported algorithm: "
        f"allow one that the server also offers, as in '{keyword} {allowed}'"
    )
