"""Editing the mark ``out_of_service`` in a project's inventory."""

from pathlib import Path

import pytest

from preflight.errors import ConfigError
from preflight.out_of_service import NeedsEditorError, how_to_edit, set_reason
from preflight.project.inventory.loader import find_project

HEAD = "# The museum\ninventory:\n  hosts:\n"
BLOCK = HEAD + "    - name: a  # lobby\n      address: 127.0.0.1\n\n    # upstairs\n    - name: b\n"
FLOW = HEAD + "    - {name: a,   port: 22}  # lobby\n    - {name: b}\n"


@pytest.fixture
def config(tmp_path):
    return tmp_path / "preflight.yml"


def reasons(config):
    return [host.out_of_service for host in find_project(config.parent).hosts]


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize("text", [BLOCK, FLOW], ids=["block", "flow"])
def test_putting_back_restores_the_file_exactly(config, text, newline):
    config.write_bytes(before := text.replace("\n", newline).encode())
    config.chmod(0o640)
    set_reason(config.parent, ["a", "b"], "new disk")
    assert reasons(config) == ["new disk", "new disk"]
    assert b"# lobby" in config.read_bytes()
    set_reason(config.parent, ["a", "b"], "")
    assert config.read_bytes() == before
    assert config.stat().st_mode & 0o777 == 0o640


@pytest.mark.parametrize(
    "reason", ["412", "a: b, c} # d", "*x", '"it\'s" \\n', "{{ 7 * 7 }}", "2027-01-09", "Lüfter 🔥"]
)
@pytest.mark.parametrize("text", [BLOCK, FLOW], ids=["block", "flow"])
def test_a_reason_stays_text(config, text, reason):
    config.write_text(text)
    set_reason(config.parent, ["a"], reason)
    assert reasons(config) == [reason, ""]


@pytest.mark.parametrize("reason", ["no", "n/a", "-"])
def test_a_reason_that_means_in_service_is_refused(config, reason):
    config.write_text(FLOW)
    with pytest.raises(ConfigError, match="give another reason"):
        set_reason(config.parent, ["a"], reason)
    assert config.read_text() == FLOW


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("{out_of_service: x, name: a}", "{name: a}"),
        ("{name: a, out_of_service: x, port: 22}", "{name: a, port: 22}"),
        ("out_of_service: x\n      name: a", "name: a"),
        ("name: a\n      out_of_service: x  # ask Kim", "name: a\n      # ask Kim"),
        ("name: a\n      out_of_service: >\n        x\n      port: 22", "name: a\n      port: 22"),
    ],
)
def test_a_mark_that_was_written_by_hand_is_removed(config, before, after):
    config.write_text(f"{HEAD}    - {before}\n")
    set_reason(config.parent, ["a"], "")
    assert config.read_text() == f"{HEAD}    - {after}\n"


def test_one_machine_of_a_marked_group_is_put_back(config):
    hosts = "    - {name: a, groups: [hall]}\n    - {name: b, groups: [hall]}\n"
    config.write_text(HEAD + hosts + "  groups: {hall: {vars: {out_of_service: painting}}}\n")
    set_reason(config.parent, ["a"], "")
    assert reasons(config) == ["", "painting"]


@pytest.mark.parametrize(
    ("files", "place", "advice"),
    [
        (
            {"preflight.yml": HEAD + "    - &pc {name: a}\n    - {<<: *pc, name: b}\n"},
            ("preflight.yml", 4),
            "Give a the field",
        ),
        (
            {"preflight.yml": HEAD + "    - {name: a, # lobby\n       out_of_service: x}\n"},
            ("preflight.yml", 4),
            "Set the field out_of_service of a to false",
        ),
        (
            {"preflight.yml": "inventory: {hosts_file: pcs.csv}", "pcs.csv": "name\nb\n\na\n"},
            ("pcs.csv", 4),
            "Give a the column",
        ),
        (
            {"preflight.yml": "inventory: {hosts_file: pcs.ini}", "pcs.ini": "[hall]\nb\na\n"},
            ("pcs.ini", 3),
            "Give a the variable",
        ),
        (
            {
                "preflight.yml": FLOW + "  vars_dir: .\n",
                "host_vars/a.yml": "hall: 1\nout_of_service: x\n",
            },
            ("a.yml", 2),
            "Set the variable out_of_service of a to false",
        ),
    ],
    ids=["anchor", "comment", "spreadsheet", "ansible", "host_vars"],
)
def test_what_cannot_be_edited_is_left_alone_and_located(tmp_path, files, place, advice):
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    with pytest.raises(NeedsEditorError):
        set_reason(tmp_path, ["a"], "new disk" if advice.startswith("Give") else "")
    assert {name: (tmp_path / name).read_text() for name in files} == files
    found = how_to_edit(find_project(tmp_path), "a")
    assert (Path(found.file).name, found.line) == place
    assert found.message.startswith(advice)
