"""The expensive tests of ``../test_files.py``."""

from tests.e2e.windows.test_files import pytestmark as pytestmark
from tests.support.streams import MIB, DigestSink, digest_of, write_large


async def test_large_files_are_streamed(target, tmp_path, machine):
    digest = write_large(tmp_path / "source", 5 * MIB + 1)
    with (tmp_path / "source").open("rb") as source:
        source.seek(100)  # the whole file is sent, whatever the position
        await target.put_file("C:/large", source)
    assert digest_of(machine.drive / "large") == digest
    sink = DigestSink()
    assert await target.get_file("C:/large", into=sink) == b""
    assert sink.hex() == digest
