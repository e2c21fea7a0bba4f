"""CSV inventories as saved by Excel, LibreOffice and text editors."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.errors import ConfigError
from preflight.project.inventory.hosts import Host, Platform
from preflight.project.inventory.loader import find_project

CONFIG = """\
inventory:
  groups: {upstairs: {}, screens: {}}
  hosts: [{name: here, transport: local}]
  hosts_file: lists/machines.csv
"""


def read(folder: Path, data: str | bytes) -> list[Host]:
    (folder / "preflight.yml").write_text(CONFIG, encoding="utf-8")
    (folder / "lists").mkdir(exist_ok=True)
    raw = data.encode() if isinstance(data, str) else data
    (folder / "lists" / "machines.csv").write_bytes(raw)
    return find_project(folder).hosts


def test_workbook_is_rejected_with_a_hint(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("inventory: {hosts_file: a.xlsx}\n")
    with pytest.raises(ConfigError, match=r"a\.xlsx: is a workbook: save it as CSV"):
        find_project(tmp_path)


def test_commented_out_row_is_skipped(tmp_path: Path) -> None:
    rows = "nr,name,transport\n1,lobby,Local\n2,#cinema,local\n3,# out of order\n\n"
    assert [(entry.name, entry.transport) for entry in read(tmp_path, rows)[1:]] == [
        ("lobby", "local")
    ]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("address\n10.0.4.3\n", "machines.csv:1: has no column 'name'"),
        ("name,port\na,1\nb,x\n,2\n", "machines.csv:3: port: must be a port from 1 to 65535"),
        ("name,port\na,1\n,2\n", "machines.csv:3: the key 'name' is missing"),
        ("name\na\n```\n", "machines.csv:3: ``` is a Markdown code fence"),
        ("name,site,site\na,b,c\n", "machines.csv:1: duplicate column 'site'"),
        ("name,address\na,b,c\n", "machines.csv:2: the row has more cells than the header"),
        ('name,note\na,"b\nc"\na,\n', "machines.csv:4: name: target 'a' is already defined at"),
        (
            "name\nhere\n",
            "machines.csv:2: name: target 'here' is already defined at preflight.yml:3",
        ),
        ("name,groups\na,upstair\n", "groups: the group 'upstair' of 'a' is not defined; did you"),
        ('name,note\na,"b\n', "machines.csv:2: is not valid CSV: unexpected end of data"),
        ("name,site\na,#REF!\n", "machines.csv:2: #REF! is a formula error"),
        ("name,jump\na,b c\n", "machines.csv:2: jump: 'b c' is not a valid jump host"),
        ("name,platform\na,linux\n", "machines.csv:2: platform: must be one of aarch64, amd64"),
        ("name,raum\na,gr\xfcn\n", "machines.csv:2: is not UTF-8: save it as UTF-8"),
    ],
)
def test_errors_name_their_row(tmp_path: Path, text: str, expected: str) -> None:
    with pytest.raises(ConfigError) as caught:
        read(tmp_path, text.encode("latin-1"))
    assert expected in str(caught.value)


def test_missing_file_is_reported(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(CONFIG, encoding="utf-8")
    with pytest.raises(ConfigError, match=r"machines\.csv: cannot be read: No such file"):
        find_project(tmp_path)


@pytest.mark.parametrize("written", ["linux/amd64", "Linux x86_64"])
def test_the_platform_is_one_cell(tmp_path: Path, written: str) -> None:
    lobby = read(tmp_path, f"name,Platform\nlobby,{written}\n")[1]
    assert lobby.platform == Platform(os="linux", arch="amd64")
    assert lobby.vars == {}


def warnings(folder):
    return [f"{warning.line}: {warning.message}" for warning in find_project(folder).warnings]


@pytest.mark.parametrize("pair", ["WAHR FALSCH", "Vrai Faux", "ИСТИНА ЛОЖЬ", "DOĞRU YANLIŞ"])
def test_localized_booleans_are_translated(tmp_path, pair):
    true, false = pair.split()
    _, a, b = read(tmp_path, f"name;wipe;https\na;{true};{false}\nb;{false};{true}\n")
    assert (a.vars, a.https, b.vars, b.https) == ({"wipe": True}, False, {"wipe": False}, True)
    assert warnings(tmp_path) == []


@pytest.mark.parametrize("word", ["FALSCH", "nein"])
def test_false_looking_word_in_text_column_is_kept_with_a_warning(tmp_path, word):
    assert read(tmp_path, f"name;wipe\na;later\nb;{word}\n")[2].vars == {"wipe": word}
    (warning,) = warnings(tmp_path)
    assert warning.startswith(f"3: wipe: '{word}' is a string")


@pytest.mark.parametrize("row", [",Total,,1", ",Summe:,1,1", "Ergebnis,,,1", "Grand Total,1,,1"])
def test_totals_row_is_skipped(tmp_path, row):
    _, host = read(tmp_path, f"nr,name,address,wipe\n1,total,127.0.0.1,FALSCH\n{row}\n")
    assert (host.name, host.vars["wipe"]) == ("total", False)


def test_possible_host_with_a_totals_name_is_kept(tmp_path):
    assert read(tmp_path, "name\nlobby\nsum\n")[2].name == "sum"


def test_repeated_header_is_skipped(tmp_path):
    hosts = read(tmp_path, "name,floor\na,1\nName,floor\nb,2\n")
    assert [host.name for host in hosts] == ["here", "a", "b"]


def test_row_limit(tmp_path):
    with pytest.raises(ConfigError, match="limit of 100,000 rows"):
        read(tmp_path, "name\n" + "a\n" * 100_001)


@pytest.mark.parametrize("cell", ["1,5", "-0,75", "1.23457E+11", "1,5E+00"])
def test_number_in_spreadsheet_notation_stays_text(tmp_path, cell):
    assert read(tmp_path, f"name;scale\na;{cell}\nb;{cell}\n")[1].vars == {"scale": cell}


def test_title_does_not_decide_the_delimiter(tmp_path):
    hosts = read(tmp_path, "Host names, 2026\nname;ports\na;80,443\n")
    assert (hosts[1].vars, warnings(tmp_path)) == ({"ports": "80,443"}, [])
