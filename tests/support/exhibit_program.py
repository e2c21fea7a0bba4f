"""An exhibit for Linux and Windows: ``exhibit_program.py NAME [OPTION ...]``.

It notes "NAME started", "NAME saved" and "NAME restored" in the file ``events``. It exits with the
code that appears in the file ``NAME.end``, and freezes when ``NAME.freeze`` appears. ``NAME.hide``
minimises its windows, or on Linux hides them. It saves when all of them are closed. On
``NAME.hand-over``, it starts the exhibit "show" and exits.
"""

import argparse
import ctypes
import http.server
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

parser = argparse.ArgumentParser()
parser.add_argument("name")
parser.add_argument("--window", action="count", default=0)
parser.add_argument("--full-screen", action="store_true")
parser.add_argument("--pillow", action="store_true", help="load the X library, as Pillow does")
parser.add_argument("--child", nargs=argparse.REMAINDER, help="start a copy with these arguments")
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


def is_told(what):
    file = Path(f"{options.name}.{what}")
    return file.exists() and not file.unlink()


def open_windows_windows():
    user32, message = ctypes.windll.user32, ctypes.create_string_buffer(64)
    style, size = 0x10CA0000, (200, 200)  # visible, with a caption
    if options.full_screen:
        style, size = 0x90000000, (user32.GetSystemMetrics(0), user32.GetSystemMetrics(1))
    windows = [
        user32.CreateWindowExW(0, "STATIC", options.name, style, 220 * n, 0, *size, 0, 0, 0, 0)
        for n in range(options.window)
    ]
    minimised = set()

    def answer():
        while user32.PeekMessageW(message, None, 0, 0, 1):
            user32.DispatchMessageW(message)
        if not any(map(user32.IsWindow, windows)):
            save_and_exit()
        for window in [window for window in minimised if not user32.IsIconic(window)]:
            minimised.remove(window)
            note("restored")
        if is_told("hide"):
            for window in windows:
                user32.ShowWindow(window, 6)
            minimised.update(windows)
            note("hidden")

    return answer


def open_x11_windows():
    x11 = ctypes.CDLL("libX11.so.6")
    x11.XOpenDisplay.restype = ctypes.c_void_p
    display = ctypes.c_void_p(x11.XOpenDisplay(None))
    root = x11.XDefaultRootWindow(display)
    windows = [
        x11.XCreateSimpleWindow(display, root, 220 * n, 0, 200, 200, 0, 0, 0)
        for n in range(options.window)
    ]
    for window in windows:
        x11.XStoreName(display, window, options.name.encode())
        x11.XMapWindow(display, window)

    def answer():
        for window in windows if is_told("hide") else ():
            x11.XUnmapWindow(display, window)
        x11.XFlush(display)

    return answer


duties = []
signal.signal(signal.SIGTERM, save_and_exit)
if options.child:
    subprocess.Popen([sys.executable, __file__, *options.child])
if options.pillow and sys.platform != "win32":
    ctypes.CDLL("libxcb.so.1")
if options.window:
    duties.append(open_windows_windows() if sys.platform == "win32" else open_x11_windows())
if options.port:
    server = http.server.HTTPServer(
        ("127.0.0.1", options.port), http.server.SimpleHTTPRequestHandler
    )
    server.timeout = 0
    duties.append(server.handle_request)
note("started")

end = Path(f"{options.name}.end")
while not end.exists():
    if is_told("hand-over"):
        subprocess.Popen([sys.executable, __file__, "show", "--window"])
        os._exit(0)
    if is_told("freeze"):
        time.sleep(3600)
    for duty in duties:
        duty()
    time.sleep(0.05)
code = int(end.read_text())
end.unlink()
os._exit(code)
