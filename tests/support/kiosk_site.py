"""A web server for a browser kiosk. It notes what the browser loads and shows, and can go away."""

import ctypes
import io
import json
import threading
import wave
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from PIL import Image

from tests.support.waiting import wait_until

KILL_PAGES = """kill -KILL $(ps -ww -u {user} -o pid=,args= |
  awk '/--type=renderer/ && !/--extension-process|--top-chrome/ {{ print $1 }}')"""
# The page says that it is alive, and runs what the server answers.
_PAGE = """<body style="background: repeating-linear-gradient(green, white 40px); height: 90vh">
<script>setInterval(() => fetch("/shown", {method: "POST", body: "%s"})
  .then(answer => answer.text()).then(eval, () => {}), 300)</script>"""
_WORKER = """onfetch = event => event.request.mode == "navigate" && event.respondWith(
  fetch(event.request).catch(() => fetch("http://127.0.0.1:8081/count", {mode: "no-cors"})
    .then(() => new Response("We are offline", {status: 503}))))"""


def sound(seconds):
    data = io.BytesIO()
    with wave.open(data, "wb") as file:
        file.setparams((1, 1, 8000, 0, "NONE", ""))
        file.writeframes(bytes(range(0, 256, 8)) * 250 * seconds)
    return data.getvalue()


def _pdf():
    data = io.BytesIO()
    Image.new("RGB", (400, 400), "green").save(data, "PDF")
    return data.getvalue()


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        site = self.server.site
        if self.headers["Upgrade-Insecure-Requests"] or self.path == "/count":
            site.loads.append(self.path)
        match self.path:
            case _ if site.authorization not in (None, self.headers["Authorization"]):
                self._send(401, "Log in")
            case path if path in site.routes:
                if site.routes[path] is None:
                    site.closing.wait()
                else:
                    self._send(*site.routes[path])
            case "/slow":
                site.closing.wait()
            case "/login":
                self._send(401, "Log in")
            case "/missing":
                self._send(404, "")
            case "/pdf":
                self._send(200, _pdf(), "application/pdf")
            case "/film":
                self._send(200, sound(200), "audio/wav")
            case "/worker.js":
                self._send(200, _WORKER, "text/javascript")
            case "/alert" | "/print":
                self._send(200, f"Hello<script>{self.path[1:]}()</script>")
            case _ if site.status != 200:
                self._send(site.status, site.error_page)
            case _:
                self._send(200, _PAGE % (site.version + self.path))

    def do_POST(self):
        site = self.server.site
        if self.path != "/shown":
            self._send(422, "Please fill in all fields")
            return
        words = self.rfile.read(int(self.headers["Content-Length"])).decode()
        site.shown.append(words)
        self._send(200, site.scripts.pop() if site.scripts and not words.startswith("=") else "")

    def _send(self, status, body, content_type="text/html"):
        with suppress(ConnectionError):
            self.send_response(status)
            self.send_header("Content-Type", content_type)
            self.send_header("Cache-Control", self.server.site.caching)
            self.send_header("WWW-Authenticate", 'Basic realm="museum"')
            if 300 <= status < 400:
                self.send_header("Location", body)
            self.end_headers()
            self.wfile.write(body.encode() if isinstance(body, str) else body)

    def log_message(self, *_args):
        pass


class Site:
    """Listens on 127.0.0.1: ours, or that of a machine from the Debian 13 lab."""

    def __init__(self, machine=None, port=0):
        self._machine, self.port, self._server = machine, port, None
        self.status, self.error_page, self.version, self.caching = 200, "Sorry", "1", "no-store"
        self.loads, self.shown, self.scripts = [], [], []
        self.routes = {}  # a status and a body or location for a path, or None for no answer
        self.tls = None
        self.authorization = None  # the header that each GET needs
        self.closing = threading.Event()

    def __enter__(self):
        self.start()
        self.url = f"http://127.0.0.1:{self.port}"
        return self

    def __exit__(self, *_):
        self.closing.set()
        self.stop()

    def start(self):
        with ThreadPoolExecutor(1) as thread:  # only that thread changes its namespace
            self._server = thread.submit(self._listen).result()
        if self.tls:
            self._server.socket = self.tls.wrap_socket(
                self._server.socket, server_side=True, do_handshake_on_connect=False
            )
        self._server.site, self.port = self, self._server.server_port
        threading.Thread(target=self._server.serve_forever, args=(0.01,)).start()

    def _listen(self):
        if self._machine:
            with open(self._machine.root.parent / "ns/net") as namespace:
                assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0
        return ThreadingHTTPServer(("127.0.0.1", self.port), _Handler)

    def stop(self):
        self._server.shutdown()
        self._server.server_close()

    def run_in_page(self, script):
        self.scripts.append(script)
        wait_until(lambda: not self.scripts)

    def evaluate(self, expression):
        self.shown.clear()
        request = f"{{method: 'POST', body: '=' + JSON.stringify({expression})}}"
        self.run_in_page(f"(async () => fetch('/shown', {request}))()")
        wait_until(lambda: any(words.startswith("=") for words in self.shown))
        return json.loads(next(words[1:] for words in self.shown if words.startswith("=")))

    def wait_for_page(self, name="1/"):
        self.shown.clear()
        wait_until(lambda: name in self.shown, lambda: f"{self.loads} {self.shown[-3:]}", 120)
