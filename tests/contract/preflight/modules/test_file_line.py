from __future__ import annotations

import os
from pathlib import Path

import pytest

from preflight.errors import ModuleError, Reason
from preflight.events import Change
from tests.support.modules import Workbench


@pytest.fixture
def config(bench: Workbench) -> Path:
    path = bench.folder / "config.txt"
    path.write_text("[all]\n#turn=0\nbright=9\n", encoding="utf-8")
    path.chmod(0o640)
    return path


async def test_sets_line_and_keeps_permissions(bench: Workbench, config: Path) -> None:
    result = await bench.converge("file_line", path=str(config), line="turn=1", like="turn=*")
    text = "[all]\nturn=1\nbright=9\n"
    assert config.read_text(encoding="utf-8") == text
    assert result.changes == [
        Change(path=str(config), before=text.replace("turn=1", "#turn=0"), after=text)
    ]
    assert config.stat().st_mode & 0o777 == 0o640
    bench.target.reset_counts()
    await bench.check("file_line", path=str(config), line="turn=1", like="turn=*")
    assert bench.target.exec_count == 1


async def test_lines_are_removed(bench: Workbench, config: Path) -> None:
    await bench.converge("file_line", path=str(config), like="bright=*", ensure="absent")
    assert config.read_text(encoding="utf-8") == "[all]\n#turn=0\n"
    args = {"path": str(config) + "2", "line": "x", "ensure": "absent"}
    assert not (await bench.check("file_line", **args)).needs_change
    await bench.apply("file_line", **args)
    assert os.listdir(bench.folder).count("config.txt2") == 0


async def test_creates_missing_file(bench: Workbench) -> None:
    path = bench.folder / "new" / "hosts"
    result = await bench.converge("file_line", path=str(path), line="10.0.0.1 films")
    assert result.changes == [Change(path=str(path), before=None, after="10.0.0.1 films\n")]
    assert path.read_text(encoding="utf-8") == "10.0.0.1 films\n"


@pytest.mark.parametrize(
    ("params", "message"),
    [
        ({}, "line is missing"),
        ({"like": "x"}, "line is missing"),
        ({"line": "a\nb"}, "must be one non-empty line"),
        ({"line": " "}, "must be one non-empty line"),
        ({"line": "a", "after": "b", "ensure": "absent"}, "contradict each other"),
        ({"line": "a", "like": ""}, "like must be one non-empty line"),
    ],
)
async def test_rejects_invalid_params(
    bench: Workbench, config: Path, params: dict[str, object], message: str
) -> None:
    with pytest.raises(ModuleError, match=message) as caught:
        await bench.check("file_line", path=str(config), **params)
    assert caught.value.reason is Reason.INVALID_PARAMS


async def test_reports_files_that_cannot_be_edited(bench: Workbench, config: Path) -> None:
    for path, message in (
        (bench.folder, "is a directory"),
        (config, r"has no line matching '\[none\]'"),
    ):
        with pytest.raises(ModuleError, match=message):
            await bench.check("file_line", path=str(path), line="x", after="[none]")
    config.write_bytes(b"x\n" * 40_000)
    with pytest.raises(ModuleError, match="larger than 64 KiB: use the 'file' module"):
        await bench.check("file_line", path=str(config), line="y")


BLOCK = "# BEGIN PREFLIGHT BLOCK\n{}\n# END PREFLIGHT BLOCK\n"


@pytest.mark.parametrize(
    ("before", "args", "after"),
    [
        ("a=1\n#a=2\nb\n", {"regex": r"^#?a=\d$", "line": r"a=\1"}, "a=1\na=\\1\nb\n"),
        ("a1\nb\na2\n", {"regex": r"\d$", "ensure": "absent"}, "b\n"),
        ("keep\ncd ${d}\n", {"regex": r"\${d}", "ensure": "absent"}, "keep\n"),
        ("cd ${dir}\n", {"regex": r"\${dir}", "replace": "/srv"}, "cd /srv\n"),
        ("a=1\nb=1\n", {"regex": r"^(\w)=1$", "replace": r"\1=2"}, "a=2\nb=2\n"),
        (
            "a\nexit 0\n",
            {"block": "x\n y\n", "before": "exit *"},
            "a\n" + BLOCK.format("x\n y") + "exit 0\n",
        ),
        (BLOCK.format("old") + "z", {"block": "new"}, BLOCK.format("new") + "z"),
        ("a\n;BEGIN\nx\n;END\nz\n", {"marker": ";{mark}", "ensure": "absent"}, "a\nz\n"),
    ],
)
async def test_blocks_and_regular_expressions(bench, config, before, args, after):
    for ending, encoding in (("\n", "utf-8"), ("\r\n", "utf-16")):
        config.write_bytes(before.replace("\n", ending).encode(encoding))
        await bench.converge("file_line", path=str(config), **args)
        assert config.read_bytes() == after.replace("\n", ending).encode(encoding)


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({"block": "x", "marker": ";{mark}"}, "repair the markers"),
        ({"block": BLOCK}, "its own marker"),
        ({"block": "x", "line": "y"}, "mutually exclusive"),
        ({"regex": "(", "line": "x"}, "not a valid regular"),
        ({"regex": "!", "replace": "!!"}, "on every run"),
        ({"regex": "!", "replace": r"\3"}, "replace is invalid"),
        ({"regex": "^(a|aa)+$", "line": "x"}, "simplify regex"),
        ({"line": "x", "validate": ["test", "-d", "%s"]}, "validation with test failed"),
    ],
)
async def test_refused_edit_keeps_the_file(bench, config, monkeypatch, args, message):
    monkeypatch.setattr("preflight.modules.support.line_edit.REGEX_TIMEOUT_S", 0.2)
    text = f";BEGIN\n{'a' * 80}!\n"
    config.write_text(text)
    with pytest.raises(ModuleError, match=message):
        await bench.apply("file_line", path=str(config), **args)
    assert config.read_text() == text
