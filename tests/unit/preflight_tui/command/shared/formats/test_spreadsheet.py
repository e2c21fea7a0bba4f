"""A spreadsheet shows each value of our CSV as it is."""

import codecs
import csv

import pytest

from preflight_tui.command.shared.formats.spreadsheet import print_csv


@pytest.mark.parametrize(
    ("value", "cell"),
    [
        *((text, f'="{text}"') for text in ("1.10", "007", "1e5", "3-4", "mar-1", "-5", "true")),
        *((text, text) for text in ("Küche", "lobby-1", "x86_64", '2 changes: "a", b')),
        *((text, f"'{text}") for text in ("=1+1", "@SUM(A1)", "+A1", " -A1", '="1"&A1')),
        ("a;=1+1", "a;'=1+1"),
        ("a\n=1+1", "a =1+1"),
        (8, "8"),
        (None, ""),
    ],
)
def test_text_stays_text(capsysbinary, value, cell):
    print_csv(["value"], [{"value": value}])
    data = capsysbinary.readouterr().out
    assert data.startswith(codecs.BOM_UTF8)
    assert [*csv.reader(data.decode("utf-8-sig").splitlines())] == [["value"], [cell]]
