"""Copying to the clipboard of a real X server."""

import os
import shutil
import subprocess

import pytest

from preflight_tui.console.external import OSC_52_BYTES, copy
from tests.support.x11 import x_server
from tests.tui.harness import scene_lines

pytestmark = pytest.mark.skipif(
    not all(map(shutil.which, ("Xvfb", "xclip"))), reason="needs Xvfb and xclip"
)


def pasted():
    command = ["xclip", "-o", "-selection", "clipboard"]
    return subprocess.run(command, capture_output=True, check=False).stdout.decode()


async def test_copied_is_said_only_if_a_program_took_the_text(console, tmp_path, monkeypatch):
    display = f":{1000 + os.getpid() % 10000}"
    monkeypatch.setenv("DISPLAY", display)
    monkeypatch.setenv("WAYLAND_DISPLAY", str(tmp_path / "gone"))  # the first choice fails
    short, long = "-Größe ✓ $(id)\n'", "x" * (OSC_52_BYTES + 1)
    async with console(scene_lines("running")) as ui:
        with x_server(display):
            for text, size in ((short, "2 lines"), (long, "1 line")):
                copy(ui.app, text, tmp_path)
                await ui.sees(f"Copied {size} to the clipboard")
                await ui.until(lambda text=text: pasted() == text)
        assert ui.app.clipboard == short  # the terminal still gets what it can take
        assert not (tmp_path / "clip.txt").exists()
        copy(ui.app, "the desktop is gone", tmp_path)
        await ui.sees("Sent 1 line to the terminal, which may ignore it")
