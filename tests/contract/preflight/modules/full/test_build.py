"""The expensive tests of ``../test_build.py``."""

from tests.contract.preflight.modules.test_build import app as app
from tests.support.content import write_archive
from tests.support.folders import read_tree
from tests.support.two_releases import two_releases


async def test_packed_build_sends_only_what_is_new(app, monkeypatch):
    monkeypatch.setattr(app.bench.target, "is_local", False)
    sent, put_parts = [], app.bench.target.put_parts

    async def count_and_put(folder, parts, **options):  # a local target reports no bytes as sent
        sent.extend(part.size - part.offset for part in parts)
        await put_parts(folder, parts, **options)

    monkeypatch.setattr(app.bench.target, "put_parts", count_and_put)
    for release in two_releases():
        sent.clear()
        files = {"start": b"go", **release}
        src = write_archive(app.folder / "build.tar", files)
        await app.bench.apply("archive", **app.task, src=src, build=True)
        assert read_tree(app.dest) == files
    assert 0 < sum(sent) < 1_000_000
