"""Create projects whose secrets are encrypted by the real ``age``."""

from __future__ import annotations

import json
import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path

import pytest


def make_key(folder: Path, name: str = "key.txt") -> str:
    """Generate a key and return its recipient. Skip the test if age is not installed."""
    if shutil.which("age-keygen") is None:
        pytest.skip("not installed: age")
    generate = ["age-keygen", "-o", str(folder / name)]
    subprocess.run(generate, check=True, capture_output=True)
    show_public = ["age-keygen", "-y", str(folder / name)]
    return subprocess.run(show_public, check=True, capture_output=True, text=True).stdout.strip()


def ssh_key(path: Path, passphrase: str = "") -> str:
    """Generate an SSH key and return its recipient."""
    options = ["-q", "-t", "ed25519", "-a", "1", "-C", "anna@laptop", "-N", passphrase]
    subprocess.run(["ssh-keygen", *options, "-f", path], check=True)
    return path.with_suffix(".pub").read_text().strip()


def encrypt(value: str | bytes, file: Path, *recipients: str, armor: bool = False) -> None:
    """Encrypt a value with ``age``."""
    file.parent.mkdir(parents=True, exist_ok=True)
    to = [arg for recipient in recipients for arg in ("-r", recipient)]
    data = value.encode() if isinstance(value, str) else value
    argv = ["age", *(["-a"] if armor else []), *to, "-o", str(file)]
    subprocess.run(argv, input=data, check=True, capture_output=True)


def decrypt(file: Path, key: Path) -> bytes:
    """Decrypt a file with ``age``."""
    argv = ["age", "-d", "-i", str(key), str(file)]
    return subprocess.run(argv, check=True, capture_output=True).stdout


def make_project(folder: Path, values: Mapping[str, str | bytes], **config: object) -> str:
    """Write ``preflight.yml``, a key and one secret per value. Return the recipient."""
    recipient = make_key(folder)
    for name, value in values.items():
        encrypt(value, folder / "secrets" / f"{name}.age", recipient)
    entries = {name: {"file": f"secrets/{name}.age"} for name in values}
    secrets = {"identity": "key.txt", "recipients": [recipient], "entries": entries}
    (folder / "preflight.yml").write_text(json.dumps({"secrets": secrets, **config}, indent=2))
    return recipient
