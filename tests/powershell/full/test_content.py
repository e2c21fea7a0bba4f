"""The expensive tests of ``../test_content.py``."""

import gzip
import os

import pytest

from preflight.errors import ModuleError
from preflight.transfers.staging import staging_name
from tests.powershell.test_content import pytestmark as pytestmark
from tests.support.content import CHECKSUM, FILM
from tests.support.content import web as web
from tests.support.http_proxy import site
from tests.support.web_scenarios import disagreements


async def test_download_resumes_and_repairs_drift(bench, machine, web):
    args = {"dest": r"C:\Films [1]\it's $x", "checksum": CHECKSUM, "headers": {"Accept": "a/b"}}
    file = machine.path(args["dest"])
    await bench.converge("download", url=f"{web.url}/redirect?/cut", **args)
    assert (web.requests[-1]["Range"], web.requests[-1]["Accept"]) == ("bytes=80000-", "a/b")
    file.write_text("drift")
    with pytest.raises(ModuleError, match="HTTP 404"):
        await bench.apply("download", url=f"{web.url}/missing", **args)
    assert (file.read_text(), os.listdir(file.parent)) == ("drift", [file.name])
    await bench.converge("download", url=web.url, via="controller", **args)
    assert file.read_bytes() == FILM


async def test_validate_and_create_only(bench, machine):
    args = {"dest": r"C:\App\it's $x", "validate": ["grep", "-q", "good", "%s"]}
    await bench.converge("file", **args, content="good")
    assert not (await bench.check("file", **args, content="bad", create_only=True)).needs_change
    with pytest.raises(ModuleError, match="validation with grep failed"):
        await bench.apply("file", **args, content="bad")
    assert [file.read_text() for file in (machine.drive / "App").iterdir()] == ["good"]


async def test_download_agrees_with_curl(bench, machine):
    def locate(name):
        return rf"C:\Films\{name}", machine.path(rf"C:\Films\{name}")

    seeds = range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "8")))
    found = await disagreements(bench, seeds, ["target"], locate, ascii_cookies=True)
    assert not found, "\n\n".join(found)


async def test_sync_closes_the_app_between_the_upload_and_the_renames(bench, machine, tmp_path):
    (tmp_path / "build").mkdir()
    (tmp_path / "build/show").write_text("new")
    machine.write("C:/Show/show", b"old")
    task = {"src": "build", "dest": "C:/Show", "app": "show"}
    seen = f'cd {machine.drive}; echo "$* $(cat Show/show Show/.preflight-partial/*)" >>seen'
    machine.install("preflight-app", seen)
    bench.change_context(ignored_warnings=["app_edits_saved"])  # no apply has written the old file
    await bench.converge("sync", **task)
    calls = machine.path("C:/seen").read_text().splitlines()
    assert calls == ["program show old", "hold show oldnew", "renew show new"]


async def test_sync_has_nothing_to_close_without_a_launcher(bench, machine, tmp_path):
    (tmp_path / "build").mkdir()
    for content, warnings in (("1", 0), ("22", 1)):
        (tmp_path / "build/show").write_text(content)
        await bench.converge("sync", src="build", dest="C:/Show", app="show")
        assert sum("there is no app 'show'" in line for _, line in bench.output) == warnings


async def test_file_copies_from_the_target(bench, machine):
    args = {"remote_src": r"C:\Share [1]\film", "dest": r"C:\App\day"}
    with pytest.raises(ModuleError, match="not found on the target"):
        await bench.check("file", **args)
    for content in (b"first", FILM):
        machine.write(args["remote_src"], content)
        assert (await bench.check("file", **args)).needs_change
        await bench.apply("file", **args)
        assert [file.read_bytes() for file in (machine.drive / "App").iterdir()] == [content]


async def test_download_unpacks_only_complete_gzip_data(bench, machine, web):
    with pytest.raises(ModuleError, match="gzip data is incomplete"):
        await bench.apply("download", url=f"{web.url}/gzip-cut", dest=r"C:\Films\film")
    assert not list(machine.path(r"C:\Films").glob("*"))
    await bench.apply("download", url=f"{web.url}/gzip", dest=r"C:\Films\film")
    assert [file.read_bytes() for file in machine.path(r"C:\Films").iterdir()] == [FILM]


async def test_download_waits_and_unpacks_several_layers(bench, machine):
    body = gzip.compress(gzip.compress(gzip.compress(FILM)))
    with site() as server:
        server.answers.append(("429 Busy\r\nRetry-After: 1", b""))
        server.answers += [("200 OK\r\nContent-Encoding: gzip, UTF-8, x-gzip, gzip", body)] * 2
        await bench.apply("download", url=server.url, dest=r"C:\Films\film")
    assert [file.read_bytes() for file in machine.path(r"C:\Films").iterdir()] == [FILM]


async def test_file_removes_an_abandoned_transfer(bench, machine):
    machine.write(r"C:\App\film", b"old")
    machine.write(rf"C:\App\{staging_name('film')}\part", b"new")
    await bench.converge("file", dest=r"C:\App\film", content="old")
    assert os.listdir(machine.drive / "App") == ["film"]
