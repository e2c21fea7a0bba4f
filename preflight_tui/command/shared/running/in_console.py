"""Decide whether to open the console, and launch it.

This is the only module of the command line that imports the console.
"""

from __future__ import annotations

import os
import sys
from argparse import Namespace
from pathlib import Path

from preflight.system.terminal import supports_fullscreen
from preflight_tui.command.shared.credentials.secret_vars import inline_answers, without_values


def should_open(args: Namespace) -> bool:
    """Return whether to open the console. Print a notice if only a terminal is missing."""
    if args.no_ui or getattr(args, "output", None):
        return False
    terminal = sys.stdin.isatty() and sys.stdout.isatty() and sys.stderr.isatty()
    usable = supports_fullscreen(os.environ.get("TERM", "")) and not os.environ.get("CI")
    if not terminal or not usable:
        notice = "no terminal for the console: running as with --no-ui"
        print(notice, file=sys.stderr)
    return terminal and usable


def run(args: Namespace) -> int:
    """Run the command under the console and return its exit code."""
    from preflight_tui.console import launcher  # not needed by headless runs

    argv = without_values([arg for arg in args.argv if arg != "--no-ui"])
    answers = inline_answers(getattr(args, "secret_var", []))
    return launcher.run(argv, _console_flags(args), answers)


def show(run_folder: Path, args: Namespace) -> int:
    """Open the console on an active or finished run, or replay it with ``--speed``."""
    from preflight_tui.console import launcher

    speed: float | None = getattr(args, "speed", None)
    if speed is not None:
        return launcher.replay(run_folder, speed, _console_flags(args))
    return launcher.attach(run_folder, _console_flags(args))


def home(args: Namespace) -> int:
    """Open the home screen."""
    from preflight_tui.console import launcher

    return launcher.home(_console_flags(args))


def tour(args: Namespace) -> int:
    """Open the home screen of the demo fleet, which must be installed."""
    from preflight_tui.console import launcher

    return launcher.home(["--tour", *_console_flags(args)])


def scene(name: str, args: Namespace) -> int:
    """Show a recorded scenario."""
    from preflight_tui.console import launcher

    return launcher.scene(name, _console_flags(args))


def _console_flags(args: Namespace) -> list[str]:
    """Return the flags to pass to the console process."""
    flags = ["--ascii"] if getattr(args, "ascii", False) else []
    flags += ["--verbose"] if getattr(args, "verbose", False) else []
    flags += ["--review"] if getattr(args, "review", False) else []
    flags += ["--no-color"] if getattr(args, "color", "") == "never" else []
    if getattr(args, "theme", ""):
        flags += ["--theme", f"preflight-{args.theme}"]
    return flags
