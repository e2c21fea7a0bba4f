"""The expensive tests of ``../test_http_beside_curl.py``."""

import pytest

from tests.contract.preflight.modules.test_http_beside_curl import CHUNKS, LENGTH, answering, curl
from tests.contract.preflight.modules.test_http_beside_curl import (
    _plain_environment as _plain_environment,
)
from tests.contract.preflight.modules.test_http_beside_curl import download as download


@pytest.mark.parametrize(
    ("headers", "body"),
    [
        (b"Bad name: x\r\n" + LENGTH, b"film and more"),
        ("Größe: 1\r\n".encode() + LENGTH, b"film and more"),
        (b"From x: y\r\n: empty\r\n" + LENGTH, b"film and more"),
        (b"X-Note: a\r\n b\r\n" + LENGTH, b"film and more"),
        (b"X-Note: a\rb\r\n" + LENGTH, b"film and more"),
        (b"Content-Type: multipart/related; boundary=x\r\n" + LENGTH, b"film"),
        (b"Content-Type: message/rfc822\r\n" + LENGTH, b"film"),
        (b"Set-Cookie: a=b\r\n" * 150 + LENGTH, b"film"),
        (b"Content-Length : 4\r\n", b"film"),
        (LENGTH * 2, b"film"),
        (b"Transfer-Encoding: identity\r\n" + LENGTH, b"film"),
        (b"Bad name: x\r\nTransfer-Encoding: Chunked \r\n", CHUNKS),
        (b"Content-Length: 1\r\nTransfer-Encoding: chunked\r\n", CHUNKS),
        (b"", b"film"),
    ],
    ids=lambda value: value[:24].decode(errors="replace"),
)
async def test_odd_headers_give_the_file_that_curl_gets(download, headers, body):
    with answering(b"HTTP/1.1 200 OK\r\n" + headers + b"\r\n" + body) as url:
        assert await download(url) == curl(url) == b"film"
