"""The expensive tests of ``../test_download.py``."""

import asyncio
import os
import ssl
import subprocess
from pathlib import Path

import pytest

from preflight.errors import ModuleError
from preflight.modules.download import DownloadParams
from preflight.transfers.scratch import shared_scratch
from preflight.transfers.staging import staged_name, staging_name
from tests.contract.preflight.modules.test_download import both_ways
from tests.contract.preflight.modules.test_download import film as film
from tests.support.content import CHECKSUM, FILM, serve
from tests.support.content import web as web
from tests.support.web_scenarios import disagreements


@both_ways
async def test_downloads_and_repairs_drift(bench, web, film, via):
    args = {"url": f"{web.url}/größe [1]", "dest": str(film), "via": via, "mode": "0600"}
    assert (await bench.check("download", **args)).needs_change
    assert (web.requests, film.parent.exists()) == ([], False)
    await bench.converge("download", **args)
    film.write_text("drift")
    assert not (await bench.check("download", **args)).needs_change
    await bench.converge("download", **args, checksum=f"sha256:{CHECKSUM.upper()}")
    assert (film.read_bytes(), film.stat().st_mode & 0o777) == (FILM, 0o600)
    assert (len(web.requests), os.listdir(film.parent)) == (2, [film.name])


@both_ways
@pytest.mark.parametrize(
    ("path", "message"),
    [
        ("film", CHECKSUM),
        ("missing?token=sesame", "missing: .*HTTP 404"),
        ("redirect?file:///none", "other than a plain HTTP"),
    ],
)
async def test_failure_keeps_the_old_file(bench, web, film, via, path, message):
    film.parent.mkdir()
    film.write_text("old")
    with pytest.raises(ModuleError, match=message):
        await bench.apply(
            "download", url=f"{web.url}/{path}", dest=str(film), via=via, checksum="0" * 64
        )
    assert (film.read_text(), os.listdir(film.parent)) == ("old", [film.name])


@both_ways
@pytest.mark.parametrize("checksum", [None, CHECKSUM], ids=["plain", "checksum"])
@pytest.mark.parametrize("old", [b"", b"another film", FILM], ids=["empty", "other", "same"])
async def test_file_of_unknown_origin_is_downloaded_once(bench, web, film, via, old, checksum):
    film.parent.mkdir()
    film.write_bytes(old)
    film.chmod(0o600)
    args = {"url": web.url, "dest": str(film), "via": via, "checksum": checksum}
    result = await bench.apply("download", **args)
    assert not (await bench.check("download", **args)).needs_change
    assert (film.read_bytes(), os.listdir(film.parent)) == (FILM, [film.name])
    if not checksum:
        assert (result.changed, len(web.requests)) == (old != FILM, 1)
    assert ("saved" in result.message) == (old == b"another film")
    if old == b"another film":
        saved = Path(result.message.partition(" days as ")[2])
        assert (saved.read_bytes(), saved.parent.stat().st_mode & 0o777) == (old, 0o700)
        assert saved.match(result.check.redacted[0].moved_to)


@both_ways
async def test_emptied_file_is_downloaded_again(bench, web, film, via):
    args = {"url": web.url, "dest": str(film), "via": via}
    await bench.apply("download", **args)
    film.write_text("")
    await bench.converge("download", **args)
    assert (film.read_bytes(), len(web.requests)) == (FILM, 2)


async def test_same_file_of_unknown_origin_still_gets_its_mode(bench, web, tmp_path):
    film = tmp_path / "film"
    film.write_bytes(FILM)
    result = await bench.apply("download", url=web.url, dest=str(film), mode="0600")
    assert (result.changed, film.stat().st_mode & 0o777) == (True, 0o600)
    assert [change.path for change in result.check.changes] == [f"{film} (mode)"]


@both_ways
@pytest.mark.parametrize("path", ["cut", "gzip-cut", "bad-header-cut", "bad-value-cut"])
async def test_truncation_is_detected_without_a_checksum(bench, web, film, via, path):
    with pytest.raises(ModuleError, match="cannot download"):
        await bench.apply("download", url=f"{web.url}/{path}", dest=str(film), via=via)
    assert not list(film.parent.glob("*"))


@pytest.mark.parametrize("via", ["target", "controller"])
@pytest.mark.parametrize("path", ["gzip-members", "bad-header"])
async def test_odd_but_complete_answer_is_accepted(bench, web, film, via, path):
    await bench.apply("download", url=f"{web.url}/{path}", dest=str(film), via=via)
    assert (film.read_bytes(), os.listdir(film.parent)) == (FILM, [film.name])


async def test_controller_follows_its_proxy_settings(bench, web, film, monkeypatch):
    args = {"url": web.url, "via": "controller"}
    with serve() as proxy:
        monkeypatch.setenv("all_proxy", "socks5://127.0.0.1:1")
        monkeypatch.setenv("http_proxy", f"anna:sesame@127.0.0.1:{proxy.server_port}")
        monkeypatch.setenv("no_proxy", "other.invalid")
        await bench.apply("download", **args, dest=f"{film}-by-proxy")
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        await bench.apply("download", **args, dest=f"{film}-direct")
    logins = [request["Proxy-Authorization"] for request in (*proxy.requests, *web.requests)]
    assert (logins, len(web.requests)) == (["Basic YW5uYTpzZXNhbWU=", None], 1)
    monkeypatch.setenv("no_proxy", "other.invalid")
    monkeypatch.setenv("http_proxy", "socks5://127.0.0.1:1")
    with pytest.raises(ModuleError, match="http_proxy to an HTTP proxy"):
        await bench.apply("download", **args, dest=str(film))


