"""The expensive tests of ``../test_terminal_day.py``."""

from __future__ import annotations

import json
from pathlib import Path

from tests.tui.terminal import tmux
from tests.tui.test_terminal_day import pytestmark as pytestmark
from tests.tui.test_terminal_day import start


def write_inventory(folder: Path, server, **fields: object) -> None:
    host = {
        "name": "kiosk",
        "address": server.address,
        "port": server.port,
        "username": server.me,
        "private_key": str(server.key_file),
        "known_hosts_file": str(server.known_hosts()),
        "ssh_config": False,
    }
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host | fields]}}))


def test_the_shell_gets_the_terminal_and_returns_it(tmp_path, servers):
    write_inventory(tmp_path, servers.get())
    with tmux(tmp_path, (80, 24)) as terminal:
        start(terminal, tmp_path)
        terminal.sees("Machines (1)")
        for farewell in ("exit", "~."):
            terminal.keys("S")
            terminal.sees("Shell on kiosk")
            terminal.run("clear; (echo ${SSH_TTY:+remote} $(stty size); exec sleep 300)")
            terminal.sees("remote 24 80")
            terminal.keys("C-c")
            terminal.run("clear; echo interrupted $((6*7))")
            terminal.sees("interrupted 42")
            terminal.run("exit") if farewell == "exit" else terminal.keys("~", ".")
            terminal.sees("Machines (1)")
        terminal.keys("S")
        terminal.sees("Shell on kiosk")
        terminal.run("kill -9 $PPID")  # the server's process for this session
        terminal.sees("Press Enter to return")
        terminal.keys("Enter")
        terminal.sees("Machines (1)")
        (tmp_path / "empty").touch()
        unknown = {"known_hosts_file": str(tmp_path / "empty"), "host_key_policy": "strict"}
        write_inventory(tmp_path, servers.get(), **unknown)
        terminal.keys("S")
        terminal.sees("host key", "Press Enter to return")
        terminal.keys("Enter")
        terminal.sees("Machines (1)")
        terminal.keys("q")
        terminal.sees("exit code 0")
        terminal.assert_restored()
