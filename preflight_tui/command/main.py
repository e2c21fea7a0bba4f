"""Run a command line and return its exit code."""

from __future__ import annotations

from preflight import __version__
from preflight_tui.command.shared.terminal.streams import with_streams


def run(argv: list[str], prog: str = "preflight-tui") -> int:
    """Run the command in ``argv`` under the program name ``prog``, and return its exit code.

    Results go to stdout and everything else to stderr.
    """
    args = [arg for arg in argv if arg != "--no-ui"]
    if args[:1] == ["--version"] or args == ["-v"]:  # with a command -v is --verbose
        return with_streams(_version)
    from preflight.system.open_files import raise_limit
    from preflight_tui.command.dispatch import dispatch  # keeps --version fast

    raise_limit()
    return with_streams(lambda: dispatch(argv, prog))


def _version() -> int:
    print(__version__)
    return 0
