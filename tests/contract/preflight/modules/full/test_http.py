"""The expensive tests of ``../test_http.py``."""

import asyncio
import gzip
import hashlib
import time

import pytest

from preflight.errors import ModuleError
from preflight.module_support.web.proxies import choose_proxy
from preflight.module_support.web.urls import parse_url
from preflight.watch.outbox import DeliveryError
from tests.contract.preflight.modules.test_http import (
    DIRECT,
    FIRST,
    GUARDED,
    HTTP,
    HTTPS,
    NAMED,
    ON_THE_CONTROLLER,
    SECOND,
    routes,
)
from tests.contract.preflight.modules.test_http import _plain_environment as _plain_environment
from tests.contract.preflight.modules.test_http import ask as ask
from tests.contract.preflight.modules.test_http import network as network
from tests.support.http_proxy import AUTHORITY_VARIABLES, site

both_ways = pytest.mark.parametrize("via", ["target", "controller"])


@pytest.mark.parametrize(
    ("origin", "variables", "expected"),
    [
        (HTTP, "http_proxy=http://{first}/", FIRST),
        (HTTP, "http_proxy={first};HTTP_PROXY={second};all_proxy={second}", FIRST),
        (HTTP, "http_proxy=;HTTP_PROXY={first}", DIRECT),
        (HTTP, "https_proxy={first}", DIRECT),
        (HTTP, "all_proxy={first};ALL_PROXY={second}", FIRST),
        (HTTP, "http_proxy=;ALL_PROXY={second}", SECOND),
        (HTTP, "http_proxy=anna:ses%61me@{guarded}", GUARDED),
        (HTTPS, "http_proxy={first}", DIRECT),
        (HTTPS, "https_proxy={first};HTTPS_PROXY={second}", FIRST),
        (HTTPS, "https_proxy=;HTTPS_PROXY={second};all_proxy={first}", SECOND),
        (HTTPS, "ALL_PROXY=http://anna:sesame@{guarded}", GUARDED),
        (HTTPS, "https_proxy={first};no_proxy=127.0.0.1", DIRECT),
        (HTTP, "http_proxy=socks5://{first};no_proxy=*", DIRECT),
        (HTTP, "http_proxy={first};no_proxy=a.test, 127.0.0.0/8", DIRECT),
        (HTTP, "http_proxy={first};no_proxy=;NO_PROXY=127.0.0.1/32", DIRECT),
        (HTTP, "http_proxy={first};no_proxy=127.0.1.0/24,::1,0.0.1,localhost;NO_PROXY=*", FIRST),
        (NAMED, "http_proxy={first};no_proxy=MUSEUM.test", DIRECT),
        (NAMED, "http_proxy={first};no_proxy=a.test,.museum.test.", DIRECT),
        (NAMED, "http_proxy={first};no_proxy=.films.museum.test", DIRECT),
        (NAMED, "http_proxy={first};no_proxy=seum.test,*.museum.test,127.0.0.0/8,*", FIRST),
    ],
)
async def test_proxy_is_the_one_that_curl_chooses(
    ask, network, monkeypatch, origin, variables, expected
):
    clients = ["curl", *ON_THE_CONTROLLER]
    found = await routes(ask, network, monkeypatch, clients, origin, variables)
    assert found == dict.fromkeys(clients, expected)


@pytest.mark.parametrize(
    ("variables", "controller", "target"),
    [
        ("HTTP_PROXY={first}", FIRST, DIRECT),
        ("http_proxy={first};no_proxy=127.0.0.1:{port}", DIRECT, FIRST),
        ("http_proxy={first};no_proxy=127.0.0.1:1", FIRST, FIRST),
    ],
)
async def test_documented_differences_from_curl(
    ask, network, monkeypatch, variables, controller, target
):
    found = await routes(ask, network, monkeypatch, ["target", *ON_THE_CONTROLLER], HTTP, variables)
    assert found == {"target": target, **dict.fromkeys(ON_THE_CONTROLLER, controller)}


