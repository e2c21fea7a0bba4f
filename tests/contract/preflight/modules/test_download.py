import asyncio
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

from preflight.errors import ModuleError
from preflight.events.masking.forms import secret_forms
from preflight.module_support.web.http import Request, Response, fetch
from preflight.module_support.web.urls import parse_url
from preflight.transfers.staging import staged_name, staging_name
from tests.support.content import CHECKSUM, FILM, web

__all__ = ["web"]

both_ways = pytest.mark.parametrize("via", ["target", "controller"])


@pytest.fixture
def film(tmp_path):
    return tmp_path / "it's $x" / "film #1"


async def test_file_that_cannot_be_saved_is_not_replaced(bench, web, tmp_path, monkeypatch):
    disk, video = tmp_path / "disk", tmp_path / "video"
    disk.mkdir()
    video.write_bytes(b"old" * 50_000)
    mount = ["mount", "-t", "tmpfs", "-o", "size=64k", "none", disk]
    if subprocess.run(mount, capture_output=True, check=False).returncode:
        pytest.skip("nothing can be mounted here")
    try:
        monkeypatch.setenv("XDG_STATE_HOME", str(disk))
        with pytest.raises(ModuleError, match=r"cannot save the old .*No space left"):
            await bench.apply("download", url=web.url, dest=str(video))
        assert (video.stat().st_size, shutil.disk_usage(disk).used) == (150_000, 0)
        video.write_text("small")
        await bench.apply("download", url=web.url, dest=str(video))
        assert [file.read_text() for file in disk.glob("*/replaced/*/video")] == ["small"]
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)


async def test_account_without_a_home_saves_the_file_in_var_tmp(bench, web, tmp_path, monkeypatch):
    video = tmp_path / "video"
    video.write_text("old")
    monkeypatch.setenv("XDG_STATE_HOME", "/dev/null")
    result = await bench.apply("download", url=web.url, dest=str(video))
    saved = Path(result.message.partition(" days as ")[2])
    assert saved.match("/var/tmp/preflight-replaced-*/video")
    found = saved.read_text(), saved.parent.stat().st_mode & 0o777
    shutil.rmtree(saved.parent)
    assert found == ("old", 0o700)


@both_ways
@pytest.mark.parametrize("url", ["http://127.0.0.1:1/film", "{}/busy", "{}/cut"])
async def test_file_of_unknown_origin_stays_while_the_server_is_down(bench, web, film, via, url):
    film.parent.mkdir()
    film.write_text("old")
    args = {"url": url.format(web.url), "dest": str(film), "via": via}
    result = await bench.apply("download", **args)
    assert (result.changed, film.read_text(), os.listdir(film.parent)) == (
        False,
        "old",
        [film.name],
    )
    assert (await bench.check("download", **args)).needs_change
    with pytest.raises(ModuleError, match="HTTP 404"):
        await bench.apply("download", **args | {"url": f"{web.url}/missing"})
    film.write_text("")
    with pytest.raises(ModuleError, match="cannot download"):
        await bench.apply("download", **args)


async def test_redirect_to_http_needs_a_checksum():
    async def send(request):
        if "https" in request.url:
            return Response(status=302, headers=["Location: http://127.0.0.1/"])
        return Response(status=200, has_file=True)

    request = Request("https://127.0.0.1/", {}, 1, "")
    assert "from HTTPS to HTTP" in (await fetch(request, send, has_checksum=False)).error
    assert (await fetch(request, send, has_checksum=True)).error == ""


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({"url": "file:///none"}, "must start with http"),
        (
            {"url": "http://anna:sesame/1@127.0.0.1/"},
            r"^url has an invalid host name or port: [^']*\('/', '%2F'\)$",
        ),
        ({"url": "http://straße.invalid/"}, "ASCII form"),
        ({"headers": {"A": "b\nC: d"}}, "one line"),
        ({"checksum": "md5:00"}, "SHA-256"),
    ],
)
async def test_rejects_invalid_params(bench, web, film, args, message):
    with pytest.raises(ModuleError, match=message):
        await bench.check("download", **{"url": web.url, "dest": str(film), **args})


async def test_curl_of_a_lost_run_is_stopped(bench, web, film):
    part = film.parent / staging_name(film.name) / staged_name("download", CHECKSUM)
    part.parent.mkdir(parents=True)
    lost, other = [
        await asyncio.create_subprocess_exec("curl", "-qs", "--output", file, f"{web.url}/stall")
        for file in (part, bench.folder / "other")
    ]
    assert await asyncio.to_thread(web.stalled.wait, 60)
    await bench.apply("download", url=web.url, dest=str(film), checksum=CHECKSUM)
    other.terminate()
    assert (await lost.wait(), await other.wait()) == (-signal.SIGKILL, -signal.SIGTERM)
    assert (film.read_bytes(), os.listdir(film.parent)) == (FILM, [film.name])


@both_ways
@pytest.mark.parametrize("path", ["film", "unsized"])
async def test_file_that_cannot_fit_leaves_the_disk_free(bench, web, monkeypatch, via, path):
    disk = bench.folder / "disk"
    disk.mkdir()
    mount = ["mount", "-t", "tmpfs", "-o", "size=64k", "none", disk]
    if subprocess.run(mount, capture_output=True, check=False).returncode:
        pytest.skip("nothing can be mounted here")
    try:
        monkeypatch.setenv("XDG_CACHE_HOME", str(disk if via == "controller" else bench.folder))
        args = {"url": f"{web.url}/{path}", "dest": str(disk / "film"), "checksum": CHECKSUM}
        with pytest.raises(ModuleError, match=f"no space left on the {via}"):
            await bench.apply("download", **args, via=via)
        assert shutil.disk_usage(disk).used == 0
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)


@both_ways
async def test_digest_of_a_private_file_is_never_shown(bench, web, tmp_path, via):
    file = tmp_path / "pin"
    file.touch(0o600)
    args = {"url": web.url, "dest": str(file), "checksum": "0" * 64, "via": via}
    shown = str((await bench.check("download", **args)).redacted)
    with pytest.raises(ModuleError, match="SHA-256 differs") as caught:
        await bench.apply("download", **args)
    assert not re.search("[0-9a-f]{64}", shown + caught.value.message)


def test_secret_is_masked_as_the_url_escapes_it():
    secret = "größe pass&word\\"
    assert parse_url(f"http://a/?{secret}").query[1:] in secret_forms(secret)


@both_ways
async def test_other_compressions_are_kept_only_on_request(bench, web, film, via):
    args = {"url": f"{web.url}/?Content-Encoding=br", "dest": str(film), "via": via}
    with pytest.raises(ModuleError, match="compresses it with br"):
        await bench.apply("download", **args)
    assert not list(film.parent.glob("*"))
    await bench.apply("download", **args, headers={"accept-encoding": "br"})
    assert (film.read_bytes(), web.requests[-1].get_all("Accept-Encoding")) == (FILM, ["br"])
