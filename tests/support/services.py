"""A small TCP service on loopback, for plugins to reach through a forward."""

from __future__ import annotations

import socket
from collections.abc import Generator
from contextlib import contextmanager, suppress
from socketserver import StreamRequestHandler, ThreadingTCPServer
from threading import Thread

_BLOCK = bytes(1 << 16)


class LineService(ThreadingTCPServer):
    """Answers the line ``send N`` with N bytes, and ``count`` with the size of all that follows."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Client)
        self.port: int = self.server_address[1]
        self.accepted: list[object] = []
        self.open: set[object] = set()
        self.counts: list[int] = []


class _Client(StreamRequestHandler):
    server: LineService
    disable_nagle_algorithm = True

    def handle(self) -> None:
        self.server.open.add(self)
        self.server.accepted.append(self)
        with suppress(OSError):
            for line in self.rfile:
                if line == b"count\n":
                    self.server.counts.append(len(self.rfile.read()))
                    self.wfile.write(b"%d" % self.server.counts[-1])
                    break
                for left in range(int(line.split()[1]), 0, -len(_BLOCK)):
                    self.wfile.write(_BLOCK[:left])
        self.server.open.discard(self)


@contextmanager
def line_service() -> Generator[LineService]:
    with LineService() as service:
        Thread(target=service.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield service
        finally:
            service.shutdown()


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
