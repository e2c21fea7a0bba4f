"""Modules state the facts that the adapter reads from the same text in an old record."""

from preflight.events.from_text.changes import read_change


async def test_adapter_agrees_with_the_modules(bench, tmp_path):
    source, binary = tmp_path / "source", tmp_path / "binary"
    source.mkdir()
    for number in range(210):
        (source / str(number)).write_text("film")
    binary.write_bytes(b"\0")
    checks = [
        await bench.check("sync", src=str(source), dest=str(tmp_path / "films (old)")),
        await bench.check("file", dest=str(binary), content="text", mode="0600"),
    ]
    changes = [change for check in checks for change in (*check.changes, *check.redacted)]
    assert changes == [read_change(change) for change in changes]
    for fact in ("attribute", "before_kind", "after_kind", "sizes", "omitted"):
        assert any(getattr(change, fact) for change in changes), fact
