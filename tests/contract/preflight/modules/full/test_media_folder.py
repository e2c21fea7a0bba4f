"""The expensive tests of ``../test_media_folder.py``."""

from tests.contract.preflight.modules.test_media_folder import sync as sync
from tests.support.folders import write_tree


async def test_notes_beside_a_film_do_not_stop_a_deletion(sync, tmp_path):
    (tmp_path / "films/a.mp4").unlink()
    write_tree(tmp_path / "films", {"notes.txt": b"1"})
    assert await sync() == {"b.mp4": b"b", "notes.txt": b"1"}
