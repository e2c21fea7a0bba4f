"""Downloads, webhooks and heartbeats follow the same rules for proxies and certificates."""

import asyncio
import socket
import ssl
import subprocess
from contextlib import ExitStack, suppress
from types import SimpleNamespace

import pytest

from preflight.errors import ModuleError
from preflight.events.masking import Secrets
from preflight.module_support.web.authorities import tls_context
from preflight.module_support.web.http import Request, Response, fetch
from preflight.module_support.web.proxies import choose_proxy
from preflight.module_support.web.urls import parse_url
from preflight.project.watch import Destination
from preflight.watch.delivery import ping, send
from preflight.watch.messages import Message
from preflight.watch.outbox import DeliveryError
from tests.support.alerts import Passes, offline
from tests.support.http_proxy import (
    AUTHORITY_VARIABLES,
    clear_http_variables,
    self_signed,
    site,
    tinyproxy,
)

DIRECT, FIRST, SECOND, GUARDED = "127.0.0.1", "127.0.0.11", "127.0.0.12", "127.0.0.13"
ON_THE_CONTROLLER = ["controller", "webhook", "heartbeat"]


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    folder = tmp_path_factory.mktemp("network")
    context, certificate = self_signed(folder)
    with site() as http, site(context) as https, ExitStack() as stack:
        names = f'Upstream http 127.0.0.1:{http.server_port} ".test"'  # so it resolves no name
        yield SimpleNamespace(
            http=http,
            https=https,
            context=context,
            certificate=str(certificate),
            first=stack.enter_context(tinyproxy(folder, FIRST, names)),
            second=stack.enter_context(tinyproxy(folder, SECOND)),
            guarded=stack.enter_context(tinyproxy(folder, GUARDED, "BasicAuth anna sesame")),
        )


@pytest.fixture(autouse=True)
def _plain_environment(monkeypatch):
    clear_http_variables(monkeypatch)
    resolve = socket.getaddrinfo

    def on_loopback(host, *args, **options):
        return resolve(DIRECT if host.rstrip(".").endswith(".test") else host, *args, **options)

    monkeypatch.setattr(socket, "getaddrinfo", on_loopback)


@pytest.fixture
def ask(bench, tmp_path):
    """Request a URL with one of the clients."""

    async def request(client, url, **headers):
        if client == "curl":
            resolve = f"*:{parse_url(url).port}:{DIRECT}"
            command = ["curl", "-qsf", "--resolve", resolve, url]
            await asyncio.to_thread(subprocess.run, command, check=True, capture_output=True)
        elif client == "heartbeat":
            await ping(url)
        elif client == "webhook":
            seen = {"pc": offline("down")}
            message = Message.of(Passes(alert_after=1, audience=seen).make(seen))
            await send(Destination(webhook=url, headers=headers), message, "x", tmp_path, Secrets())
        else:
            (tmp_path / "file").unlink(missing_ok=True)
            await bench.apply("download", url=url, dest=str(tmp_path / "file"), via=client)

    return request


async def routes(ask, network, monkeypatch, clients, origin, variables):
    """Return the address from which the server saw each client's request come."""
    server = network.https if origin.startswith("https") else network.http
    monkeypatch.setenv("SSL_CERT_FILE", network.certificate)
    for variable in variables.split(";"):
        name, value = variable.format(port=server.server_port, **vars(network)).split("=")
        monkeypatch.setenv(name, value)
    server.visits.clear()
    for client in clients:
        await ask(client, f"{origin}:{server.server_port}/")
    return dict(zip(clients, (visit.source for visit in server.visits), strict=True))


HTTP, HTTPS, NAMED = "http://127.0.0.1", "https://127.0.0.1", "http://films.museum.test"


async def test_socks_proxy_for_other_programs_is_ignored(ask, network, monkeypatch):
    variables = "all_proxy=socks5://127.0.0.1:1"
    found = await routes(ask, network, monkeypatch, ON_THE_CONTROLLER, HTTP, variables)
    assert set(found.values()) == {DIRECT}


