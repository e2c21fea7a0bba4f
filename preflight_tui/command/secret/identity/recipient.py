"""``secret identity recipient``: print the public key of a private key."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.secrets.identities import public_keys, read_keys
from preflight.secrets.store import SecretStore
from preflight.system.paths import expand_user
from preflight_tui.command.shared.credentials.prompts import prompt_hidden


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "path", nargs="?", type=Path, metavar="FILE", help="a private key (default: the project's)"
    )


def run(args: Namespace) -> int:
    """Print one line for each key in the file."""
    if args.path is not None:
        keys, text = read_keys(expand_user(str(args.path)), prompt_hidden)
    else:
        vault = SecretStore(Path.cwd(), prompt_hidden).vault
        keys, text = vault.keys(), vault.keys_text
    for recipient in public_keys(keys, text):
        print(recipient)
    return 0
