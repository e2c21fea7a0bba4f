"""Run the requested command, and turn exceptions into messages and exit codes."""

from __future__ import annotations

import errno
import getpass
import logging
import os
import signal
import sys
import traceback
from argparse import Namespace
from collections.abc import Sequence
from pathlib import Path

from preflight import __version__
from preflight.errors import (
    EXIT_BUG,
    EXIT_CANCELLED,
    EXIT_FAILED,
    EXIT_USAGE,
    ConfigError,
    PreflightError,
    Problem,
    Reason,
)
from preflight.system.accounts import user_id
from preflight_tui.command.parser import parse, top_parser
from preflight_tui.command.shared.running import in_console

_log = logging.getLogger(__name__)


def dispatch(argv: list[str], prog: str) -> int:
    """Parse ``argv``, run the command, and return its exit code."""
    args = parse(argv, prog)
    from preflight import debug_log  # --help does not need these imports
    from preflight.text import escape_controls

    debug_log.configure(debug=args.debug)
    # The arguments are not logged: they may contain secrets that are not known yet.
    _log.debug("preflight-tui %s, Python %s on %s", __version__, sys.version, sys.platform)
    if signal.getsignal(signal.SIGINT) is signal.SIG_DFL:  # set by __main__ during imports
        signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        _require_working_directory()
        _ensure_home_and_user()
        return args.handler(args) if args.handler else _without_command(args, prog)
    except ConfigError as exc:
        _report(exc.problems, args, exc.warnings)
        return EXIT_USAGE
    except PreflightError as exc:
        _report([Problem(exc.message)], args)
        return EXIT_USAGE if exc.reason is Reason.SECRET_ERROR else EXIT_FAILED
    except KeyboardInterrupt:
        return EXIT_CANCELLED
    except OSError as exc:
        if exc.filename is None and exc.errno != errno.ENOENT:
            raise  # a failed write to stdout, which with_streams reports
        _report([Problem(str(exc.strerror), file=str(exc.filename or ""))], args)
        return EXIT_USAGE
    except Exception as exc:  # anything else is a bug
        for line in debug_log.mask(traceback.format_exc()).rstrip().split("\n"):
            sys.stderr.write(f"{escape_controls(line)}\n")
        message = (
            f"internal error: {type(exc).__name__}: {exc}; please report it with the traceback"
        )
        _report([Problem(debug_log.mask(message))], args)
        return EXIT_BUG


def _require_working_directory() -> None:
    """Raise :class:`ConfigError` if the working directory has been removed."""
    try:
        Path.cwd()
    except OSError as exc:
        raise ConfigError(f"cannot access the working directory: {exc.strerror}") from exc


def _ensure_home_and_user() -> None:
    """Provide a home and a user name for a UID without an account, as is common in containers."""
    try:
        Path.home()
    except RuntimeError:
        os.environ["HOME"] = "/"
    try:
        getpass.getuser()
    except (ImportError, KeyError, OSError):
        os.environ["LOGNAME"] = str(user_id())


def _without_command(args: Namespace, prog: str) -> int:
    """Open the home screen, or print the help."""
    if not in_console.should_open(args):
        top_parser(prog).print_help(sys.stderr)
        return EXIT_USAGE
    return in_console.home(args)


def _report(problems: Sequence[Problem], args: Namespace, warnings: Sequence[Problem] = ()) -> None:
    from preflight_tui.command.shared.formats.error_output import report_problems

    # Only the frames: a parser's exception may quote a line that contains a password.
    _log.debug("raised at:\n%s", "".join(traceback.format_tb(sys.exc_info()[2])).rstrip())
    report_problems(problems, getattr(args, "output", None), warnings)
    if getattr(args, "engine_ready_fd", -1) >= 0:
        from preflight_tui.command.shared.credentials.prompts import send_error_places

        send_error_places(args.engine_ready_fd, problems)
