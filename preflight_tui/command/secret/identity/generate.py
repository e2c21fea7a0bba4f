"""``secret identity generate``: create a private key."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.errors import ConfigError
from preflight.secrets.identities import DEFAULT_IDENTITY
from preflight.system.paths import expand_user
from preflight_tui.command.secret.new_key import create_key
from preflight_tui.command.shared.terminal.printing import print_line


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "--out", type=Path, metavar="FILE", help=f"the new key file (default: {DEFAULT_IDENTITY})"
    )


def run(args: Namespace) -> int:
    """Write a key that only its owner can read, and print its path and public key."""
    path = expand_user(str(args.out or DEFAULT_IDENTITY))
    try:
        public_key = create_key(path)
    except FileExistsError:
        raise ConfigError(
            f"{path} already exists, and is kept: 'secret identity recipient FILE' prints a "
            "key's public key, and --out FILE creates another key"
        ) from None
    print_line(str(path))
    print_line(public_key)
    return 0
