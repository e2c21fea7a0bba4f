"""The uses of Textual's private API. Run these first after upgrading Textual."""

import sys

import pytest
from textual.geometry import Size

from preflight_tui.console import textual_adapter
from preflight_tui.console.interface import Options
from tests.tui.harness import scene_lines
from tests.tui.terminal import on_pty

SECRET = "hunter2"
TYPED = "\x1b\r\x1b1\x1b[Bé😀q"
RECEIVED = "escape enter escape 1 down é grinning_face q "

# Wine's console does not pass escape sequences through, so there the app queues its own input.
RECORD_KEYS = """
import array, ctypes, sys
from preflight_tui.console.textual_adapter import AppAdapter

class Recorder(AppAdapter):
    def on_ready(self):
        self.write_to_terminal("READY")
        if sys.platform == "win32":
            from textual.drivers import win32
            units = array.array("H", bytes.fromhex(sys.argv[1]))
            records = (win32.INPUT_RECORD * len(units))()
            for record, unit in zip(records, units):
                record.EventType = record.Event.KeyEvent.bKeyDown = 1
                record.Event.KeyEvent.uChar.UnicodeChar = chr(unit)
            handle, count = win32.GetStdHandle(win32.STD_INPUT_HANDLE), ctypes.c_ulong()
            win32.KERNEL32.WriteConsoleInputW(handle, records, len(units), ctypes.byref(count))

    def on_key(self, event):
        with open("keys.txt", "a", encoding="utf-8") as file:
            file.write(event.key + " ")
        if event.key == "q":
            self.exit()

Recorder().run()
"""


@pytest.mark.parametrize("source", ["handler", "worker"])
async def test_crash_writes_a_report_and_shows_no_secret(console, tmp_path, capfd, source):
    report = tmp_path / "report.txt"

    async def crash():
        password = SECRET
        raise ZeroDivisionError(len(password))

    with pytest.raises(Exception, match="7"):  # noqa: PT012  # raised when the app closes
        async with console(scene_lines("running"), options=Options(report=report)) as ui:
            (ui.app.call_later if source == "handler" else ui.app.run_worker)(crash)
            await ui.until(lambda: not ui.app.is_running)
    assert ui.app.return_value is None
    assert "ZeroDivisionError" in report.read_text(encoding="utf-8")
    assert SECRET not in report.read_text(encoding="utf-8")
    assert SECRET not in "".join(capfd.readouterr())


@pytest.mark.parametrize(
    ("text", "keys"),
    [
        ("\x1b\r", "escape enter"),
        ("\x1b1", "escape 1"),
        ("\x1b/", "escape slash"),
        ("\x1b\x03", "escape ctrl+c"),
        ("\x1b\x1b\r", "escape escape enter"),
        ("\x1b[", "escape left_square_bracket"),
        ("\x1bt\x1b[B", "alt+t down"),
        ("\x1bOP\x1b\t\x1bb", "f1 shift+tab ctrl+left"),
        ("\x1b\x7f\x1b\b", "ctrl+w ctrl+w"),
        ("\x1b[127;3u\x1b[127;5u\x1b[127;133u", "alt+backspace ctrl+backspace ctrl+backspace"),
    ],
)
def test_escape_before_a_key_is_preserved(text, keys):
    for reads in ([text], text):
        parser = textual_adapter.InputParser()
        events = [event for data in (*reads, "") for event in parser.feed(data)]
        assert [event.key for event in events] == keys.split()


@pytest.mark.parametrize(
    "reply",
    [
        "\x1b[?6c",
        "\x1b[?62;4c",
        "\x1b[?64;1;2;4;6;9;15;16;17;18;21;22;28;29c",  # longer than any that Textual waits for
        "\x1b[6;20;10t",
        "\x1b[?2;0;1000;1000S",
        "\x1b_Gi=1;OK\x1b\\",
        "\x1b_Gi=1;ENOTSUPPORTED:cannot accept a query of this kind\x1b\\",
    ],
)
def test_late_reply_to_a_graphics_query_is_not_typed(reply):
    for reads in ([reply], reply):
        parser = textual_adapter.InputParser()
        answer, key = [event for data in (*reads, "q", "") for event in parser.feed(data)]
        assert (answer.text, key.key) == (reply, "q")


def test_keys_work_after_half_a_reply():
    events = textual_adapter.InputParser().feed("\x1b[?62;q\x1b[6;5~")
    assert [event.key for event in events] == ["q", "ctrl+pagedown"]


def test_pasted_text_is_not_split_into_keys():
    (paste,) = textual_adapter.InputParser().feed("\x1b[200~c\r\x1b[201~")
    assert paste.text == "c\r"


def test_posix_driver_preserves_escape(tmp_path):
    with on_pty([sys.executable, "-c", RECORD_KEYS], tmp_path) as terminal:
        terminal.sees("READY")
        terminal.type(TYPED)
        assert terminal.wait() == 0
    assert (tmp_path / "keys.txt").read_text("utf-8") == RECEIVED


async def test_relayout_reaches_a_screen_below_a_dialog(console):
    async with console(scene_lines("running"), keys=("c",)) as ui:
        covered = ui.app.screen_stack[-2]
        textual_adapter.relayout(covered, Size(110, 32))
        assert covered.query_one("#keys").region.width == 110


async def test_mouse_key_reports_the_new_state(console):
    async with console([], keys=("M",)) as ui:
        await ui.sees("Mouse off")
