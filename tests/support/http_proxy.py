"""A real HTTP proxy, and a web server that can tell through which proxy a request came."""

import shutil
import socket
import ssl
import subprocess
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple

import pytest

PROXY_VARIABLES = ("http_proxy", "https_proxy", "all_proxy", "no_proxy")
AUTHORITY_VARIABLES = ("SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE")


def clear_http_variables(monkeypatch):
    for name in (*PROXY_VARIABLES, *map(str.upper, PROXY_VARIABLES), *AUTHORITY_VARIABLES):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.delenv("SSL_CERT_DIR", raising=False)  # curl 7 would ignore SSL_CERT_FILE


def self_signed(folder):
    """Return a server's TLS context for loopback, and the file of its certificate."""
    command = "openssl req -x509 -newkey ed25519 -nodes -keyout key -out cert"
    command += f" -subj /CN={folder.name} -addext subjectAltName=IP:127.0.0.1,IP:::1"
    command += " -addext keyUsage=digitalSignature,keyCertSign"
    subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "cert", folder / "key")
    return context, folder / "cert"


class Visit(NamedTuple):
    source: str
    target: str
    headers: object


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.visits.append(Visit(self.client_address[0], self.path, self.headers))
        answers = self.server.answers
        head, body = answers.pop(0) if answers else ("200 OK", b"ok")
        self.wfile.write(f"HTTP/1.0 {head}\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)

    do_POST = do_CONNECT = do_GET  # the base class looks for these names

    def log_message(self, *_):
        pass


@contextmanager
def site(tls=None):
    """Run a server that gives its ``answers``, pairs of a head and a body, and then "ok"."""
    with ThreadingHTTPServer(("127.0.0.1", 0), _Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.url = f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
        server.visits, server.answers = [], []
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server
        finally:
            server.shutdown()


@contextmanager
def tinyproxy(folder, source, *settings):
    """Run a proxy that connects to servers from the address ``source``, and yield its address."""
    if not shutil.which("tinyproxy"):
        pytest.skip("tinyproxy is not installed")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    config = folder / f"tinyproxy-{source}.conf"
    lines = [f"Port {port}", "Listen 127.0.0.1", f"Bind {source}", "LogLevel Info", *settings]
    config.write_text("\n".join(lines) + "\n")
    command = ["tinyproxy", "-d", "-c", config]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        reader = threading.Thread(target=process.stdout.read)
        try:
            assert any("Accepting connections" in line for line in process.stdout)
            reader.start()
            yield f"127.0.0.1:{port}"
        finally:
            process.kill()
            if reader.is_alive():
                reader.join()
