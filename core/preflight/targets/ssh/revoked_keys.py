"""Apply ``RevokedHostKeys``: a file of public keys, or a key revocation list (KRL).

As with ``ssh``, a file that cannot be read refuses every key, and a certificate is refused if its
key or its authority is revoked. ``ssh-keygen`` reads a KRL, which may also revoke by serial number.
"""

from __future__ import annotations

import base64
import subprocess
import tempfile
from pathlib import Path

from preflight.system.asyncssh_adapter import asyncssh, authority_of

_KRL_MAGIC = b"SSHKRL\n\0"
_TIMEOUT_S = 10.0


def revocation_problem(path: Path, key_data: bytes) -> str:
    """Return why a host key or certificate in SSH's wire format is refused, or ""."""
    kind = key_data[4 : 4 + int.from_bytes(key_data[:4])]
    line = b"%s %s\n" % (kind, base64.b64encode(key_data))
    try:
        content = path.read_bytes()
        is_krl = content.startswith(_KRL_MAGIC)
        is_revoked = _is_in_krl(path, line) if is_krl else _is_listed(content, line)
    except (OSError, ValueError, subprocess.TimeoutExpired) as exc:
        return (
            f"the host key can't be compared with {path} ({exc}): "
            "correct that file, or RevokedHostKeys in ssh_config"
        )
    return f"the host key is revoked in {path}: give the machine a new key" if is_revoked else ""


def _is_listed(content: bytes, line: bytes) -> bool:
    entries = (entry.strip() for entry in content.splitlines())
    revoked = {_keys(entry)[0] for entry in entries if entry and not entry.startswith(b"#")}
    return not revoked.isdisjoint(_keys(line))


def _keys(line: bytes) -> list[bytes]:
    """Return the public key in a line, and then the authority's key if it is a certificate."""
    if b"-cert-" not in line.split()[0]:
        return [asyncssh.import_public_key(line).public_data]
    certificate = asyncssh.import_certificate(line)
    return [certificate.key.public_data, authority_of(certificate).public_data]


def _is_in_krl(path: Path, line: bytes) -> bool:
    with tempfile.TemporaryDirectory() as folder:
        key_file = Path(folder, "key.pub")
        key_file.write_bytes(line)
        result = subprocess.run(
            ["ssh-keygen", "-Q", "-f", str(path), str(key_file)],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=_TIMEOUT_S,
            check=False,
        )
    if result.returncode and b"REVOKED" not in result.stdout:
        raise ValueError(f"ssh-keygen: {result.stderr.decode(errors='replace').strip()}")
    return bool(result.returncode)
