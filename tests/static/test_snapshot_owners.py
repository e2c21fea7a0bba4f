"""A snapshot lies next to its test, so it has to move when its test moves to another tier."""

import re

from tests.support.pages import ROOT


def snapshot_names(stored):
    """Return the names in a file of text snapshots, or in a folder of pictures."""
    if stored.is_dir():
        return [picture.name for picture in stored.iterdir()]
    return re.findall(r"(?m)^# name: (.+)", stored.read_text("utf-8"))


def test_each_snapshot_has_its_test_in_the_file_next_to_it():
    stores = sorted(ROOT.glob("tests/**/__snapshots__/*"))
    assert stores
    for stored in stores:
        source = stored.parent.with_name(f"{stored.stem}.py")
        tests = set(re.findall(r"def (test_\w+)", source.read_text("utf-8")))
        owners = {re.match(r"\w+", name)[0] for name in snapshot_names(stored)}
        assert owners <= tests, f"move these snapshots in {stored} to their test, or delete them"
