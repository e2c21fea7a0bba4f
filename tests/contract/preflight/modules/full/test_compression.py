"""The expensive tests of ``../test_compression.py``."""

import os
import shutil

from tests.contract.preflight.modules.test_compression import TOOLS
from tests.contract.preflight.modules.test_compression import has_gzip as has_gzip
from tests.support.bare import REQUIRED_TOOLS
from tests.support.folders import read_tree, write_tree

TEXT = os.urandom(50_000).hex().encode()


async def test_only_what_gains_is_compressed(has_gzip, bench, tmp_path):
    put_parts, compressed = bench.target.put_parts, set()

    async def recorded(folder, parts, *, become):
        compressed.update(os.path.basename(part.source) for part in parts if part.via_gzip)
        await put_parts(folder, parts, become=become)

    bench.target.is_local, bench.target.put_parts = False, recorded
    for files in (
        {"alone.js": TEXT},
        {"a.js": TEXT[1:], "empty.js": b"", "a.jpg": TEXT[2:]},
        {"noise.bin": os.urandom(100_000)},
        {"beside.js": TEXT * 3, "film.mp4": os.urandom(2_000_000)},
        {"tiny.js": TEXT[:600], "tiny.jpg": b"1"},
    ):
        src = write_tree(tmp_path / "src", files)
        result = await bench.apply("sync", src="src", dest=str(tmp_path / "dest"))
        assert read_tree(tmp_path / "dest") == read_tree(src)
        assert result.message.endswith(" sent") == ("tiny.js" not in files)
    # The tiny files travel with a script, and not as parts.
    expected = {"alone.js", "a.js", "a.jpg", "empty.js", "beside.js"}
    assert compressed == (expected if has_gzip else set())


async def test_no_process_starts_for_each_small_file(has_gzip, bench, tmp_path, monkeypatch):
    log, counting = tmp_path / "started", tmp_path / "counting"
    for tool in {*TOOLS, *REQUIRED_TOOLS.split(), "gzip", "cp", "openssl"} - {"sh"}:
        if path := shutil.which(tool):
            write_tree(counting, {tool: f'#!/bin/sh\necho >>{log}; exec {path} "$@"'.encode()})
            (counting / tool).chmod(0o755)
    monkeypatch.setenv("PATH", str(counting), prepend=":")
    bench.target.is_local = False
    for content in (b"new", b"replaced"):
        log.write_text("")
        src = write_tree(tmp_path / "src", {f"{n}.js": content for n in range(300)})
        await bench.apply("sync", src="src", dest=str(tmp_path / "dest"))
        assert read_tree(tmp_path / "dest") == read_tree(src)
        assert 0 < len(log.read_text()) < 100
