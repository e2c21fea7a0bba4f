from __future__ import annotations

import os
from pathlib import Path

import pytest

from preflight.errors import ModuleError, Reason
from preflight.events import Change
from preflight.module_support.line_edit import MAX_BYTES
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
        ({"line": "a\n"}, "write >- instead"),
        ({"line": "a\nb\n"}, "for several lines, write 'block'"),
        ({"line": " "}, "must be one non-empty line"),
        ({"regex": "a", "replace": "b", "ensure": "absent"}, "contradict each other"),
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
    config.write_bytes(b"x" * (MAX_BYTES + 1))
    with pytest.raises(ModuleError, match="larger than 8 MiB: use the 'file' module"):
        await bench.check("file_line", path=str(config), line="y")


BLOCK = "# BEGIN PREFLIGHT BLOCK\n{}\n# END PREFLIGHT BLOCK\n"


@pytest.mark.parametrize(
    ("before", "args", "after"),
    [
        ("a=1\n#a=2\nb\n", {"regex": r"^#?a=\d$", "line": r"a=\1"}, "a=\\1\n#a=2\nb\n"),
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
        ({"regex": "(!)", "replace": r"\0"}, r"write \\g<0>"),
        ({"regex": "!", "replace": r"C:\temp"}, "for each one in a path"),
        ({"regex": "!", "replace": r"\\nas\films"}, "for each one in a path"),
        ({"regex": "(!)", "line": r"\1=C:\x"}, "use replace instead of line"),
        ({"regex": "(?P<a>!)", "line": r"\g<a>"}, "use replace instead of line"),
        ({"regex": "\bBEGIN", "ensure": "absent"}, "backspace"),
        ({"regex": "a", "replace": "b" * 200_000}, "larger than 8 MiB"),
        ({"line": "x", "after": "[Seat:*]"}, "has no line matching"),
        ({"regex": "^(a|aa)+$", "line": "x"}, "simplify regex"),
        ({"line": "x", "validate": ["test", "-d", "%s"]}, "validation with test failed"),
    ],
)
async def test_refused_edit_keeps_the_file(bench, config, monkeypatch, args, message):
    monkeypatch.setattr("preflight.module_support.line_edit.REGEX_TIMEOUT_S", 0.2)
    text = f";BEGIN\n{'a' * 80}!\n"
    config.write_text(text)
    with pytest.raises(ModuleError, match=message):
        await bench.apply("file_line", path=str(config), **args)
    assert config.read_text() == text


async def test_diff_of_a_large_file_shows_the_changed_part(bench, config):
    filler = f"; {'x' * 997}\n" * 4_000
    config.write_text(f"a=1\n{filler}1\n2\n3\nb=1\n4\n5\n6\n{filler}")
    result = await bench.converge("file_line", path=str(config), like="b=*", line="b=2")
    part = "1\n2\n3\nb={}\n4\n5\n6\n"
    before, after = part.format(1), part.format(2)
    assert result.changes == [Change(path=str(config), before=before, after=after, first_line=4002)]
    edit = {"regex": r"=\d", "replace": "=x", "show_diff": True}
    result = await bench.converge("file_line", path=str(config), **edit)
    scattered = Change(path=str(config), before="a=1\nb=2\n", after="a=x\nb=x\n")
    assert result.redacted == [scattered]  # without line numbers, which would be wrong
    assert config.read_text() == f"a=x\n{filler}{part.format('x')}{filler}"


@pytest.mark.parametrize(
    ("content", "args", "warning"),
    [
        (b"a=1\na=2\n", {"like": "a=*", "line": "a=2"}, "line 1 matches too"),
        (b"a=1\na=2\n", {"like": "a=*", "line": "a=2", "match": "last"}, None),
        (b"#a=1\na=2\n", {"regex": "^#?a=", "line": "a=2"}, None),
        (b"a=1\n\nb=1\n", {"regex": r"^a=.*\s*", "replace": ""}, None),
        (b"a=1\n\nb=1\n", {"regex": r"^a=1\s*", "replace": "a=2"}, "continues past line 1"),
        (b"[s]\nb=1\na=1\n", {"regex": r"(\[s\][^\[]*)a=1", "replace": r"\1a=2"}, None),
        (b"a=1\nList x\n", {"like": "a=*", "line": "a=2", "after": "List *"}, "is not where"),
        (b"Set a\nb=1\nSet c\n", {"like": "b=*", "line": "b=2", "after": "Set c"}, "is not where"),
        (b"a=\nb=1\n", {"regex": r"^a=\n.*", "replace": "a=2"}, None),
        (b"a=$1\n", {"regex": r"^(a)=\S+", "replace": "b=$1"}, "$1 is plain text"),
        (b"a=1\n", {"regex": "^(a)=", "line": "a=$1"}, "$1 is plain text"),
        (b"gr\xf6\xdfe=1\n", {"like": "größe=*", "ensure": "absent"}, "is not UTF-8"),
        ("größe=1\n".encode() + b"\xff\n", {"like": "größe=*", "line": "größe=2"}, "is not UTF-8"),
    ],
)
async def test_warns_about_a_doubtful_edit(bench, config, content, args, warning):
    config.write_bytes(content)
    await bench.check("file_line", path=str(config), **args)
    assert [warning in text for _, text in bench.lines] == ([True] if warning else [])
    assert bench.ctx.run.warning_gate.remaining_error(bench.target.name) is None


@pytest.mark.parametrize(
    ("before", "args", "after"),
    [
        ("P 1\nMatch User b\n  B no\n", {}, "P 1\nA no\nMatch User b\n  B no\n"),
        ("Match user b\nA no\n", {}, "A no\nMatch user b\nA no\n"),
        ("Match User b\n  A yes\n", {"like": "A *"}, "A no\nMatch User b\n  A yes\n"),
        ("Match User b\n", {"match": "last"}, "A no\nMatch User b\n"),
        ("Match User b\nMatch all\nA yes\n", {"like": "A *"}, "Match User b\nMatch all\nA no\n"),
        ("Match User b\n", {"after": "Match User b"}, "Match User b\nA no\n"),
        ("Match User b\n", {"line": "  A no"}, "Match User b\n  A no\n"),
    ],
)
async def test_setting_of_sshd_is_global_unless_the_task_names_a_block(
    bench, config, before, args, after
):
    config.write_text(before)
    await bench.converge("file_line", path=str(config), **{"line": "A no", **args})
    assert config.read_text() == after


@pytest.mark.parametrize("place", [{"after": "[b]"}, {"after": "[c]"}, {"before": "y=*"}])
async def test_ensure_alone_switches_a_line(bench, tmp_path, place):
    file, old = tmp_path / "f", "[a]\nx=1\n[b]\ny=1\n[c]\n"
    file.write_text(old)
    args = {"path": str(file), "line": "x=1" if "after" in place else "z=1", **place}
    await bench.converge("file_line", **args)
    await bench.converge("file_line", **args, ensure="absent")
    assert file.read_text() == old
    assert not (
        await bench.check("file_line", **args | {"after": "[d]", "before": None}, ensure="absent")
    ).needs_change
