"""``secret rekey``: re-encrypt secrets for the current recipients."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.secrets import former
from preflight.secrets.store import SecretStore
from preflight_tui.command.secret.key_flags import add_key_flags, identity, recipients
from preflight_tui.command.shared.credentials.prompts import prompt_hidden
from preflight_tui.command.shared.terminal.printing import print_error, print_line


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "names", nargs="*", metavar="SECRET", help="secrets to re-encrypt (default: all)"
    )
    add_key_flags(parser)


def run(args: Namespace) -> int:
    """Re-encrypt for the recipients in ``preflight.yml``, or for those on the command line."""
    store = SecretStore(Path.cwd(), prompt_hidden)
    names = store.rekey(args.names, recipients=recipients(args), identity=identity(args))
    for name in names:
        print_line(name)
    print_error(f"{len(names)} re-encrypted; former recipients can still read older copies")
    if former.copies_in(store.folder / former.SHARED):
        print_error(f"{former.SHARED} holds such copies: delete it once no target has their values")
    return 0
