"""The thumbnail wall and Wake-on-LAN, from the home screen in a real terminal."""

import json
import shutil
import socket

import pytest

from tests.support.waiting import TIMEOUT_S
from tests.tui.terminal import PYTHON, tmux
from tests.tui.test_wall import add_screenshot

pytestmark = pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux")


def test_sees_that_a_kiosk_is_off_and_wakes_it(tmp_path):
    with (
        socket.socket() as closed_port,
        socket.socket(type=socket.SOCK_DGRAM) as card,
        tmux(tmp_path, (80, 24)) as terminal,
    ):
        closed_port.bind(("127.0.0.1", 0))
        card.bind(("127.0.0.1", 0))
        card.settimeout(TIMEOUT_S)
        login = {"address": "127.0.0.1", "port": closed_port.getsockname()[1], "password": "pass1"}
        inventory = {
            "vars": {"wake_broadcast": f"127.0.0.1:{card.getsockname()[1]}"},
            "hosts": [
                {"name": "lobby", "mac": "02:00:00:00:00:01", **login},
                {"name": "shop", **login},
            ],
        }
        (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": inventory}))
        add_screenshot(tmp_path, "lobby")
        terminal.start(["env", f"XDG_STATE_HOME={tmp_path}", *PYTHON])
        terminal.sees("Machines (2)")
        for key, text in (
            ("v", "2 offline"),
            ("q", "Machines (2)"),
            ("W", "Switch on 2 machines?"),
            ("y", "no MAC address is known"),
        ):
            terminal.keys(key)
            terminal.sees(text)
        assert card.recv(200) == bytes.fromhex("ff" * 6 + "020000000001" * 16)
