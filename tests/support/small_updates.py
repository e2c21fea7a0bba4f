"""What updates under 1 MiB and listings cost on the line, for any platform."""

from __future__ import annotations

import os
import re
from pathlib import Path

from tests.support.folders import read_tree, write_tree
from tests.support.tcp_proxy import Proxy

_SCRIPT_BYTES = 150_000  # the scripts and envelopes of a task


async def check_small_updates(
    bench, line: Proxy, dest: Path, dest_on_target: str, *, encoding: float
) -> None:
    """The line may carry ``encoding`` bytes for each byte that a result reports."""
    src = bench.folder / "site"

    async def sent_kb(module: str, name: str = "", **params: bool) -> float:
        line.sent_bytes = 0
        result = await bench.apply(module, src=f"site{name}", dest=dest_on_target + name, **params)
        assert read_tree(dest) == read_tree(src)
        size = float(re.search(r", (?:0 B|([\d.]+) kB) sent$", result.message)[1] or 0)
        assert line.sent_bytes < size * 1000 * encoding + _SCRIPT_BYTES
        return size

    def script(size: int) -> bytes:
        return os.urandom(size // 2).hex().encode()

    write_tree(src, {"app.js": script(600_000), "empty.js": b"", "a.jpg": os.urandom(300_000)})
    assert 600 < await sent_kb("sync") < 680
    for size in (100_000, 900_000):
        write_tree(src, {"app.js": script(size)})
        assert 0.5 < await sent_kb("file", "/app.js") * 1000 / size < 0.6
    (src / "a.jpg").rename(src / "b.jpg")
    assert await sent_kb("sync", delete=True) == 0

    names = [f"é {number:060}" for number in range(300)]
    for folder in (src, dest):
        write_tree(folder, dict.fromkeys(names, b""))
    for _ in range(2):  # the first check also hashes
        line.received_bytes = 0
        assert not (await bench.check("sync", src="site", dest=dest_on_target)).needs_change
    assert line.received_bytes < 20_000
