"""Facts as columns of the list of machines, with real refreshes."""

import json
from pathlib import Path

import msgspec
import pytest

from preflight.history.target_history import TargetHistory
from preflight.project.inventory.hosts import Host
from preflight.records.columns import Columns, columns_path, read_columns, save_columns
from preflight.records.last_seen import Sighting
from preflight.status.targets import TargetStatus
from preflight_tui.console.home.target_table import TargetTable
from preflight_tui.views.status import fleet
from preflight_tui.views.status.fact_columns import known_values, sorted_by
from preflight_tui.views.text.cells import cell_width
from preflight_tui.views.text.parts import text_of


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path / ".home"))
    define_facts()


def define_facts(**facts):
    hosts = [{"name": name, "transport": "local"} for name in ("alpha", "beta")]
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}, "facts": facts}))


def machine(name, own=None, **facts):
    raw = msgspec.Raw(msgspec.json.encode(facts))
    sighting = Sighting(raw_facts=raw, own_facts={} if own is None else {"x": own})
    return TargetStatus(Host(name=name), sighting, TargetHistory([]), "", None)


def disk(path, used, free):
    return {"path": path, "used_gb": used, "free_gb": free}


@pytest.mark.parametrize(
    "values",
    [
        ["-5", "9", "10", "45.25 C", "45.5 C", "n/a"],
        ["1.4", "1.9.2", "1.10", "1.10.1"],
        ["Hall 2", "hall 10", "lobby"],
    ],
)
def test_values_are_sorted_by_meaning_and_missing_ones_come_last(values):
    targets = [machine("none"), *(machine(value, value) for value in sorted(values))]
    for is_descending, expected in ((False, values), (True, values[::-1])):
        found = sorted_by(targets, "own.x", is_descending=is_descending)
        assert [status.host.name for status in found] == [*expected, "none"]


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("own.x>9", "10 1920x1080 1920x1200"),
        ("x<=10", "9 10 1.10.0"),
        ("x=10.0", "10"),
        ("x=1920X1080", "1920x1080"),
        ("x:N/", "n/a"),
        ("x>1.9.0 x<2", "1.10.0"),
        ("!x:0", "none 9 n/a"),
        ("y>0", ""),
    ],
)
def test_a_filter_compares_a_fact(query, expected):
    values = ["9", "10", "n/a", "1920x1080", "1920x1200", "1.10.0"]
    targets = [machine("none"), *(machine(value, value) for value in values)]
    found = fleet.matching(targets, query, ["own.x"])
    assert [status.host.name for status in found] == expected.split()


def test_the_fullest_disk_is_no_snap():
    disks = [disk("/", 10, 90), disk("/snap/core/1", 0.1, 0), disk("/srv", 9, 1), disk("/e", 0, 0)]
    assert known_values(machine("a", disks=disks))["fullest_disk"] == "90.0% /srv"


def test_a_fact_stays_text_and_a_narrow_list_keeps_the_sorted_column():
    status = machine("a", "[b]\x1b[2J\nz" + "w" * 99)
    facts = (*(f"own.other{number}" for number in range(8)), "own.x")
    table = TargetTable([status], 76, 0, Columns(facts=facts, order="own.x"))
    heading, row = text_of(table.heading()), text_of(table.row(status, 0))
    assert ("↑x" in heading, "[b]" in row, row.isprintable()) == (True, True, True)
    assert cell_width(row.rstrip()) <= 76
    assert table.hidden_facts == 8 - heading.count("other") > 0


@pytest.mark.parametrize("content", [b"{", b'{"facts": 1}', b'{"order": "cpus"}'])
def test_a_damaged_choice_counts_as_none(tmp_path, content):
    save_columns(tmp_path, Columns())
    columns_path(tmp_path).write_bytes(content)
    assert read_columns(tmp_path) == Columns()
