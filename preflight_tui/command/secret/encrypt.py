"""``secret encrypt``: store a secret from a file, stdin or a hidden prompt."""

from __future__ import annotations

import sys
from argparse import ArgumentParser, Namespace
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError
from preflight.parsing.text_file import read_limited, read_stream_limited
from preflight.project.inventory.loader import find_project
from preflight.secrets.identities import DEFAULT_IDENTITY
from preflight.secrets.store import SecretStore
from preflight.system.paths import expand_user
from preflight.system.terminal import stdin_is_terminal
from preflight.warnings import Warn
from preflight_tui.command.secret.key_flags import add_key_flags, identity, recipients
from preflight_tui.command.secret.new_key import create_key
from preflight_tui.command.shared.credentials.prompts import can_prompt, prompt_hidden
from preflight_tui.command.shared.terminal.printing import print_error, print_line, show_warning


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument("name", metavar="NAME", help="the name to use in secret:NAME")
    parser.add_argument(
        "--from-file", type=Path, metavar="FILE", help="encrypt a file's exact bytes"
    )
    parser.add_argument(
        "--from-stdin", action="store_true", help="read stdin, minus a final newline"
    )
    parser.add_argument(
        "--allow-empty",
        action="store_true",
        help="let an empty value replace an existing secret",
        lifts_safeguard=True,
    )
    add_key_flags(parser)


def usage_error(args: Namespace) -> str:
    """Return an error message if the arguments conflict, or an empty string."""
    conflict = args.from_file is not None and args.from_stdin
    return "--from-file and --from-stdin are mutually exclusive" if conflict else ""


def run(args: Namespace) -> int:
    """Encrypt the value, and record the secret in ``preflight.yml``."""
    store = SecretStore(Path.cwd(), prompt_hidden)
    public_keys, own_key = recipients(args), identity(args)
    value = _value(args)
    if not (args.recipient or own_key or store.vault.names_a_key):
        own_key = DEFAULT_IDENTITY
        with suppress(FileExistsError):
            create_key(expand_user(own_key))
            print_line(f"Created your key, {own_key}. Keep a copy: secrets need it.")
    path = store.add(
        args.name, value, recipients=public_keys, identity=own_key, allow_empty=args.allow_empty
    )
    print_line(f"{args.name} is in {path}; reference it in playbooks as secret:{args.name}")
    if text := store.lockout_warning(args.name, own_key):
        policy = find_project(store.folder).warning_policy
        # The secret is written, so this is no failure even where the warning is an error.
        for warning in policy.visible([Warn.SECRET_UNREADABLE.saying(text)]):
            show_warning(warning)
    return 0


def _value(args: Namespace) -> bytes:
    if args.from_file is not None:
        return read_limited(args.from_file)
    if args.from_stdin:
        data = read_stream_limited(sys.stdin.buffer, "standard input")
        return data.removesuffix(b"\n").removesuffix(b"\r")
    if can_prompt() and not stdin_is_terminal():  # stdin may belong to a loop around this command
        print_error("piped input is not read: to use it, press Ctrl-C and add --from-stdin")
    try:
        first = prompt_hidden(f"Value of {args.name}: ")
    except ConfigError as exc:
        raise ConfigError(f"{exc}: use --from-stdin or --from-file") from exc
    if prompt_hidden("Enter it again: ") != first:
        raise ConfigError("the values do not match: nothing was encrypted")
    if not first and not args.allow_empty:
        raise ConfigError("the value is empty: pass --allow-empty to store it")
    return first.encode()
