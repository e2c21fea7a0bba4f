"""Send a message to a webhook, a command or Apprise.

An address often is the only credential. Errors therefore never quote it, nor a library's text.
"""

from __future__ import annotations

import asyncio
import importlib
import logging
import os
import re
import subprocess
import threading
import warnings
from collections.abc import Awaitable, Mapping
from contextlib import suppress
from http import HTTPStatus
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import msgspec

from preflight import __version__, debug_log
from preflight.events.masking import Secrets, truncate
from preflight.project.untemplated import SECRET_CALL
from preflight.project.watch import Destination, is_web_address
from preflight.secrets.vault import Vault
from preflight.system import pipes
from preflight.system.pipe_reader import PipeReader
from preflight.system.processes import Process, describe_exit
from preflight.system.threads import run_in_thread
from preflight.templating.scope import REFERENCE
from preflight.watch.messages import MAX_TEXT_CHARS, Message
from preflight.watch.outbox import DeliveryError

TIMEOUT_S = 30.0

_USER_AGENT = f"preflight-tui/{__version__}"
_MAX_ERROR_BYTES = 64 * 1024
_BAD_MESSAGE = (400, 413, 422)
_BAD_TIME_OR_ADDRESS = (401, 404, 408, 429, 503)
# Healthchecks answers with status 200 even if it does not count a request.
_IGNORED_HEARTBEAT = re.compile(rb"OK \((not found|rate limited)\)")
_DISCORD_ADDRESS = re.compile(r"/api/(v\d+/)?webhooks/\d+/")
_TEAMS_HOST = re.compile(r"\.(logic\.azure|powerplatform)\.")


def reveal(text: str, vault: Vault) -> str:
    """Return ``text`` with the values of its secrets. Raises :class:`PreflightError`."""
    if not text.startswith(REFERENCE):
        return SECRET_CALL.sub(lambda call: reveal(REFERENCE + call[1], vault), text)
    value = vault.find(text.removeprefix(REFERENCE))
    if value is None:
        return text
    debug_log.hide(value := value.removeprefix("\ufeff").strip())
    return value


def with_secrets(destination: Destination, vault: Vault) -> Destination:
    """Decrypt a destination's secrets. Raises :class:`PreflightError`."""
    return msgspec.structs.replace(
        destination,
        webhook=reveal(destination.webhook, vault),
        headers={name: reveal(text, vault) for name, text in destination.headers.items()},
        command=[reveal(text, vault) for text in destination.command],
        apprise=reveal(destination.apprise, vault),
    )


def check_address(destination: Destination) -> None:
    """Raise :class:`DeliveryError` if nothing could ever be sent, without sending anything."""
    if destination.apprise:
        _apprise(destination.apprise)
    elif not destination.command and not is_web_address(destination.webhook):
        raise DeliveryError("its secret is not an http:// or https:// address without spaces")


async def send(
    destination: Destination, message: Message, project: str, folder: Path, secrets: Secrets
) -> None:
    """Send one message, or raise :class:`DeliveryError`. A command runs in ``folder``."""
    if destination.apprise:
        await _in_time(run_in_thread(lambda: _notify(destination.apprise, message, project)))
        return
    data = payload(message, project, destination.webhook)
    if destination.command:
        await _run(destination.command, data, folder, secrets)
    else:
        headers = {"Content-Type": "application/json", **destination.headers}
        await _in_time(_request(destination.webhook, data, headers))


def payload(message: Message, project: str, address: str) -> bytes:
    """Return a message as a line of JSON.

    A workflow of Microsoft Teams accepts any JSON, but posts only the cards in it.
    """
    fields = message.fields(project)
    with suppress(ValueError):  # reported when the request is made
        if _TEAMS_HOST.search(urlsplit(address).hostname or ""):
            lines = str(fields["text"]).splitlines()
            blocks = [{"type": "TextBlock", "text": line, "wrap": True} for line in lines]
            card = {"type": "AdaptiveCard", "version": "1.2", "body": blocks}
            attachment = {"contentType": "application/vnd.microsoft.card.adaptive", "content": card}
            fields |= {"type": "message", "attachments": [attachment]}
    return msgspec.json.encode(fields) + b"\n"


async def ping(address: str) -> None:
    """Request a heartbeat address, or raise :class:`DeliveryError`."""
    await _in_time(_request(address, None, {}))


async def _in_time(work: Awaitable[None]) -> None:
    try:
        await asyncio.wait_for(work, TIMEOUT_S)
    except TimeoutError:
        raise DeliveryError(f"no answer within {TIMEOUT_S:g} s", "destination") from None


async def _request(address: str, body: bytes | None, headers: Mapping[str, str]) -> None:
    status, answer, advice = await _exchange(address, body, headers)
    if ignored := _IGNORED_HEARTBEAT.match(answer):
        raise DeliveryError(f"the service ignored it ({ignored[1].decode()}): check its address")
    problem = f"the server answered with HTTP {status}{advice}"
    if 300 <= status < 400:
        raise DeliveryError(f"{problem}; use the URL that it redirects to", "destination")
    if status in _BAD_MESSAGE:
        if _DISCORD_ADDRESS.search(address):
            problem += "; for Discord, put this address under 'apprise' instead of 'webhook'"
        raise DeliveryError(problem, "message")
    if not 200 <= status < 300:
        raise DeliveryError(problem, "destination" if status in _BAD_TIME_OR_ADDRESS else "either")


