"""The controller accepts the certificates, addresses and answers that curl accepts."""

import asyncio
import socket
import ssl
import subprocess
import threading
from contextlib import ExitStack, contextmanager, suppress

import pytest

from preflight.module_support.web import connection
from preflight.module_support.web.http import Request
from preflight.module_support.web.http_client import send_from_controller
from preflight.watch import delivery
from preflight.watch.outbox import DeliveryError
from tests.support.http_proxy import clear_http_variables, site

LENGTH, CHUNKS = b"Content-Length: 4\r\n", b"4\r\nfilm\r\n0\r\n\r\n"


@pytest.fixture(autouse=True)
def _plain_environment(monkeypatch):
    clear_http_variables(monkeypatch)


@pytest.fixture
def download(tmp_path):
    """Return the content that the controller has saved, or its error."""

    async def get(url):
        response = await send_from_controller(Request(url, {}, 10, str(tmp_path / "film")))
        return response.error or (tmp_path / "film").read_bytes()

    return get


def curl(*args):
    return subprocess.run(["curl", "-qsf", *args], capture_output=True, check=True).stdout


@contextmanager
def serving(handle):
    """Call ``handle`` with each connection, and yield the server's URL."""

    def serve():
        with suppress(OSError):
            while True:
                with server.accept()[0] as client, suppress(OSError):
                    handle(client)

    with socket.create_server(("127.0.0.1", 0)) as server:
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.getsockname()[1]}/"
        finally:
            server.shutdown(socket.SHUT_RDWR)
            thread.join()


def answering(answer):
    return serving(lambda client: client.recv(65536) and client.sendall(answer))


@pytest.mark.parametrize(
    "rest",
    [
        b"Content-Length: 1\r\n" + LENGTH + b"\r\nfilm",
        b"Content-Length: secret\r\n\r\nfilm",
        b"Transfer-Encoding: gzip\r\n" + LENGTH + b"\r\nfilm",
        b"Server: x\r\nsecret\r\n\r\nfilm",
        b"Server: x\r\n",
        b"Server: " + b"x" * 400_000 + b"\r\n\r\nfilm",
    ],
    ids=lambda value: value[:24].decode(),
)
async def test_body_whose_length_or_encoding_is_uncertain_is_refused(download, tmp_path, rest):
    with answering(b"HTTP/1.1 200 OK\r\n" + rest) as url:
        error = await download(url)
    assert "did not answer in valid HTTP" in error
    assert "secret" not in error
    assert not (tmp_path / "film").exists()


@pytest.mark.parametrize("headers", [b"Bad name: x\r\n" + LENGTH, b"Content-Length : 4\r\n"])
async def test_odd_header_does_not_hide_that_the_body_is_cut_short(download, headers):
    with answering(b"HTTP/1.1 200 OK\r\n" + headers + b"\r\nfi") as url:
        assert await download(url) == "the transfer ended early"


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    """A plain root, an issuing authority below it, and a server's certificate from each."""
    folder = tmp_path_factory.mktemp("certificates")
    script = r"""
    new='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
    sign() {
      openssl req $new -keyout $1.key -subj /CN=$1 |
        openssl x509 -req -CA $2.pem -CAkey $2.key -days ${4:-9} -extfile <(echo "$3") -out $1.pem
    }
    openssl req -x509 $new -keyout root.key -out root.pem -subj /CN=root
    sign issuing root basicConstraints=critical,CA:true
    sign by-root root subjectAltName=IP:127.0.0.1
    sign by-issuing issuing subjectAltName=IP:127.0.0.1
    sign for-another root subjectAltName=DNS:films.test
    sign expired root subjectAltName=IP:127.0.0.1 -1
    """
    subprocess.run(["bash", "-ec", script], cwd=folder, check=True, capture_output=True)
    return folder


def site_with(certificates, name):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificates / f"{name}.pem", certificates / f"{name}.key")
    return site(context)


@pytest.mark.parametrize("authority", ["root", "issuing"])
@pytest.mark.parametrize(
    "defaults", [0, ssl.VERIFY_X509_STRICT | ssl.VERIFY_X509_PARTIAL_CHAIN], ids=["3.12", "3.13"]
)
async def test_private_authority_works_with_each_python(
    download, certificates, monkeypatch, authority, defaults
):
    context = ssl.create_default_context()
    context.verify_flags = defaults
    monkeypatch.setattr(ssl, "create_default_context", lambda: context)
    file = str(certificates / f"{authority}.pem")
    monkeypatch.setenv("SSL_CERT_FILE", file)
    with site_with(certificates, f"by-{authority}") as server:
        assert await download(server.url) == curl("--cacert", file, server.url) == b"ok"


@pytest.mark.parametrize(
    ("certificate", "authority", "advice"),
    [
        ("by-root", "issuing", "add the authority that issued it to the file in the controller's"),
        ("for-another", "root", "use a host name that it was issued for"),
        ("expired", "root", "check its dates"),
    ],
)
async def test_advice_fits_the_certificate(
    download, certificates, monkeypatch, certificate, authority, advice
):
    monkeypatch.setenv("SSL_CERT_FILE", str(certificates / f"{authority}.pem"))
    with site_with(certificates, certificate) as server:
        assert advice in await download(server.url)
        with pytest.raises(DeliveryError, match=advice):
            await delivery.ping(server.url)


@contextmanager
def silent_address():
    """Yield an address that drops all packets, because its queue is full."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as server, ExitStack() as stack:
        for _ in range(3):
            queued = stack.enter_context(socket.socket())
            queued.setblocking(False)
            queued.connect_ex(server.getsockname())
        yield server.getsockname()


async def test_second_address_is_used_if_the_first_is_silent(download, monkeypatch):
    monkeypatch.setattr(delivery, "TIMEOUT_S", 10)
    with silent_address() as silent, site() as server:
        addresses = [
            (socket.AF_INET, socket.SOCK_STREAM, 6, "", address)
            for address in (silent, server.server_address)
        ]
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: addresses)
        await delivery.ping("http://chat.test/")
        assert await download("http://chat.test/") == b"ok"
    assert len(server.visits) == 2


async def test_abandoned_attempt_sends_nothing(monkeypatch):
    given_up, received = threading.Event(), []
    start_tls = connection._start_tls

    def start_late(*args):
        start_tls(*args)
        given_up.wait()

    monkeypatch.setattr(connection, "_start_tls", start_late)
    monkeypatch.setattr(delivery, "TIMEOUT_S", 0.3)
    with socket.create_server(("127.0.0.1", 0)) as server:
        with pytest.raises(DeliveryError, match=r"no answer within 0\.3 s"):
            await delivery.ping(f"http://127.0.0.1:{server.getsockname()[1]}/")
        given_up.set()
        server.settimeout(0)
        with suppress(BlockingIOError), server.accept()[0] as client:
            received.append(client.recv(100))
    assert not any(received)


async def test_server_that_drips_its_headers_is_hung_up_on(monkeypatch):
    hung_up = threading.Event()

    def drip(client):
        client.settimeout(0.02)
        with suppress(ConnectionError):
            client.sendall(b"HTTP/1.1 200 OK\r\nX-Slow: ")
            for _ in range(1000):
                with suppress(TimeoutError):
                    client.recv(65536)
                client.sendall(b"x")
            return
        hung_up.set()

    monkeypatch.setattr(delivery, "TIMEOUT_S", 1)
    with serving(drip) as url:
        with pytest.raises(DeliveryError, match="no answer within 1 s"):
            await delivery.ping(url)
        assert await asyncio.to_thread(hung_up.wait, 10)
