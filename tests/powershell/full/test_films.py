"""The expensive tests of ``../test_films.py``."""

from tests.powershell.test_films import pytestmark as pytestmark
from tests.support.backup_histories import check_history
from tests.support.folders import write_tree


async def test_no_version_of_the_last_30_days_is_lost(bench, machine, monkeypatch):
    folder = write_tree(machine.path(r"C:\Show"), {"a.mp4": b"first"})
    await check_history(bench, r"C:\Show", folder, monkeypatch, seed=0, steps=10)
