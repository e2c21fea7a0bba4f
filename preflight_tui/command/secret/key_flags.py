"""The ``--recipient`` and ``--identity`` options of the commands that encrypt."""

from __future__ import annotations

import os
from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.errors import ConfigError
from preflight.parsing.text_file import decode, read_limited
from preflight.project.root import project_folder
from preflight.secrets.identities import is_key, reject_inline_key
from preflight.system.paths import expand_user


def add_key_flags(parser: ArgumentParser) -> None:
    """Add ``--recipient`` and ``--identity``."""
    parser.add_argument(
        "--recipient",
        action="append",
        default=[],
        metavar="KEY",
        help="a public key, or a file of public keys",
    )
    parser.add_argument("--identity", default="", metavar="FILE", help="your own private key")


def recipients(args: Namespace) -> list[str]:
    """Return the public keys from ``--recipient``, reading files. Raises :class:`ConfigError`."""
    keys: list[str] = []
    for value in (value for text in args.recipient for value in text.split(",") if value.strip()):
        # encrypt() rejects a private key without quoting it.
        if value.strip().startswith(("age1", "ssh-")) or is_key(value):
            keys.append(value.strip())
            continue
        try:
            lines = decode(read_limited(expand_user(value.strip()))).splitlines()
        except (OSError, UnicodeDecodeError) as exc:
            hint = "expected a public key (age1…, ssh-ed25519 …) or a file of public keys"
            raise ConfigError(f"--recipient {value.strip()}: {hint}") from exc
        keys += [line.strip() for line in lines if line.strip() and line[:1] != "#"]
    return keys


def identity(args: Namespace) -> str:
    """Return the ``--identity`` path, relative to the project or home directory if possible."""
    if not args.identity:
        return ""
    reject_inline_key(args.identity)
    path = expand_user(args.identity).absolute()
    if not path.is_file():
        raise ConfigError(f"--identity {args.identity}: file not found")
    folder = project_folder(Path.cwd())
    for base, prefix in ((folder, ""), (Path.home(), "~/")):
        if path.is_relative_to(base):
            return f"{prefix}{path.relative_to(base)}"
    return os.fspath(path)