@both_ways
async def test_headers_do_not_follow_a_redirect_to_another_host(bench, web, film, via):
    url, token = f"{web.url}/redirect?/redirect?http://localhost:{web.server_port}/", 'sesame "\\'
    await bench.apply("download", url=url, dest=str(film), via=via, headers={"X-Key": token + "\n"})
    assert [request["X-Key"] for request in web.requests] == [token, token, None]
    assert "sesame" not in "".join(bench.target.scripts)
    assert film.read_bytes() == FILM


@pytest.mark.parametrize(
    ("path", "last"),
    [("cut", "bytes=80000-"), ("redirect?/cut", "bytes=80000-"), ("no-range", None)],
)
async def test_resumes_if_the_server_can(bench, web, film, path, last):
    await bench.apply("download", url=f"{web.url}/{path}", dest=str(film), checksum=CHECKSUM)
    assert (film.read_bytes(), web.requests[-1]["Range"]) == (FILM, last)


@both_ways
async def test_recovers_from_a_cancel_and_a_damaged_part(bench, web, film, via):
    args = {"dest": str(film), "checksum": CHECKSUM, "via": via}
    task = asyncio.create_task(bench.apply("download", url=f"{web.url}/stall", **args))
    assert await asyncio.to_thread(web.stalled.wait, 60)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert not film.exists()
    if via == "target":
        (part,) = film.parent.glob(".*/*")
        part.write_text("damaged")
    await bench.apply("download", url=web.url, **args)
    assert (film.read_bytes(), os.listdir(film.parent)) == (FILM, [film.name])


async def test_overlapping_tasks_share_a_download(bench, web, film):
    async with shared_scratch(
        DownloadParams(url=web.url, dest="a").download
    ) as scratch:  # a target that is still uploading
        for name in "ab":
            await bench.apply("download", url=web.url, dest=f"{film}{name}", via="controller")
    assert (len(web.requests), scratch.path.exists()) == (1, False)


@both_ways
async def test_https_needs_a_trusted_certificate_for_the_host(bench, film, monkeypatch, via):
    command = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=films -keyout key -out cert"
    command += " -addext subjectAltName=IP:127.0.0.1 -addext keyUsage=digitalSignature,keyCertSign"
    subprocess.run(command.split(), cwd=bench.folder, check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(bench.folder / "cert", bench.folder / "key")
    args = {"dest": str(film), "via": via}
    with serve(context) as web:
        with pytest.raises(ModuleError, match=r"self.signed certificate"):
            await bench.apply("download", url=web.url, **args)
        for variable in ("SSL_CERT_FILE", "CURL_CA_BUNDLE"):
            monkeypatch.setenv(variable, str(bench.folder / "cert"))
        with pytest.raises(ModuleError, match=r"Hostname mismatch|no alternative certificate"):
            await bench.apply("download", url=web.url.replace("127.0.0.1", "localhost"), **args)
        assert web.requests == []
        await bench.converge("download", url=web.url, **args)
    assert film.read_bytes() == FILM


async def test_agrees_with_curl(bench, film):
    def locate(name):
        return str(film.with_name(name)), film.with_name(name)

    seeds = range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", 12)))
    assert not (found := await disagreements(bench, seeds, ["target", "controller"], locate)), (
        "\n\n".join(found)
    )


async def test_partial_data_outlasts_errors_until_it_is_not_needed(bench, web, film):
    part = film.parent / staging_name(film.name) / staged_name("download", CHECKSUM)
    part.parent.mkdir(parents=True)
    part.write_bytes(FILM[:100])
    args = {"url": f"{web.url}/missing", "dest": str(film), "checksum": CHECKSUM}
    with pytest.raises(ModuleError, match="HTTP 404"):
        await bench.apply("download", **args)
    assert part.read_bytes() == FILM[:100]
    film.write_bytes(FILM)
    await bench.converge("download", **args)
    assert os.listdir(film.parent) == [film.name]


@both_ways
async def test_credentials_stay_with_their_origin(bench, web, film, via):
    other = f"localhost:{web.server_port}"
    url = (
        web.url.replace("//", "//anna:sesame@")
        + f"/redirect?//{other}/redirect?//bo@{other}/missing"
    )
    with pytest.raises(ModuleError, match=f"download {web.url}/redirect: "):
        await bench.apply("download", url=url, dest=str(film), via=via)
    logins = [request["Authorization"] for request in web.requests]
    assert logins == ["Basic YW5uYTpzZXNhbWU=", None, "Basic Ym86"]


@both_ways
async def test_file_that_is_only_called_a_web_page_is_kept(bench, web, tmp_path, via):
    args = {"url": f"{web.url}/?Content-Type=text/html", "via": via}
    await bench.apply("download", **args, dest=str(tmp_path / "index.html"))
    await bench.apply("download", **args, dest=str(tmp_path / "a.zip"), checksum=CHECKSUM)
    await bench.apply("download", **args, dest=str(tmp_path / "b.zip"))
    assert bench.lines == []
    assert (tmp_path / "b.zip").read_bytes() == (tmp_path / "a.zip").read_bytes()
