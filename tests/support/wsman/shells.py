"""The MS-WSMV shell verbs, with the quotas of Windows."""

from __future__ import annotations

import base64
import threading
import uuid
from collections.abc import Callable
from dataclasses import dataclass, field

from tests.support.wsman.commands import Command
from tests.support.wsman.soap import SHELL, Request, reply

UNKNOWN_SHELL = 2150858843
TIMED_OUT = 2150858793
ABORTED = 995
ACCESS_DENIED = 5
SHELLS_PER_USER = 2150859173
OPERATIONS_PER_USER = 2150859174
_HEAD_BYTES = 2048


class Fault(Exception):
    """A WS-Man fault with its Windows error code."""

    def __init__(self, code: int, reason: str) -> None:
        super().__init__(reason)
        self.code = code


@dataclass
class Quotas:
    """The limits of ``winrm/config``."""

    shells_per_user: int = 30
    operations_per_user: int = 1500
    envelope_bytes: int = 500 * 1024
    timeout_s: float = 60.0


@dataclass
class Shell:
    """One shell of an account."""

    user: str
    env: dict[str, str]
    id: str = field(default_factory=lambda: str(uuid.uuid4()).upper())
    command: Command | None = None


class Shells:
    """The open shells of a server."""

    def __init__(self, quotas: Quotas, env: dict[str, str]) -> None:
        self.open: dict[str, Shell] = {}
        self.operations = 0
        self.on_input: Callable[[bytes], None] = lambda _data: None
        self._quotas = quotas
        self.env = env
        self._lock = threading.Lock()

    def handle(self, request: Request, user: str) -> bytes:
        """Execute a request and return the response, or raise :class:`Fault`."""
        if request.verb == "Create":
            return self._create(request, user)
        shell = self.open.get(request.shell)
        if shell is None:
            raise Fault(UNKNOWN_SHELL, "The shell was not found on the server.")
        if shell.user != user:
            raise Fault(ACCESS_DENIED, "Access is denied.")
        match request.verb:
            case "Command":
                return self._command(request, shell)
            case "Send":
                return self._send(request, shell)
            case "Receive":
                return self._receive(request, shell)
            case "Signal":
                return self._signal(request, shell)
            case "Delete":
                self.close(shell)
                return reply(request, "")
            case other:
                raise Fault(2150858752, f"The action {other} is not supported.")

    def close(self, shell: Shell) -> None:
        """Delete a shell and kill its processes."""
        self.open.pop(shell.id, None)
        if shell.command is not None:
            shell.command.end()

    def close_all(self) -> None:
        for shell in list(self.open.values()):
            self.close(shell)

    def _create(self, request: Request, user: str) -> bytes:
        env = {
            element.get("Name", ""): element.text or ""
            for element in request.body.iter(f"{{{SHELL}}}Variable")
        }
        with self._lock:
            if (
                sum(shell.user == user for shell in self.open.values())
                >= self._quotas.shells_per_user
            ):
                raise Fault(SHELLS_PER_USER, "The maximum number of concurrent shells is exceeded.")
            shell = Shell(user, {**self.env, "USERNAME": user, **env})
            self.open[shell.id] = shell
        body = (
            '<x:ResourceCreated xmlns:x="http://schemas.xmlsoap.org/ws/2004/09/transfer">'
            f'<w:SelectorSet><w:Selector Name="ShellId">{shell.id}</w:Selector></w:SelectorSet>'
            f"</x:ResourceCreated><rsp:Shell><rsp:ShellId>{shell.id}</rsp:ShellId></rsp:Shell>"
        )
        return reply(request, body)

    def _command(self, request: Request, shell: Shell) -> bytes:
        argv = [request.text("Command")]
        argv += [element.text or "" for element in request.body.iter(f"{{{SHELL}}}Arguments")]
        line = " ".join(argv)
        if len(line) > 8191:
            raise Fault(14, "The command line is too long.")
        if shell.command is not None and not shell.command.exit_reported:
            raise Fault(2150859241, "One command at a time.")
        self.operations += 1
        if self.operations > self._quotas.operations_per_user:
            raise Fault(OPERATIONS_PER_USER, "The maximum number of operations is exceeded.")
        shell.command = Command(line, shell.env)
        body = f"<rsp:CommandResponse><rsp:CommandId>{shell.command.id}</rsp:CommandId>"
        return reply(request, f"{body}</rsp:CommandResponse>")

    def _send(self, request: Request, shell: Shell) -> bytes:
        stream = request.find("Stream")
        if shell.command is None or stream is None:
            raise Fault(UNKNOWN_SHELL, "There is no such command.")
        data = base64.b64decode(stream.text or "")
        self.on_input(data)
        if not shell.command.send(data, end=stream.get("End") == "true"):
            raise Fault(ABORTED, "The pipe has been ended.")
        return reply(request, "<rsp:SendResponse/>")

    def _receive(self, request: Request, shell: Shell) -> bytes:
        command = shell.command
        if command is None:
            raise Fault(UNKNOWN_SHELL, "There is no such command.")
        envelope = min(request.envelope_bytes, self._quotas.envelope_bytes)
        within_s = min(request.timeout_s, self._quotas.timeout_s)
        output = command.receive(within_s, (envelope - _HEAD_BYTES) * 3 // 4)
        if output is None:
            raise Fault(TIMED_OUT, "The operation timed out.")
        chunks, done = output
        if command.aborted and not chunks:
            raise Fault(ABORTED, "The I/O operation has been aborted.")
        parts = [
            f'<rsp:Stream Name="{name}" CommandId="{command.id}">{base64.b64encode(data).decode()}'
            "</rsp:Stream>"
            for name, data in chunks
        ]
        state = "Done" if done else "Running"
        ended = f"<rsp:ExitCode>{command.code}</rsp:ExitCode>" if done else ""
        parts.append(
            f'<rsp:CommandState CommandId="{command.id}" State="{SHELL}/CommandState/{state}">'
            f"{ended}</rsp:CommandState>"
        )
        return reply(request, f"<rsp:ReceiveResponse>{''.join(parts)}</rsp:ReceiveResponse>")

    def _signal(self, request: Request, shell: Shell) -> bytes:
        if shell.command is not None:
            if request.text("Code").endswith("ctrl_c"):
                shell.command.interrupt()
            else:
                shell.command.end()
        return reply(request, "<rsp:SignalResponse/>")
