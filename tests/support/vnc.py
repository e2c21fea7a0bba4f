"""A small VNC viewer (RFC 6143), which reaches a machine of the Debian 13 lab through its SSH."""

import struct
import subprocess
from contextlib import contextmanager

from PIL import Image

CONTROL = 0xFFE3
_VERSION, _NO_PASSWORD, _SHARED = b"RFB 003.008\n", 1, 1
_SET_PIXEL_FORMAT, _SET_ENCODINGS, _REQUEST_UPDATE, _KEY = 0, 2, 3, 4
_UPDATE, _RAW = 0, 0


class Viewer:
    def __init__(self, ssh):
        self._ssh = ssh
        assert self._receive("12s") == (_VERSION,)
        self._send("12s", _VERSION)
        (count,) = self._receive("B")
        assert _NO_PASSWORD in self._receive(f"{count}B")
        self._send("B", _NO_PASSWORD)
        assert self._receive("I") == (0,)
        self._send("B", _SHARED)
        width, height, name_length = self._receive("HH16xI")
        self._receive(f"{name_length}s")
        self._screen = Image.new("RGB", (width, height))
        self._send("B3x4B3H3B3x", _SET_PIXEL_FORMAT, 32, 24, 0, 1, 255, 255, 255, 16, 8, 0)
        self._send("BxHi", _SET_ENCODINGS, 1, _RAW)

    def picture(self):
        self._send("BB4H", _REQUEST_UPDATE, 0, 0, 0, *self._screen.size)
        kind, count = self._receive("BxH")
        assert kind == _UPDATE
        for _ in range(count):
            x, y, width, height, encoding = self._receive("4Hi")
            assert encoding == _RAW
            (data,) = self._receive(f"{width * height * 4}s")
            self._screen.paste(Image.frombytes("RGB", (width, height), data, "raw", "BGRX"), (x, y))
        return self._screen

    def press(self, *keys):
        """Press these X11 key symbols together."""
        for key in keys:
            self._send("BB2xI", _KEY, True, key)
        for key in reversed(keys):
            self._send("BB2xI", _KEY, False, key)

    def _send(self, layout, *values):
        self._ssh.stdin.write(struct.pack(f"!{layout}", *values))
        self._ssh.stdin.flush()

    def _receive(self, layout):
        return struct.unpack(f"!{layout}", self._ssh.stdout.read(struct.calcsize(f"!{layout}")))


@contextmanager
def view(machine):
    command = [
        *("ssh", "-qF", "none", "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null"),
        *("-i", machine.key, "-p", str(machine.port), "-W", "127.0.0.1:5900", "admin@127.0.0.1"),
    ]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as ssh:
        try:
            yield Viewer(ssh)
        finally:
            ssh.terminate()
