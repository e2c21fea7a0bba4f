"""``secret identity generate``: create a private key."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from datetime import UTC, datetime
from pathlib import Path

import pyrage

from preflight.errors import ConfigError
from preflight.system.paths import expand_user, make_private_directory
from preflight_tui.command.shared.new_file import create_file
from preflight_tui.command.shared.terminal.printing import print_line


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "--out", type=Path, required=True, metavar="FILE", help="the key file to create"
    )


def run(args: Namespace) -> int:
    """Write a key that only its owner can read, and print its path and public key."""
    key = pyrage.x25519.Identity.generate()
    path = expand_user(str(args.out))
    make_private_directory(path.parent)
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    text = f"# created: {now}\n# public key: {key.to_public()}\n{key}\n"
    try:
        create_file(path, text, mode=0o600)
    except FileExistsError:
        raise ConfigError(f"--out {path}: the file already exists; choose another") from None
    print_line(str(path))
    print_line(str(key.to_public()))
    return 0
