"""The child process of an interactive shell. It holds the stored secrets, the console does not.

Its channel brings a line of JSON with the typed passwords by account. If one is refused, the
account is sent back.
"""

from __future__ import annotations

import asyncio
import getpass
import json
import sys
from contextlib import suppress
from pathlib import Path

from preflight.engine.queries import resolve_hosts
from preflight.errors import ConfigError, PreflightError
from preflight.project.inventory.loader import find_project
from preflight.system.duplex import Endpoint, inherited
from preflight.targets.ssh.interactive import Keyboard, run_shell
from preflight_tui.views.text.sanitize import one_line


def _say(text: str) -> None:
    print(one_line(text), file=sys.stderr, flush=True)  # noqa: T201  # the UI is suspended


def main(selector: str, channel: Endpoint) -> None:
    """Run a shell on a target. An error stays on the screen until the operator has read it."""

    def on_refusal(account: str) -> None:
        channel.sendall(account.encode())

    with channel.makefile("rb") as lines:
        typed = json.loads(lines.readline())
    keyboard = Keyboard()
    with suppress(KeyboardInterrupt, EOFError):
        try:
            (host,) = resolve_hosts(find_project(Path.cwd()), [selector], getpass.getpass)
            _say(f"Shell on {host.name}. To return to the console, type exit, or ~. if it hangs.")
            asyncio.run(run_shell(host, _say, keyboard, typed, on_refusal))
        except (ConfigError, PreflightError) as exc:
            _say(str(exc))
            _say("Press Enter to return to the console.")
            keyboard.wait_for_enter()


if __name__ == "__main__":
    main(sys.argv[1], inherited(int(sys.argv[2])))
