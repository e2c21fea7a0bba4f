"""The files of the guide to a shared folder, moved into a test's folder."""

import getpass
import queue
import sys
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from tests.support.pages import blocks

GUIDE = "docs/guides/shared-folder.md"
SERVICE, TIMER = "preflight-slides.service", "preflight-slides.timer"
LIST_SERVICE, LIST = "preflight-slides-list.service", "What shows.txt"


class Inbox(BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.messages.put(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.send_response(self.server.status)
        self.end_headers()


@contextmanager
def open_inbox():
    """Yield a server whose ``messages`` are the reports of failed turns."""
    with HTTPServer(("127.0.0.1", 0), Inbox) as server:
        server.messages = queue.Queue()
        server.status = 200
        threading.Thread(target=server.serve_forever).start()
        try:
            yield server
        finally:
            server.shutdown()


def write_units(folder, address="http://127.0.0.1"):
    """Write the units for the project ``folder/museum`` and the share ``folder/share``."""
    ours = {
        "User=exhibits": f"User={getpass.getuser()}",
        "/home/exhibits/.local/bin": Path(sys.executable).parent,
        "/home/exhibits": folder,
        "/mnt/signs": folder / "share",
        "/var/log": folder,
        "/var/lib": folder,
        "https://ntfy.example.org": address,
    }
    units = folder / "units"
    units.mkdir()
    for text in blocks(GUIDE, "ini"):
        for old, new in ours.items():
            text = text.replace(old, str(new))
        (units / text.splitlines()[0].removeprefix("# ")).write_text(text)
    return units
