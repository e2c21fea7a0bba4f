"""Entry points: ``preflight-tui`` opens the console if it can, ``preflight`` never does."""

from __future__ import annotations

import gc
import signal
import sys

if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # no traceback for Ctrl-C during imports

gc.set_threshold(100_000)  # collecting during imports takes a tenth of the startup time

from preflight_tui.command.main import run  # noqa: E402


def main() -> None:
    """Run ``preflight-tui``."""
    sys.exit(run(sys.argv[1:]))


def main_headless() -> None:
    """Run ``preflight``, which is short for ``preflight-tui --no-ui``."""
    sys.exit(run(["--no-ui", *sys.argv[1:]], "preflight"))


if __name__ == "__main__":
    main()
