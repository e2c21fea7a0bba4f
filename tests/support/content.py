"""A web server, archives and public keys for the tests of the file modules."""

import base64
import gzip
import hashlib
import io
import tarfile
import threading
import zipfile
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

FILM = bytes(range(256)) * 400
CHECKSUM = hashlib.sha256(FILM).hexdigest()
_GZIP = b"Content-Encoding: gzip"
_ODD_ANSWERS = {  # a header line, the body, and the number of bytes that are announced but missing
    "/empty": (b"Content-Type: video/mp4", b"", 0),
    "/settings": (b"Content-Type: text/plain", b"a=1\n", 0),
    "/gzip": (_GZIP, gzip.compress(FILM), 0),
    "/gzip-cut": (_GZIP, gzip.compress(FILM)[:-100], 0),
    "/gzip-members": (_GZIP, gzip.compress(FILM[:9]) + gzip.compress(FILM[9:]), 0),
    "/bad-header": (b"Bad name : 1", FILM, 0),
    "/bad-header-cut": (b"Bad name : 1", FILM[:-9], 9),
    "/bad-value-cut": (b"Name: a\rb", FILM[:-9], 9),
}


class _Handler(BaseHTTPRequestHandler):
    """Serves FILM. /cut ends after 40 kB, /stall then hangs, and /no-range is cut only once."""

    def do_GET(self):
        self.server.requests.append(self.headers)
        path, _, query = self.path.partition("?")
        if path in _ODD_ANSWERS:
            line, body, missing = _ODD_ANSWERS[path]
            head = b"HTTP/1.0 200 OK\r\n%b\r\nContent-Length: %d" % (line, len(body) + missing)
            self.wfile.write(head + b"\r\n\r\n" + body)
            return
        start = 0 if path == "/no-range" else int(self.headers.get("Range", "bytes=0-")[6:-1])
        statuses = {"/missing": 404, "/redirect": 302, "/busy": 503}
        self.send_response(statuses.get(path, 206 if start else 200))
        if path == "/redirect":
            self.send_header("Location", query)
        if start:
            self.send_header("Content-Range", f"bytes {start}-{len(FILM) - 1}/{len(FILM)}")
        body = b"not the film" if path in ("/missing", "/redirect") else FILM[start:]
        if query.startswith("Content-"):
            self.send_header(*query.split("="))
        if path != "/unsized":
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        is_cut = path in ("/cut", "/stall") or (
            path == "/no-range" and len(self.server.requests) == 1
        )
        self.wfile.write(body[:40_000] if is_cut else body)
        if path == "/stall":
            self.server.stalled.set()
            self.server.closing.wait()

    def log_message(self, *_):
        pass


@contextmanager
def serve(tls=None):
    """Run the web server, with HTTPS if ``tls`` is an SSL context."""
    with ThreadingHTTPServer(("127.0.0.1", 0), _Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.url = f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
        server.requests, server.stalled, server.closing = [], threading.Event(), threading.Event()
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server
        finally:
            server.closing.set()
            server.shutdown()


@pytest.fixture
def web():
    with serve() as server:
        yield server


def write_archive(path, entries):
    """Write a zip or tar file. A value is the content, or for tar the fields of a header."""
    if path.suffix == ".zip":
        with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
            for name, content in entries.items():
                archive.writestr(name, content)
        return str(path)
    with tarfile.open(path, f"w:{path.suffix[1:]}") as archive:
        for name, value in entries.items():
            info, content = tarfile.TarInfo(name), value if isinstance(value, bytes) else b""
            for field, setting in (
                value if isinstance(value, dict) else {"size": len(value)}
            ).items():
                setattr(info, field, setting)
            archive.addfile(info, io.BytesIO(content))
    return str(path)


def write_raw_zip(path, raw_name, *, system=0, extra=b""):
    """Write a zip file with one entry, whose name is not flagged as UTF-8."""
    info = zipfile.ZipInfo("@" * len(raw_name))
    info.create_system, info.extra = system, extra
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr(info, b"1")
    path.write_bytes(path.read_bytes().replace(info.filename.encode(), raw_name))
    return str(path)


def link(to):
    return {"type": tarfile.SYMTYPE, "linkname": to}


def public_key(name):
    data = b"\0\0\0\x0bssh-ed25519\0\0\0\x20" + hashlib.sha256(name.encode()).digest()
    return f"ssh-ed25519 {base64.b64encode(data).decode()} {name}"
