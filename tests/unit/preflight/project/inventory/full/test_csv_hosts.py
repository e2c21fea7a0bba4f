"""The expensive tests of ``../ci/test_csv_hosts.py``."""

from __future__ import annotations

import codecs
from pathlib import Path

import pytest

from tests.unit.preflight.project.inventory.ci.test_csv_hosts import read

HEADER = "Name,Address,Groups,Port,Raum Nr,size,https"
ROWS = ['lobby,10.0.4.3,"upstairs, screens",22,0101,3,', "kiosk 7,10.0.4.7,,,Foyer,,TRUE"]

TEXT = "\n".join([HEADER, *ROWS, ""])
SEMICOLONS = TEXT.replace('"upstairs, screens"', "upstairs| screens").replace(",", ";")


@pytest.mark.parametrize(
    "data",
    [
        TEXT,
        TEXT.replace("\n", "\r\n").rstrip(),
        codecs.BOM_UTF8 + TEXT.encode(),
        SEMICOLONS.replace("|", ","),
        "sep=;\r\n" + SEMICOLONS.replace("upstairs| screens", '"upstairs; screens"'),
        SEMICOLONS.replace(";", "\t").replace("|", ",").encode("utf-16"),
        "Exhibit PCs 2026,,,,,,\n,,,,,,\n" + TEXT + ",,,,,,\n\n",
        TEXT.replace("Name,", "NAME ,").replace("\n", ",,\n"),
    ],
)
def test_a_row_is_a_target(tmp_path: Path, data: str | bytes) -> None:
    here, lobby, kiosk = read(tmp_path, data)
    assert here.transport == "local"
    assert (lobby.name, lobby.address, lobby.port) == ("lobby", "10.0.4.3", 22)
    assert lobby.groups == ["upstairs", "screens"]
    assert lobby.vars == {"Raum Nr": "0101", "size": 3}
    assert (kiosk.name, kiosk.https, kiosk.port) == ("kiosk 7", True, 0)
    assert kiosk.vars == {"Raum Nr": "Foyer"}