def test_system_proxy_applies_without_variables(monkeypatch):
    monkeypatch.setattr("urllib.request.getproxies_environment", dict)
    monkeypatch.setattr("urllib.request.getproxies", lambda: {"http": "http://127.0.0.1:3128"})
    monkeypatch.setattr("urllib.request.proxy_bypass", lambda host: host == "intranet.test")
    assert choose_proxy(parse_url("http://films.test/")).url.port == 3128
    assert choose_proxy(parse_url("http://intranet.test/")) is None


@pytest.mark.parametrize("scheme", ["http", "https"])
async def test_proxy_may_itself_use_tls(ask, network, monkeypatch, scheme):
    async def copy(reader, writer):
        with suppress(OSError):
            while data := await reader.read(65536):
                writer.write(data)
        writer.close()
        with suppress(OSError):
            await writer.wait_closed()

    relays = []

    async def relay(reader, writer):
        relays.append(asyncio.current_task())
        replies, requests = await asyncio.open_connection(*network.first.split(":"))
        await asyncio.gather(copy(reader, requests), copy(replies, writer))

    async with await asyncio.start_server(relay, DIRECT, 0, ssl=network.context) as front:
        variables = f"all_proxy=https://{DIRECT}:{front.sockets[0].getsockname()[1]}"
        origin = f"{scheme}://{DIRECT}"
        found = await routes(ask, network, monkeypatch, ON_THE_CONTROLLER, origin, variables)
        assert set(found.values()) == {FIRST}
        monkeypatch.delenv("SSL_CERT_FILE")
        with pytest.raises(DeliveryError, match="all_proxy: its certificate was not accepted"):
            await ask("heartbeat", getattr(network, scheme).url)
        await asyncio.gather(*relays)


@pytest.mark.full_except(
    "gopher://anna:sesame@{first}-https-webhook",
    "{guarded}-https-webhook",
    "http://127.0.0.1:1/sesame@{first}-http-controller",
    "http://anna:sesame@{first}x-http-webhook",
    "http://anna:sesame@127.0.0.1:1-http-webhook",
    "{guarded}-http-webhook",
)
@pytest.mark.parametrize("client", ["target", "controller", "webhook"])
@pytest.mark.parametrize("scheme", ["http", "https"])
@pytest.mark.parametrize(
    "value",
    [
        "http://anna:open/sesame@{first}",
        "http://127.0.0.1:1/sesame@{first}",  # the user's name and the password look like a host
        "http://anna:sesame@{first}x",
        "http://anna:sesame@127.0.0.1:1",
        "gopher://anna:sesame@{first}",
        "{guarded}",
    ],
)
async def test_error_names_the_variable_and_not_its_value(
    ask, network, monkeypatch, client, scheme, value
):
    monkeypatch.setenv(f"{scheme}_proxy", value.format(**vars(network)))
    with pytest.raises((ModuleError, DeliveryError), match=f"'s {scheme}_proxy") as caught:
        await ask(client, getattr(network, scheme).url)
    text = str(caught.value).replace(getattr(network, scheme).url, "")
    assert not [part for part in ("anna", "open", "sesame", "127.0.0.1") if part in text]
    assert ("asks for a login" in text) == (value == "{guarded}")


@pytest.mark.parametrize("client", ["target", "controller", "webhook"])
@pytest.mark.parametrize("scheme", ["http", "https"])
@pytest.mark.parametrize("fault", ["password", "no TLS"])
async def test_advice_fits_a_wrong_proxy_setting(ask, network, monkeypatch, client, scheme, fault):
    address = network.guarded if fault == "password" else network.https.url.partition("//")[2]
    monkeypatch.setenv(f"{scheme}_proxy", f"http://anna:wrong@{address}")
    with pytest.raises((ModuleError, DeliveryError), match=f"'s {scheme}_proxy") as caught:
        await ask(client, getattr(network, scheme).url)
    text = str(caught.value)
    assert ("user and password in" if fault == "password" else "https:// instead of") in text
    assert not [part for part in ("anna", "wrong") if part in text]


