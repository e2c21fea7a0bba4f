"""An exhibit for Linux and Windows: ``exhibit_program.py NAME [--window] [--port N] [--save S]``.

It notes "NAME started" and "NAME saved" in the file ``events``. It exits with the code that appears
in the file ``NAME.end``, and freezes when ``NAME.freeze`` appears.
"""

import argparse
import ctypes
import http.server
import os
import signal
import sys
import time
from pathlib import Path

parser = argparse.ArgumentParser()
parser.add_argument("name")
parser.add_argument("--window", action="store_true")
parser.add_argument("--port", type=int)
parser.add_argument("--save", type=float, default=0)
options = parser.parse_args()


def note(event):
    with open("events", "a") as events:
        events.write(f"{options.name} {event}\n")


def save_and_exit(*_):
    time.sleep(options.save)
    note("saved")
    os._exit(0)


def open_windows_window():
    user32, message = ctypes.windll.user32, ctypes.create_string_buffer(64)
    window = user32.CreateWindowExW(
        0, "STATIC", options.name, 0x10C80000, 0, 0, 200, 200, 0, 0, 0, 0
    )

    def answer():
        while user32.PeekMessageW(message, None, 0, 0, 1):
            user32.DispatchMessageW(message)
        if not user32.IsWindow(window):
            save_and_exit()

    return answer


def open_x11_window():
    x11 = ctypes.CDLL("libX11.so.6")
    x11.XOpenDisplay.restype = ctypes.c_void_p
    display = ctypes.c_void_p(x11.XOpenDisplay(None))
    root = x11.XDefaultRootWindow(display)
    x11.XMapWindow(display, x11.XCreateSimpleWindow(display, root, 0, 0, 200, 200, 0, 0, 0))
    return lambda: x11.XFlush(display)


duties = []
signal.signal(signal.SIGTERM, save_and_exit)
if options.window:
    duties.append(open_windows_window() if sys.platform == "win32" else open_x11_window())
if options.port:
    server = http.server.HTTPServer(
        ("127.0.0.1", options.port), http.server.SimpleHTTPRequestHandler
    )
    server.timeout = 0
    duties.append(server.handle_request)
note("started")

end, freeze = Path(f"{options.name}.end"), Path(f"{options.name}.freeze")
while not end.exists():
    if freeze.exists():
        freeze.unlink()
        time.sleep(3600)
    for duty in duties:
        duty()
    time.sleep(0.05)
code = int(end.read_text())
end.unlink()
os._exit(code)
