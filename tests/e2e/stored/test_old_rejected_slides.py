"""What 0.15.0 stored about a list of media folders and a rejected slide is still read.

Commit a2cfbba wrote the files in an apply to a Debian 13 kiosk, with ``media_unplayable: error``.
Its ``media_folder`` was ``[town, branch]``, and ``branch/a.png`` was damaged. Never regenerate
them. ``debian13/test_old_kiosk.py`` upgrades such a kiosk.
"""

import json
import lzma
import shutil
from pathlib import Path

import pytest

from preflight.history.target_history import summarize_runs
from preflight.records.run_folders import list_runs
from tests.support.site import Site

STORED = Path(__file__).with_name("slides_a2cfbba")
DAMAGED_PATH = "2-branch/a.png"
REASON = "damaged, or not a film or picture: copy it again, or export as MP4, JPEG or PNG"


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.targets("sign")
    return site


def unpack(name):
    return lzma.decompress((STORED / f"{name}.xz").read_bytes()).decode()


def restore_record(site):
    record = site.write(".preflight/runs/rejected/events.ndjson", unpack("events.ndjson"))
    shutil.copy(STORED / "request.json", record.parent)


def test_result_keeps_its_rejected_slide(site):
    restore_record(site)
    replayed = site.run("replay", "rejected", "--output", "json", code=1)
    events = [json.loads(line) for line in replayed.splitlines()]
    rejected = [file for event in events for file in event.get("rejected", [])]
    assert rejected == [{"path": DAMAGED_PATH, "reason": REASON}]


def test_report_lists_each_slide_under_its_own_folder(site):
    restore_record(site)
    report = site.run("replay", "rejected", code=1)
    assert "media_folder: town, branch\n" in report
    assert "+ town/a.png\n" in report
    assert "+ branch/b [mo-su 2min].png\n" in report


@pytest.mark.parametrize("source", ["record", "history"])
def test_history_has_the_rejected_slide(site, source):
    if source == "record":
        restore_record(site)
    else:
        site.write(".preflight/targets/history.json", unpack("history.json"))
    history = summarize_runs(site.folder, list_runs(site.folder))["sign"]
    evidence = history.read_ledger().evidence.values()
    assert [entry.rejected for entry in evidence if entry.rejected] == [{DAMAGED_PATH: REASON}]
    assert not any(entry.has_earlier_version for entry in evidence)
