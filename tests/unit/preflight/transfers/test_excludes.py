"""A pattern of ``exclude`` or ``keep`` that misses a file lets ``delete`` remove it."""

import pytest

from preflight.transfers.excludes import Excludes, keep_patterns
from preflight.transfers.tree import kept_names, without_excluded
from tests.support.listings import listing


@pytest.mark.parametrize(
    ("pattern", "spared", "others"),
    [
        ("log", ["LOG", "en/log", "de/log/a"], ["blog"]),
        ("a*z", ["abz"], ["a/z"]),
        ("drives/X", ["drives/x/a"], ["drives/y/a"]),
        ("drafts/", ["drafts/a", "en/drafts/a"], ["de/drafts"]),
        ("/cache", ["cache"], ["en/cache"]),
        ("./cache", ["cache/a"], ["en/cache"]),
        ("/cache*/", ["cache/a"], ["cache.txt"]),
        ("en\\*.tmp", ["en/a.tmp", "en/old/a.tmp"], ["de/en/a.tmp"]),
        ("**/en/*.tmp", ["en/a.tmp", "de/en/a.tmp"], ["a.tmp"]),
        ("en**.tmp", ["en/a.tmp", "de/en/a.tmp"], ["a.tmp"]),
        ("cache*/***", ["cache/a"], ["cache.txt"]),
        ("/***", ["a", "en/a"], []),
    ],
)
def test_pattern_spares_what_it_matches(pattern, spared, others):
    excludes, files = Excludes([pattern]), spared + others
    removable = without_excluded(listing(*files).entries, excludes)
    assert [name for name in files if name in removable] == others
    assert [name for name in files if excludes.covers(name)] == spared


@pytest.mark.parametrize(
    ("keep", "dest", "kept"),
    [
        ("scores, saves/", "/show", {"scores", "saves/1"}),
        ("/SFX/scores", "/SFX/", {"scores"}),
        ("c:\\show\\saves\\1", "C:\\Show", {"saves/1"}),
        ("visits.db", "/show", {"visits.db", "visits.db-wal", "visits.db-journal"}),
    ],
)
def test_keep_covers_what_it_implies(keep, dest, kept):
    files = {*kept, "start"}
    folder = listing(*files)
    assert kept_names(folder.entries, folder, keep_patterns([keep], dest)) & files == kept


def test_nothing_is_written_below_a_kept_file_or_into_an_unreadable_kept_folder():
    folder = listing("scores", "saves/1")
    del folder.entries["saves/1"]
    folder.unreadable = {"saves"}
    source = listing("scores/default", "saves/1").entries
    assert kept_names(source, folder, ["scores", "saves"]) == source.keys()
