"""``secret show``: print a secret's value."""

from __future__ import annotations

import shlex
import sys
from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.errors import ConfigError
from preflight.secrets.store import SecretStore
from preflight_tui.command.shared.credentials.prompts import prompt_hidden


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument("name", metavar="SECRET", help="the name, without the secret: prefix")


def run(args: Namespace) -> int:
    """Print the exact bytes. On a terminal, refuse binary data and add a final newline."""
    vault = SecretStore(Path.cwd(), prompt_hidden).vault
    if args.name not in vault.entries:
        raise ConfigError(vault.not_found_message(args.name))
    data = vault.read(args.name)
    if sys.stdout.isatty() and not _is_text(data):
        hint = f"write it to a file: preflight secret show {shlex.quote(args.name)} > FILE"
        raise ConfigError(f"{args.name} is binary; {hint}")
    end = b"\n" if sys.stdout.isatty() and not data.endswith(b"\n") else b""
    sys.stdout.buffer.write(data + end)
    sys.stdout.buffer.flush()
    return 0


def _is_text(data: bytes) -> bool:
    try:
        return "\0" not in data.decode()
    except UnicodeDecodeError:
        return False
