"""Modes such as +x, which change the mode that a path has."""

import shutil
import stat
import subprocess

import pytest

from preflight.warnings import Warn
from tests.support.content import web

__all__ = ["web"]


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


def existing(bench, mode, name="file"):
    path = bench.folder / name
    path.write_text("old")
    path.chmod(mode)
    return path


@pytest.mark.parametrize("before", [None, 0o644])
async def test_new_content_is_never_more_readable_than_in_the_end(bench, monkeypatch, before):
    path = existing(bench, before) if before else bench.folder / "file"
    put_file, on_arrival = bench.target.put_file, []

    async def watched(*args, **options):
        await put_file(*args, **options)
        on_arrival.append(mode_of(path))

    monkeypatch.setattr(bench.target, "put_file", watched)
    check = await bench.converge("file", dest=str(path), content="sesame", mode="u+x,go-r")
    assert [mode & ~0o700 for mode in on_arrival] == [0]
    assert "sesame" not in repr(check.redacted)


@pytest.mark.parametrize(("mode", "warns"), [("+x", True), ("a+r", False), ("o=", False)])
async def test_private_source_warns_unless_the_mode_says_who_reads(bench, mode, warns):
    existing(bench, 0o600, "source")
    events = []
    bench.change_context(emit=events.append)
    dest = "/tmp/preflight-never-written"  # the bench's folder is private
    check = await bench.check("file", dest=dest, src="source", mode=mode)
    assert (Warn.PRIVATE_SOURCE.value in repr(events)) == warns
    assert (check.redacted[0].after == "old") == (mode == "a+r")


@pytest.mark.skipif(not shutil.which("setfacl"), reason="needs setfacl")
async def test_replaced_file_keeps_its_acl(bench):
    path = existing(bench, 0o600)
    subprocess.run(["setfacl", "-m", "u:12345:r", path], check=True)
    await bench.converge("file", dest=str(path), content="new", mode="u+x")
    acl = subprocess.check_output(["getfacl", "-cn", path], text=True).split()
    assert acl == ["user::rwx", "user:12345:r--", "group::---", "mask::r--", "other::---"]
