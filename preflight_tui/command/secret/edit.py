"""``secret edit``: change a secret in the user's editor.

The plain text is kept in memory where the system can do that, and is removed afterwards. If
somebody else changed the secret during the edit, the edited version is saved as ``NAME-2``. An
empty file changes nothing.
"""

from __future__ import annotations

import os
import shlex
import signal
import subprocess
import tempfile
from argparse import ArgumentParser, Namespace
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from preflight.errors import EXIT_CANCELLED, ConfigError
from preflight.secrets.store import SecretStore
from preflight.secrets.vault import pop_identity_variable
from preflight.system.paths import expand_user
from preflight_tui.command.secret.key_flags import add_key_flags, identity, recipients
from preflight_tui.command.shared.credentials.prompts import prompt_hidden
from preflight_tui.command.shared.terminal.printing import print_error, print_line

# The script waits for EOF on stdin, which arrives when this process exits.
_GUARD_SCRIPT = """
folder=$(mktemp -d "$1/preflight-secret-XXXXXX") || exit
printf '%s\\n' "$folder"
read -r _
rm -rf -- "$folder"
"""


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "name", metavar="SECRET", help="the secret to open in $VISUAL, $EDITOR or vi"
    )
    add_key_flags(parser)


def run(args: Namespace) -> int:
    """Open the editor, and encrypt the result if it exits successfully."""
    own_key = pop_identity_variable()  # always, so that the editor does not inherit it
    if identity(args):
        own_key = str(expand_user(args.identity).absolute())
    added = recipients(args)
    store = SecretStore(Path.cwd(), prompt_hidden, own_key)
    if args.name not in store.vault.entries:
        raise ConfigError(store.vault.not_found_message(args.name))
    old = store.vault.read(args.name)
    store.check_writable(args.name, added)
    with _private_directory() as folder:
        file = folder / store.vault.path(args.name).stem
        file.write_bytes(old)
        code = _edit(file)
        new = _strip_added_newline(old, file.read_bytes()) if code == 0 and file.exists() else old
    if code < 0:
        print_error(f"the editor was interrupted: {args.name} is unchanged")
        return EXIT_CANCELLED
    if code:
        raise ConfigError(f"the editor exited with {code}: {args.name} is unchanged")
    if new == old and not added:
        print_error(f"nothing was changed in {args.name}")
        return 0
    saved_as = store.change(args.name, new, old, added)
    if saved_as != args.name:
        message = f"{args.name} was changed by someone else; your version was saved as {saved_as}"
        raise ConfigError(f"{message}: compare them with preflight secret show, and keep one")
    print_line(f"{args.name} was updated")
    return 0


def _edit(file: Path) -> int:
    """Run the editor and return its exit code. Ctrl-C goes to the editor."""
    editor = os.environ.get("VISUAL") or os.environ.get("EDITOR") or "vi"
    try:
        argv = [*shlex.split(editor), str(file)]
    except ValueError as exc:
        raise ConfigError(f"cannot parse the editor command {editor!r}: {exc}") from exc
    # Use a handler rather than SIG_IGN, which the editor would inherit.
    handler = signal.signal(signal.SIGINT, lambda _number, _frame: None)
    try:
        return subprocess.run(argv, check=False).returncode
    except OSError as exc:
        hint = "set VISUAL or EDITOR to another editor"
        raise ConfigError(f"cannot start the editor {argv[0]}: {exc.strerror}; {hint}") from exc
    finally:
        signal.signal(signal.SIGINT, handler)


def _strip_added_newline(old: bytes, new: bytes) -> bytes:
    """Strip the trailing newline that editors add, unless the value had one before."""
    return new if old.endswith(b"\n") else new.removesuffix(b"\n")


@contextmanager
def _private_directory() -> Generator[Path]:
    """Yield a directory that only the user can read, in memory where possible.

    A guard process removes it. The guard has its own session, so it survives a kill or hangup.
    """
    if os.name == "nt":
        raise ConfigError("secret edit is not available on Windows: use secret encrypt instead")
    base = next((path for path in _tmpfs_directories() if os.access(path, os.W_OK | os.X_OK)), None)
    with subprocess.Popen(
        ["/bin/sh", "-c", _GUARD_SCRIPT, "sh", base or tempfile.gettempdir()],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        start_new_session=True,
        bufsize=0,
    ) as guard:
        folder = guard.stdout.readline() if guard.stdout is not None else b""
        if not folder:
            raise ConfigError("cannot create a temporary directory: set TMPDIR to a writable one")
        yield Path(os.fsdecode(folder[:-1]))


def _tmpfs_directories() -> list[str]:
    runtime = os.environ.get("XDG_RUNTIME_DIR", "")
    return [path for path in (runtime, "/dev/shm") if path and os.path.isdir(path)]
