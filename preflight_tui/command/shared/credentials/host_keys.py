"""Tell the operator about the host keys that a command stores."""

from __future__ import annotations

import json
from argparse import Namespace
from contextlib import AbstractContextManager, suppress

from preflight.targets.connect_steps import observe_new_keys
from preflight_tui.command.shared.credentials.prompts import launcher_channel
from preflight_tui.command.shared.terminal.live_lines import after_prompt
from preflight_tui.command.shared.terminal.printing import print_error


def announce_new_keys(args: Namespace) -> AbstractContextManager[None]:
    """Report each key stored in this block on stderr, and to the console that started us."""

    def announce(message: str) -> None:
        after_prompt(lambda: print_error(message))
        if args.engine_ready_fd >= 0:
            with suppress(OSError):
                launcher_channel(args.engine_ready_fd).sendall(f"*{json.dumps(message)}\n".encode())

    return observe_new_keys(announce)
