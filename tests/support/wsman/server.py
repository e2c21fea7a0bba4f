"""The HTTP server, with authentication and fault injection."""

from __future__ import annotations

import socket
import ssl
import threading
from collections.abc import Generator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Literal

from tests.support.windows.machine import Machine
from tests.support.wsman import soap
from tests.support.wsman.security import Identity, register_users
from tests.support.wsman.shells import Fault, Quotas, Shells

USER = "operator"
PASSWORD = 'pa:ss "wörd" $秘'
_PLAIN = "application/soap+xml;charset=UTF-8"


@dataclass
class Injection:
    """A fault for the next ``times`` requests of a verb.

    ``drop`` disconnects before executing the request, ``lose`` after it, and ``stall`` never
    responds. A number is a WS-Man fault code, and a tuple an HTTP status and body.
    """

    verb: str
    fault: Literal["drop", "lose", "stall"] | int | tuple[int, bytes]
    times: int = 1


@dataclass
class Server:
    """The server's settings and a record of its requests."""

    machine: Machine
    users: dict[str, str]
    methods: tuple[str, ...]
    quotas: Quotas
    sealed_only: bool
    port: int = 0
    seen: list[str] = field(default_factory=list)
    refused: bool = False  # set this to reject all further logins
    challenge_body: bytes = b""  # sent with each authentication challenge
    connections: int = 0
    logins: int = 0
    injections: list[Injection] = field(default_factory=list)
    timeouts: dict[str, float] = field(default_factory=dict)  # the last one, by verb

    def __post_init__(self) -> None:
        self.folder = self.machine.folder
        self.shells = Shells(self.quotas, self.machine.env)
        self.sockets: set[socket.socket] = set()
        self.ended = threading.Event()

    def inject(self, verb: str, fault: Any, times: int = 1) -> Injection:
        self.injections.append(Injection(verb, fault, times))
        return self.injections[-1]

    def next_injection(self, verb: str) -> Injection | None:
        for injection in self.injections:
            if injection.verb in (verb, "any") and injection.times > 0:
                injection.times -= 1
                return injection
        return None

    def cut(self) -> None:
        """Close all connections, but keep accepting new ones."""
        for sock in list(self.sockets):
            with suppress(OSError):
                sock.shutdown(socket.SHUT_RDWR)


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = -1
    state: Server

    def setup(self) -> None:
        super().setup()
        self.identity = Identity(self.state.users, self.state.methods)
        if isinstance(self.connection, ssl.SSLSocket):
            certificate: Any = self.connection.getpeercert() or {}
            self.identity.subject = "".join(
                value for part in certificate.get("subject", ()) for _name, value in part
            )
        self.state.connections += 1
        self.state.sockets.add(self.connection)

    def finish(self) -> None:
        self.state.sockets.discard(self.connection)
        with suppress(OSError):
            super().finish()

    def log_message(self, format: str, *args: Any) -> None:
        """Suppress the access log."""

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        if "Transfer-Encoding" in self.headers:
            self._respond(400)
            return
        if self.path != "/wsman":
            self._respond(404)
            return
        if len(body) > self.state.quotas.envelope_bytes:
            self._respond(413)
            return
        if authorization := self.headers.get("Authorization"):
            self.state.logins += 1
            challenge = self.identity.authenticate(authorization)
            if challenge is not None:
                headers = [("WWW-Authenticate", challenge)]
                self._respond(401, self.state.challenge_body, headers=headers)
                return
        if not self.identity.user or self.state.refused:
            offers = self.identity.offers()
            self._respond(401, headers=[("WWW-Authenticate", offer) for offer in offers])
            return
        if not body:
            proof = self.identity.proof
            self._respond(200, headers=[("WWW-Authenticate", proof)] if proof else None)
            return
        self._handle_soap(body)

    def _handle_soap(self, body: bytes) -> None:
        sealed = "encrypted" in self.headers.get("Content-Type", "")
        plain_http = not isinstance(self.connection, ssl.SSLSocket)
        if plain_http and self.state.sealed_only and not sealed:
            self._respond(500)  # like Windows, without a reason
            return
        try:
            request = soap.parse(self.identity.open(body) if sealed else body)
        except Exception:  # decryption or parsing failed
            self._respond(401 if sealed else 400)
            return
        self.state.seen.append(request.verb)
        self.state.timeouts[request.verb] = request.timeout_s
        injection = self.state.next_injection(request.verb)
        fault = injection.fault if injection is not None else None
        if fault == "drop":
            self._hang_up()
            return
        if fault == "stall":
            self.state.ended.wait(60)
            return
        if isinstance(fault, tuple):
            self._respond(fault[0], fault[1], "text/html")
            return
        status, message = 200, b""
        try:
            if isinstance(fault, int):
                raise Fault(fault, "injected by a test")
            message = self.state.shells.handle(request, self.identity.user)
        except Fault as exc:
            status, message = 500, soap.fault(request.message, exc.code, str(exc))
        if fault == "lose":
            self._hang_up()
            return
        if sealed:
            self._respond(status, self.identity.seal(message), self.identity.sealed_type)
        else:
            self._respond(status, message)

    def _hang_up(self) -> None:
        self.close_connection = True
        with suppress(OSError):
            self.connection.shutdown(socket.SHUT_RDWR)

    def _respond(
        self,
        status: int,
        body: bytes = b"",
        kind: str = _PLAIN,
        headers: list[tuple[str, str]] | None = None,
    ) -> None:
        with suppress(OSError):
            self.send_response(status)
            for name, value in headers or []:
                self.send_header(name, value)
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)


class _Http(ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 256
    tls: ssl.SSLContext | None = None

    def finish_request(self, request: Any, client_address: Any) -> None:
        """Do the TLS handshake in the connection's thread, so that it blocks no other."""
        if self.tls is not None:
            try:
                request = self.tls.wrap_socket(request, server_side=True)
            except OSError:
                return
        with request:
            super().finish_request(request, client_address)

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignore errors of closed connections."""


@contextmanager
def wsman(
    folder: Path,
    *,
    fake_agent: bool = False,
    users: dict[str, str] | None = None,
    methods: tuple[str, ...] = ("ntlm",),
    quotas: Quotas | None = None,
    sealed_only: bool = True,
    tls: ssl.SSLContext | None = None,
    address: str = "127.0.0.1",
    port: int = 0,
) -> Generator[Server]:
    """Run a server for the machine in ``folder``, and kill its commands on exit."""
    accounts = users if users is not None else {USER: PASSWORD}
    register_users(accounts)
    state = Server(
        Machine(folder, fake_agent=fake_agent), accounts, methods, quotas or Quotas(), sealed_only
    )
    handler = type("Handler", (_Handler,), {"state": state})
    kind = type("Six", (_Http,), {"address_family": socket.AF_INET6}) if ":" in address else _Http
    http = kind((address, port), handler)
    http.tls = tls
    state.port = http.server_address[1]
    thread = threading.Thread(target=http.serve_forever, args=(0.02,), daemon=True)
    thread.start()
    try:
        yield state
    finally:
        state.ended.set()
        http.shutdown()
        http.server_close()
        state.cut()
        state.shells.close_all()
