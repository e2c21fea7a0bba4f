"""The expensive tests of ``../test_refused_edits.py``."""

from tests.e2e.modules.test_refused_edits import HOSTS, PORT, run


def test_near_miss_of_each_wrong_edit_is_made(tmp_path):
    edits = [
        (b"a=\nb=1\n", {"regex": r"^a=[ \t]*\S*", "replace": "a=2"}, b"a=2\nb=1\n"),
        (b"a=0\nb=1\n", {"regex": r"^a=\s*\S*", "replace": "a=2"}, b"a=2\nb=1\n"),
        (HOSTS, {**PORT, "after": "Host a"}, HOSTS.replace(b"Port 1", b"Port 2")),
        (b"Port 1\n# end\n", {**PORT, "after": "# end"}, b"Port 2\n# end\n"),
        (b"a=$1\n", {"regex": r"^(a)=\S+", "replace": "b=$1"}, b"b=$1\n"),
        (b"a=1\n", {"regex": "^(a)=", "line": "a=$1"}, b"a=$1\n"),
        (b"gr\xf6\xdfe=1\n", {"line": "a=1"}, b"gr\xf6\xdfe=1\na=1\n"),
    ]
    files = [tmp_path / f"file{number}" for number in range(len(edits))]
    tasks = []
    for file, (content, args, _) in zip(files, edits, strict=True):
        file.write_bytes(content)
        tasks.append({"file_line": {"path": str(file), **args}})
    code, output = run(tmp_path, *tasks)
    assert code == 0, output
    assert [file.read_bytes() for file in files] == [edited for *_, edited in edits]


def test_advice_for_a_line_of_another_stanza_sets_it_below_the_anchor(tmp_path):
    (file := tmp_path / "file").write_text("interface a\n\tB no\ninterface b\n\tA no\n")
    edit = {"path": str(file), "after": "interface a"}
    code, output = run(tmp_path, {"file_line": {**edit, "like": "A *", "line": "A no"}})
    assert code == 1
    assert "rename line to block and remove like" in output
    assert run(tmp_path, {"file_line": {**edit, "block": "A no"}})[0] == 0
    settings = [line for line in file.read_text().splitlines() if not line.startswith("#")]
    assert settings == ["interface a", "A no", "\tB no", "interface b", "\tA no"]


def test_warning_that_later_tasks_share_is_listed_with_those_tasks(tmp_path):
    files = [tmp_path / name for name in "abc"]
    script = "echo 'preflight-warning: the lamp is old' >&2"
    code, output = run(tmp_path, *({"shell": {"script": f"touch {f}; {script}"}} for f in files))
    assert code == 0
    assert "Task 0, Task 1 and 1 more: the lamp is old" in output
