"""Table layout for terminals and pipes."""

from __future__ import annotations

import pytest
from rich.cells import cell_len

from preflight_tui.command.shared.terminal.printing import print_table


def test_wide_characters_stay_aligned(
    capsys: pytest.CaptureFixture[str],
) -> None:
    print_table(["name", "port"], [["展示室", "22"], ["kiosk", "22"], ["박물관-하나", "22"]])
    lines = capsys.readouterr().out.splitlines()
    assert {cell_len(line) for line in lines[1:]} == {cell_len("박물관-하나  22")}


RUNS = [
    [
        "20261222-083450-c7d1",
        "2021-12-22 08:34:50",
        "apply",
        "Lobby screens of the museum",
        "failed",
    ],
    ["20261222-083442-0a68", "2021-12-21 08:34:42", "check", "Lobby lights", "ok"],
]
COLUMNS = ["run", "started", "mode", "playbook", "status"]


def lines_of(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, width: int
) -> str:
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", str(width))
    print_table(COLUMNS, RUNS)
    return capsys.readouterr().out


def test_table_fits_the_terminal(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    assert lines_of(capsys, monkeypatch, 63).splitlines() == [
        "RUN                   STARTED     MODE   PLAYBOOK        STATUS",
        "20261222-083450-c7d1  2021-12-22  apply  Lobby screens…  failed",
        "20261222-083442-0a68  2021-12-21  check  Lobby lights    ok",
    ]
    assert lines_of(capsys, monkeypatch, 50).splitlines() == [
        "RUN                   STARTED     MODE   STATUS …",
        "20261222-083450-c7d1  2021-12-22  apply  failed",
        "20261222-083442-0a68  2021-12-21  check  ok",
    ]
    assert "2021-12-22 08:34:50  apply  Lobby screens of the museum  failed" in lines_of(
        capsys, monkeypatch, 90
    )


def test_truncated_names_stay_distinct(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "30")
    print_table(["target", "task"], [["a", f"Install the package of the {x} kiosk"] for x in "12"])
    assert len(set(capsys.readouterr().out.splitlines())) == 3


def test_last_column_can_wrap(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "30")
    print_table(
        ["input", "description"], [["url", "the page that is shown first"], ["to", ""]], wrap=True
    )
    assert capsys.readouterr().out.splitlines() == [
        "INPUT  DESCRIPTION",
        "url    the page that is shown",
        "       first",
        "to",
    ]


def test_piped_table_is_not_truncated(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "20")
    print_table(COLUMNS, RUNS)
    printed = capsys.readouterr().out
    assert all(cell in printed for row in RUNS for cell in row)


def test_wrapping_loses_no_wide_text(capsys, monkeypatch):
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "40")
    print_table(["name", "reason"], [["展示", "展示室 word " * 9]], wrap=True)
    out = capsys.readouterr().out
    assert (out.count("展示室"), out.count("word")) == (9, 9)
    assert max(map(cell_len, out.splitlines())) <= 40