@pytest.mark.parametrize("no_proxy", ["::1", "[::1]", "[::1]:80", "::/64", "0:0::1"])
def test_no_proxy_knows_ipv6(monkeypatch, no_proxy):
    monkeypatch.setenv("http_proxy", "127.0.0.1:1")
    monkeypatch.setenv("no_proxy", no_proxy)
    assert choose_proxy(parse_url("http://[::1]/")) is None
    assert choose_proxy(parse_url("http://[fd00::1]/"))


@pytest.mark.parametrize("client", ON_THE_CONTROLLER)
@pytest.mark.parametrize("name", AUTHORITY_VARIABLES)
async def test_each_variable_adds_an_authority(ask, network, monkeypatch, client, name):
    with pytest.raises((ModuleError, DeliveryError), match="private authority, set SSL_CERT_FILE"):
        await ask(client, network.https.url)
    for other in AUTHORITY_VARIABLES:
        monkeypatch.setenv(other, "/missing.pem")
    with pytest.raises((ModuleError, DeliveryError), match="does not name a readable PEM file"):
        await ask(client, network.https.url)
    monkeypatch.setenv(name, network.certificate)
    await ask(client, network.https.url)


@both_ways
async def test_signed_url_arrives_as_written(ask, via):
    with site() as server:
        await ask(via, f"{server.url}/a%2fb[1]//c?d=%3d|100%")
    assert server.visits[0].target == "/a%2fb[1]//c?d=%3d|100%"


def packed(layers):
    return gzip.compress(packed(layers - 1), mtime=0) if layers else b"film"


async def download_encoded(bench, dest, names, body, **args):
    with site() as server:
        server.answers += [(f"200 OK\r\nContent-Encoding: {names}", body)] * 2
        await bench.apply("download", url=server.url, dest=str(dest), **args)
    return dest.read_bytes()


@both_ways
@pytest.mark.parametrize(
    ("names", "layers"),
    [
        ("gzip, aws-chunked", 1),
        ("identity, UTF-8", 0),
        ("GZIP\r\nContent-Encoding: x-gzip", 2),
        ("gzip," * 5, 5),
    ],
)
async def test_file_is_unpacked_once_for_each_gzip(bench, tmp_path, via, names, layers):
    body = packed(layers)
    assert await download_encoded(bench, tmp_path / "a", names, body, via=via) == b"film"
    assert await download_encoded(bench, tmp_path / "b.gz", names, body, via=via) == body
    for name, wanted in (("c", body), ("d", b"film")):
        args = {"via": via, "checksum": hashlib.sha256(wanted).hexdigest()}
        assert await download_encoded(bench, tmp_path / name, names, body, **args) == wanted


@both_ways
@pytest.mark.parametrize(
    ("names", "layers", "message"),
    [
        ("gzip," * 6, 6, "more than 5 times"),
        ("br, gzip", 1, "with br:"),
        ("gzip,gzip", 1, "unpack"),
    ],
)
async def test_file_that_cannot_be_unpacked_is_refused(
    bench, tmp_path, via, names, layers, message
):
    with pytest.raises(ModuleError, match=message):
        await download_encoded(bench, tmp_path / "in" / "a", names, packed(layers), via=via)
    assert not list(tmp_path.glob("in/*"))


@both_ways
async def test_download_waits_for_a_busy_server(ask, tmp_path, via):
    with site() as server:
        server.answers.append(("503 Busy\r\nRetry-After: 1", b"busy"))
        start = time.monotonic()
        await ask(via, server.url)
    assert time.monotonic() - start >= 1
    assert (tmp_path / "file").read_bytes() == b"ok"


@both_ways
async def test_wait_can_be_cancelled(bench, tmp_path, monkeypatch, via):
    waiting = asyncio.Event()
    monkeypatch.setattr(
        "preflight.interfaces.module.TaskContext.report_progress",
        lambda _, text: "trying again in 3000 s" in text and waiting.set(),
    )
    with site() as server:
        server.answers.append(("429 Busy\r\nRetry-After: 3000", b""))
        args = {"url": server.url, "dest": str(tmp_path / "in" / "a"), "timeout": "1h", "via": via}
        task = asyncio.create_task(bench.apply("download", **args))
        await asyncio.wait_for(waiting.wait(), 60)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
    assert not list(tmp_path.glob("in/*"))