async def _exchange(
    address: str, body: bytes | None, headers: Mapping[str, str]
) -> tuple[int, bytes, str]:
    """Return the status, the start of a heartbeat's possibly endless answer, and proxy advice.

    Redirects are not followed, because they drop the body, and a login page answers with 200.
    """
    import ssl

    import urllib3  # slow to import, like the modules below
    import urllib3.util

    from preflight.module_support.web.authorities import certificate_advice
    from preflight.module_support.web.connection import NETWORK_ERRORS, Reply, exchange
    from preflight.module_support.web.proxies import ProxyError
    from preflight.module_support.web.statuses import login_problem, proxy_advice
    from preflight.module_support.web.urls import parse_url

    def read(reply: Reply) -> tuple[int, bytes, str]:
        if reply.status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED:
            raise ProxyError(login_problem(reply.proxy))
        answer = reply.body.read(64) if body is None else b""
        return reply.status, answer, proxy_advice(reply.status, reply.proxy)

    try:
        # urllib3 also escapes characters such as |, which some servers refuse.
        url = parse_url(urllib3.util.parse_url(address).url)
        fields = urllib3.HTTPHeaderDict({"User-Agent": _USER_AGENT, "Accept": "*/*"})
        fields.update(headers)
        if url.authorization:
            fields["Authorization"] = url.authorization
        return await exchange(url, fields, read, timeout_s=TIMEOUT_S, body=body)
    except ProxyError as exc:
        raise DeliveryError(str(exc), "destination") from None
    except ssl.SSLError as exc:
        problem = "the server's certificate was not accepted"
        raise DeliveryError(f"{problem}; {certificate_advice(exc)}") from None
    except (TimeoutError, urllib3.exceptions.ReadTimeoutError):
        raise DeliveryError(f"no answer within {TIMEOUT_S:g} s", "destination") from None
    except ValueError:
        raise DeliveryError("the URL or a header is not valid") from None
    except NETWORK_ERRORS:
        raise DeliveryError("the connection failed") from None


def _apprise(address: str) -> Any:  # noqa: ANN401  # the library is optional
    try:
        library = importlib.import_module("apprise")
    except ImportError:
        raise DeliveryError("Apprise is not installed: install preflight-tui[alerts]") from None
    logging.getLogger("apprise").disabled = True  # its records quote parts of the address
    with warnings.catch_warnings(action="ignore"):  # its services import deprecated modules
        client = library.Apprise()
        is_understood = client.add(address)
    if not is_understood:
        raise DeliveryError("Apprise does not understand the URL: see its documentation")
    return client


def _notify(address: str, message: Message, project: str) -> None:
    is_good_news = all(notice.event in ("recovery", "test") for notice in message.notices)
    client, title = _apprise(address), message.title(project)
    # A service without titles, such as SMS, puts the title and a line break before the body.
    limit = min(MAX_TEXT_CHARS, *(service.body_maxlen for service in client)) - len(title) - 2
    if not client.notify(
        title=title,
        body=message.body(limit),
        body_format="text",  # so that it is escaped for services that take markup
        notify_type="success" if is_good_news else "failure",
    ):
        raise DeliveryError("Apprise could not send it: try the URL with apprise -vv")


def _pipe_with(data: bytes) -> int:
    """Return a descriptor from which ``data`` can be read. A file would fail on a full disk."""
    reader, writer = os.pipe()

    def write() -> None:
        with suppress(OSError), open(writer, "wb") as pipe:  # the command need not read it
            pipe.write(data)

    threading.Thread(target=write, daemon=True).start()
    return reader


async def _run(command: list[str], data: bytes, folder: Path, secrets: Secrets) -> None:
    stdin = _pipe_with(data)
    try:
        process = Process(command, cwd=str(folder), stdin=stdin, stdout=subprocess.DEVNULL)
    except (OSError, ValueError) as exc:
        cause = exc.strerror if isinstance(exc, OSError) else "an argument is not valid"
        raise DeliveryError(f"the command cannot be started: {cause}", "destination") from None
    finally:
        os.close(stdin)
    errors = bytearray()
    stderr = PipeReader(
        process.stderr_fd, lambda chunk: errors.extend(chunk[: _MAX_ERROR_BYTES - len(errors)])
    )
    try:
        if not await process.wait_exit(TIMEOUT_S):
            await process.kill()
            raise DeliveryError(f"the command did not finish within {TIMEOUT_S:g} s", "destination")
        pipes.wait_buffered([process.stderr_fd])
        stderr.read()
    finally:
        stderr.close()
        process.reap()  # a child that it leaves, as sendmail does, may still be delivering
    if process.returncode:
        lines = secrets.mask(errors.decode(errors="replace")).strip().splitlines()
        detail = "".join(f": {truncate(line, 200)}" for line in lines[-1:])
        raise DeliveryError(f"the command failed: {describe_exit(process.returncode)}{detail}")