async def test_login_for_the_proxy_does_not_enter_the_tunnel(ask, network, monkeypatch):
    variables = "https_proxy=anna:sesame@{guarded}"
    await routes(ask, network, monkeypatch, ON_THE_CONTROLLER, HTTPS, variables)
    assert [visit.headers["Proxy-Authorization"] for visit in network.https.visits] == [None] * 3


def test_variables_take_no_authority_away(network, monkeypatch, tmp_path):
    _, system_list = self_signed(tmp_path)
    paths = ssl.get_default_verify_paths()._replace(openssl_cafile=str(system_list))
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: paths)
    monkeypatch.setenv("SSL_CERT_DIR", str(tmp_path))
    for name in AUTHORITY_VARIABLES:
        monkeypatch.setenv(name, network.certificate)
    subjects = str([entry["subject"] for entry in tls_context().get_ca_certs()])
    assert all(name in subjects for name in (tmp_path.name, "network", "ISRG Root X1"))


async def test_netrc_is_never_read(ask, monkeypatch, tmp_path):
    (tmp_path / ".netrc").write_text("default login anna password sesame\n")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("NETRC", str(tmp_path / ".netrc"))
    with site() as server:
        for client in ("target", *ON_THE_CONTROLLER):
            await ask(client, server.url)
        await ask("webhook", server.url, authorization="Bearer t")
        await ask("webhook", server.url.replace("//", "//bo:p%40@"))
    logins = [visit.headers["Authorization"] for visit in server.visits]
    assert logins == [*[None] * 4, "Bearer t", "Basic Ym86cEA="]


async def test_webhook_escapes_its_url_and_may_replace_a_default_header(ask):
    with site() as server:
        await ask("webhook", f"{server.url}/ä?a|b", **{"content-type": "text/plain"})
    (visit,) = server.visits
    assert (visit.target, visit.headers.get_all("Content-Type")) == (
        "/%C3%A4?a%7Cb",
        ["text/plain"],
    )


async def test_webhook_does_not_wait_for_a_busy_server(ask):
    with site() as server:
        server.answers.append(("429 Busy\r\nRetry-After: 1", b""))
        with pytest.raises(DeliveryError, match="HTTP 429"):
            await ask("webhook", server.url)
    assert len(server.visits) == 1


@pytest.mark.parametrize(
    ("status", "headers", "waits", "message"),
    [
        (429, ["Retry-After: 4"], [4, 4], "wait 4 s, which would exceed timeout"),
        (429, ["Retry-After: 0"], [1] * 10, "wait 1 s"),
        (503, ["Retry-After: 11"], [], "HTTP 503, and asks to wait 11 s"),
        (
            503,
            ["Retry-After: Fri, 01 Jan 2100 00:00:07 GMT", "Date: Fri, 01 Jan 2100 00:00:00 GMT"],
            [7],
            "wait 7 s",
        ),
        (429, ["Retry-After: soon"], [], "too many requests"),
        (503, ["Retry-After: -1"], [], "try again later"),
        (404, ["Retry-After: 1"], [], "check url and headers"),
    ],
)
async def test_waits_stay_within_the_timeout(monkeypatch, status, headers, waits, message):
    slept = []

    async def sleep(seconds):
        slept.append(seconds)

    async def answer(_request):
        return Response(status=status, headers=headers)

    with monkeypatch.context() as patch:
        patch.setattr(asyncio, "sleep", sleep)
        response = await fetch(Request(HTTP, {}, 10, ""), answer, has_checksum=False)
    assert (slept, message in response.error) == (waits, True)
