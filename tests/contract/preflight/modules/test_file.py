from __future__ import annotations

import hashlib
import json
import os
import shutil
import subprocess
import tempfile
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace

import pytest

from preflight.errors import ModuleError, PreflightError, Reason, TargetError
from preflight.events import Change
from preflight.interfaces.effects import CHANGES_ANYTHING
from preflight.interfaces.target import Become
from preflight.interfaces.transfers import LARGE_BYTES
from preflight.modules import BUILTINS
from preflight.transfers.staging import staging_name
from tests.support.memory import peak_kib, reset_peak_kib
from tests.support.modules import Workbench

needs_sudo = pytest.mark.skipif(
    os.getuid() != 0 or not shutil.which("sudo"), reason="needs root and sudo"
)


def mode(path: Path) -> int:
    return path.stat().st_mode & 0o7777


async def test_creates_file_with_parents_idempotently(bench: Workbench) -> None:
    dest = bench.folder / "a" / "b.txt"
    first = await bench.converge("file", dest=str(dest), content="x\n", mode="0600")
    assert dest.read_text(encoding="utf-8") == "x\n"
    assert mode(dest) == 0o600
    assert first.changes[0] == Change(path=str(dest), before=None, after="x\n")


async def test_satisfied_file_costs_one_exec(bench: Workbench) -> None:
    dest = bench.folder / "f"
    dest.write_bytes(b"x" * 300_000)
    (bench.folder / "src").write_bytes(b"x" * 300_000)
    result = await bench.check("file", dest=str(dest), src="src", mode="0644")
    assert (result.needs_change, bench.target.exec_count, bench.target.put_count) == (False, 1, 0)


async def test_diff_shows_small_text_and_hashes_the_rest(bench: Workbench) -> None:
    dest = bench.folder / "f"
    dest.write_text("old\n", encoding="utf-8")
    small = await bench.check("file", dest=str(dest), content="new\n")
    assert small.changes == [Change(path=str(dest), before="old\n", after="new\n")]
    dest.write_bytes(b"x" * 70_000)
    large = await bench.check("file", dest=str(dest), content="new\n")
    digest = hashlib.sha256(b"x" * 70_000).hexdigest()
    assert large.changes[0].before == f"sha256 {digest}"
    dest.write_bytes(b"\x00\xff")
    binary = await bench.check("file", dest=str(dest), content="n")
    assert "2 bytes" in (binary.changes[0].before or "")


async def test_content_may_contain_the_output_marker(bench: Workbench) -> None:
    dest = bench.folder / "f"
    dest.write_text("kind=missing\ncontent:\nx\n", encoding="utf-8")
    result = await bench.check("file", dest=str(dest), content="y")
    assert result.changes[0].before == "kind=missing\ncontent:\nx\n"


@pytest.mark.parametrize("spelling", ["0640", "640", 640, "0o640", "u=rw,g=r,o="])
async def test_spellings_of_a_mode(bench: Workbench, spelling: str | int) -> None:
    dest = bench.folder / "f"
    dest.write_text("x", encoding="utf-8")
    dest.chmod(0o600)
    first = await bench.converge("file", dest=str(dest), mode=spelling)
    assert mode(dest) == 0o640
    assert first.changes == [
        Change(path=f"{dest} (mode)", attribute="mode", before="0600", after="0640")
    ]
    assert bench.target.put_count == 0


async def test_rewrite_keeps_unspecified_mode(bench: Workbench) -> None:
    dest = bench.folder / "f"
    dest.write_text("x", encoding="utf-8")
    dest.chmod(0o755)
    await bench.converge("file", dest=str(dest), content="y")
    assert mode(dest) == 0o755


async def test_owner_and_group_are_names_or_numbers(bench: Workbench) -> None:
    dest = bench.folder / "f"
    await bench.converge("file", dest=str(dest), content="x", owner=os.getuid(), group=os.getgid())


@pytest.mark.parametrize("name", ["owner", "group"])
@pytest.mark.parametrize(("module", "path"), [("file", "dest"), ("directory", "path")])
async def test_check_detects_unknown_owner_or_group(
    bench: Workbench, module: str, path: str, name: str
) -> None:
    params = {path: str(bench.folder / "f"), name: "none-of-that-name"}
    with pytest.raises(ModuleError, match=r"(user|group) none-of-that-name not found"):
        await bench.check(module, **params)
    assert os.listdir(bench.folder) == []
    bench.change_context(unapplied=(CHANGES_ANYTHING,))
    assert (await bench.check(module, **params)).needs_change


@needs_sudo
@pytest.mark.parametrize(
    ("module", "params"),
    [
        ("file", {"dest": "/etc/preflight/none/here"}),
        ("file", {"dest": "/etc/hostname", "content": "x"}),
        ("file", {"dest": "/etc/hostname", "ensure": "absent"}),
        ("directory", {"path": "/etc/preflight/none"}),
    ],
)
async def test_check_detects_unwritable_parent(
    bench: Workbench, module: str, params: dict[str, str]
) -> None:
    bench.change_context(become=Become(user="nobody"))
    with pytest.raises(TargetError, match="/etc: Permission denied"):
        await bench.check(module, **params)
    assert not (await bench.check("file", dest="/etc/hostname")).needs_change
    bench.change_context(unapplied=(CHANGES_ANYTHING,))
    assert (await bench.check(module, **params)).needs_change


@needs_sudo
@pytest.mark.parametrize("module", ["file", "directory", "symlink", "file_line"])
async def test_inaccessible_path_is_not_reported_as_absent(bench: Workbench, module: str) -> None:
    bench.folder.chmod(0o700)
    path = str(bench.folder / "hidden")
    params = {"file": {"dest": path}, "file_line": {"path": path, "line": "x"}}
    bench.change_context(become=Become(user="nobody"))
    with pytest.raises(TargetError, match=r"cannot inspect .*: Permission denied"):
        await bench.check(module, **params.get(module, {"path": path}), ensure="absent")


@needs_sudo
@pytest.mark.parametrize("module", ["file", "directory"])
async def test_check_detects_permissions_that_need_root(bench: Workbench, module: str) -> None:
    location = Path("/tmp") if module == "directory" else Path("/etc/hostname")
    key = {"file": "dest", "directory": "path"}[module]
    bench.change_context(become=Become(user="nobody"))
    with pytest.raises(
        TargetError, match=f"the mode of {location}, which belongs to root: set become"
    ):
        await bench.check(module, **{key: str(location), "mode": "0123"})
    with pytest.raises(
        TargetError, match=r"only root can change the owner of .* to root: set become"
    ):
        await bench.check(module, **{key: "/tmp/preflight missing", "owner": "root"})
    for own in ("nobody", "65534"):
        assert (
            await bench.check(module, **{key: "/tmp/preflight missing", "owner": own})
        ).needs_change
    assert not (await bench.check(module, **{key: str(location), "owner": "root"})).needs_change
    bench.change_context(unapplied=(CHANGES_ANYTHING,))
    assert (await bench.check(module, **{key: str(location), "mode": "0123"})).needs_change


@needs_sudo
async def test_replaces_foreign_file_in_writable_directory(
    bench: Workbench,
) -> None:
    with tempfile.TemporaryDirectory() as name:  # the user nobody cannot enter tmp_path
        folder = Path(name)
        folder.chmod(0o777)
        (folder / "f").write_text("old", encoding="utf-8")
        bench.change_context(become=Become(user="nobody"))
        await bench.converge("file", dest=str(folder / "f"), content="new", mode="0600")
        (folder / "f").unlink()
        (folder / "f").write_text("old", encoding="utf-8")
        with pytest.raises(
            TargetError, match=r"only root can change the owner of .* to root: set become"
        ):
            await bench.check("file", dest=str(folder / "f"), content="new", owner="root")


async def test_bind_mounted_file_is_written_in_place(bench: Workbench) -> None:
    location, source = bench.folder / "hosts", bench.folder / "source"
    location.touch()
    source.write_text("old", encoding="utf-8")
    mount = ["mount", "--bind", str(source), str(location)]
    if subprocess.run(mount, capture_output=True, check=False).returncode != 0:
        pytest.skip("mounting is not permitted")
    try:
        await bench.converge("file", dest=str(location), content="new")
        await bench.converge("file", dest=str(location), content="newer", mode="0600")
    finally:
        subprocess.run(["umount", "--lazy", str(location)], check=True)
    assert (source.read_text(encoding="utf-8"), mode(source)) == ("newer", 0o600)
    assert sorted(os.listdir(bench.folder)) == ["hosts", "source"]


async def test_reports_read_only_file_system(bench: Workbench) -> None:
    location = bench.folder / "ro"
    location.mkdir()
    mount = ["mount", "-t", "tmpfs", "-o", "ro", "tmpfs", str(location)]
    if subprocess.run(mount, capture_output=True, check=False).returncode != 0:
        pytest.skip("mounting is not permitted")
    try:
        with pytest.raises(TargetError, match=f"{location}: Read-only file system"):
            await bench.check("file", dest=str(location / "a" / "b"))
    finally:
        subprocess.run(["umount", "--lazy", str(location)], check=True)


async def test_special_characters_in_names_are_literal(bench: Workbench) -> None:
    dest = bench.folder / "- 'a' \"b\" $(touch x) `c`\nd;"
    await bench.converge("file", dest=str(dest), content="x", mode="0600")
    await bench.converge("file", dest=str(dest), ensure="absent")
    assert os.listdir(bench.folder) == []


@pytest.mark.parametrize(
    ("module", "params"),
    [
        ("directory", {"path": "{payload}"}),
        ("shell", {"cmd": "true", "creates": "{payload}"}),
        ("shell", {"cmd": "true", "working_dir": "{payload}", "creates": "x"}),
        ("wait", {"condition": "file_exists", "target": "{payload}"}),
        ("wait", {"condition": "service_running", "target": "{payload}"}),
        ("wait", {"condition": "port_open", "target": "{payload}:80"}),
    ],
)
async def test_paths_and_names_are_not_evaluated_by_the_shell(
    bench: Workbench, module: str, params: dict[str, object]
) -> None:
    marker = bench.folder / "marker"
    payload = f"$(touch${{IFS}}{marker})`touch${{IFS}}{marker}`"
    for quote in ("", "'", '"'):
        encoded = json.dumps(params).replace(
            "{payload}", json.dumps(f"{quote};{payload}{quote}")[1:-1]
        )
        with suppress(PreflightError):
            await bench.check(module, **json.loads(encoded))
    assert not marker.exists()


async def test_relative_source_resolves_from_the_playbook(bench: Workbench) -> None:
    (bench.folder / "files").mkdir()
    (bench.folder / "files" / "s").write_bytes(b"\x00\r\n\xff")
    dest = bench.folder / "f"
    await bench.converge("file", dest=str(dest), src="files/s")
    assert dest.read_bytes() == b"\x00\r\n\xff"


async def test_renders_template_file(bench: Workbench) -> None:
    (bench.folder / "t").write_text("{% if true %}hi {{ vars.who }}{% endif %}\n", encoding="utf-8")
    dest = bench.folder / "f"
    await bench.converge("file", dest=str(dest), content_template="t")
    assert dest.read_text(encoding="utf-8") == "hi Bo"


@pytest.mark.parametrize("encoding", ["utf-16", "utf-8-sig"])  # as the registry editor saves
async def test_a_template_keeps_its_encoding(bench: Workbench, encoding: str) -> None:
    (bench.folder / "t").write_bytes("[HKEY]\r\n{{ vars.who }} ü\r\n".encode(encoding))
    dest = bench.folder / "f"
    await bench.converge("file", dest=str(dest), content_template="t")
    assert dest.read_bytes() == "[HKEY]\r\nBo ü\r\n".encode(encoding)
    (bench.folder / "t").write_bytes(b"\xfc")
    with pytest.raises(ModuleError, match="t is not UTF-8: save it as UTF-8, or use src"):
        await bench.check("file", dest=str(dest), content_template="t")


async def test_template_error_names_its_file(bench: Workbench) -> None:
    (bench.folder / "t").write_text("{{ vars.nope }}", encoding="utf-8")
    with pytest.raises(PreflightError, match=r"content_template t: .*vars\.nope") as caught:
        await bench.check("file", dest="/x", content_template="t")
    assert caught.value.reason is Reason.TEMPLATE_ERROR


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({"dest": "/x", "src": "nope"}, "No such file"),
        ({"dest": "/x", "content_template": "nope"}, "No such file"),
        ({"dest": "/x", "src": "a", "content": "b"}, "mutually exclusive"),
        ({"dest": "~/x", "content": "b"}, "which are not expanded"),
        ({"dest": "/x/", "content": "b"}, "names a folder"),
        ({"dest": "/x", "mode": "a+X,u+x"}, "second run"),
        ({"dest": "/x", "mode": 888}, "octal"),
        ({"dest": "/x", "mod": "0644"}, "did you mean 'mode'"),
        ({}, "'dest' is missing"),
    ],
)
async def test_check_rejects_invalid_params(
    bench: Workbench, args: dict[str, object], message: str
) -> None:
    with pytest.raises(ModuleError, match=message) as caught:
        await bench.check("file", **args)
    assert caught.value.reason is Reason.INVALID_PARAMS


async def test_rejects_directory_as_destination(bench: Workbench) -> None:
    location = bench.folder / "d"
    location.mkdir()
    for args in ({"content": "x"}, {"ensure": "absent"}):
        with pytest.raises(ModuleError, match="is a directory"):
            await bench.check("file", dest=str(location), **args)
    assert location.is_dir()


@pytest.mark.parametrize(
    ("location", "message"),
    [
        ("dead", "dead is a dangling link"),
        ("dead/a/b", "dead is a dangling link"),
        ("loop", "loop is a dangling link"),
        ("f/g", "f is not a directory"),
        ("f/a/b", "f is not a directory"),
    ],
)
async def test_check_rejects_uncreatable_path(
    bench: Workbench, location: str, message: str
) -> None:
    (bench.folder / "dead").symlink_to("no/where")
    (bench.folder / "loop").symlink_to("loop")
    (bench.folder / "f").touch()
    path = str(bench.folder / location)
    for module, args in (("file", {"dest": path, "content": "x"}), ("directory", {"path": path})):
        with pytest.raises(ModuleError, match=message):
            await bench.check(module, **args)
        with pytest.raises(PreflightError):
            await bench.apply(module, **args)


async def test_writes_through_a_symlink(bench: Workbench) -> None:
    link = bench.folder / "link"
    link.symlink_to("new")
    await bench.converge("file", dest=str(link), content="x")
    assert (bench.folder / "new").read_text(encoding="utf-8") == "x"
    assert link.is_symlink()


async def test_removing_a_link_keeps_its_destination(bench: Workbench) -> None:
    (bench.folder / "kept").mkdir()
    for name, to in (("good", "kept"), ("dangling", "nowhere")):
        link = bench.folder / name
        link.symlink_to(to)
        await bench.converge("file", dest=str(link), ensure="absent")
        assert not link.is_symlink()
    assert (bench.folder / "kept").is_dir()


@pytest.mark.parametrize("content", [5, True, "", "ünï\r\n", "no newline"])
async def test_content_is_written_verbatim(bench: Workbench, content: str | int) -> None:
    dest = bench.folder / "f"
    await bench.converge("file", dest=str(dest), content=content)
    text = "true" if content is True else str(content)
    assert dest.read_bytes() == text.encode()


async def test_large_source_is_streamed(bench: Workbench) -> None:
    source, dest = bench.folder / "s", bench.folder / "f"
    with source.open("wb") as file:
        for number in range(48):
            file.write(bytes([number]) * (1024 * 1024))
    before = reset_peak_kib()
    first = await bench.converge("file", dest=str(dest), src="s", mode="0600")
    assert peak_kib() - before < 32 * 1024
    with source.open("rb") as file:
        digest = hashlib.file_digest(file, "sha256").hexdigest()
    with dest.open("rb") as file:
        assert hashlib.file_digest(file, "sha256").hexdigest() == digest
    assert first.changes[0].after == f"sha256 {digest}, {48 * 1024 * 1024} bytes"


async def test_rejects_source_that_is_not_a_regular_file(bench: Workbench) -> None:
    os.mkfifo(bench.folder / "fifo")
    (bench.folder / "d").mkdir()
    for name, message in (("fifo", "is not a regular file"), ("d", "Is a directory")):
        with pytest.raises(
            ModuleError, match=f"cannot read src '{name}' on the controller .*: {message}"
        ):
            await bench.check("file", dest="/x", src=name)


async def test_compares_content_without_a_hashing_tool(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch
) -> None:
    tools = bench.folder / "bin"
    tools.mkdir()
    for name in ("sh", "cat", "stat", "wc"):
        (tools / name).symlink_to(shutil.which(name) or "")
    monkeypatch.setenv("PATH", str(tools))
    (bench.folder / "s").write_bytes(b"x" * 300_000)
    await bench.converge("file", dest=str(bench.folder / "f"), src="s")
    await bench.converge("file", dest=str(bench.folder / "f"), content="other")


@pytest.mark.parametrize("path", ["C:\\Exhibit", "C:/Exhibit", "\\\\nas\\films"])
async def test_rejects_windows_paths(bench: Workbench, path: str) -> None:
    for module, param in (("file", "dest"), ("directory", "path")):
        for ensure in ("present", "absent"):
            with pytest.raises(ModuleError, match="is a Windows path"):
                await bench.check(module, **{param: path, "ensure": ensure})
    with pytest.raises(ModuleError, match="is a Windows path"):
        await bench.check("file_line", path=path, line="a")


async def test_validate_guards_the_old_content(bench, tmp_path):
    file = tmp_path / "it's $x" / "start.sh"
    args = {"dest": str(file), "validate": ["sh", "-n", "%s"]}
    await bench.converge("file", **args, content="true")
    with pytest.raises(ModuleError, match=r"not written: start\.sh"):
        await bench.apply("file", **args, content="if")
    assert (file.read_text(), list(file.parent.iterdir())) == ("true", [file])


async def test_create_only_keeps_content_and_corrects_the_mode(bench, tmp_path):
    file = tmp_path / "settings"
    args = {"dest": str(file), "create_only": True}
    assert not (await bench.converge("file", **args, content="first")).reusable
    await bench.converge("file", **args, content="second", mode="0600")
    assert (file.read_text(), file.stat().st_mode & 0o777) == ("first", 0o600)


async def test_absent_ignores_the_content(bench, tmp_path):
    (tmp_path / "f").touch()
    args = {"dest": str(tmp_path / "f"), "src": "missing", "create_only": True}
    await bench.converge("file", **args, ensure="absent")


@pytest.mark.parametrize(("old", "requested", "seen"), [(0, "440", "440"), (0o640, None, "640")])
async def test_validate_sees_the_final_mode(bench, tmp_path, old, requested, seen):
    if old:
        (tmp_path / "f").touch(old)
    args = {"dest": str(tmp_path / "f"), "content": "a", "mode": requested}
    await bench.converge("file", **args, validate=["stat", "-c", "%a", "%s"])
    assert bench.lines == [("out", seen)]


@pytest.mark.parametrize("param", ["src", "remote_src", "content_template"])
async def test_new_file_from_an_executable_source_is_executable(bench, tmp_path, param):
    source, new, old = (tmp_path / name for name in ("source", "new", "old"))
    source.write_text("true")
    source.chmod(0o775)
    old.touch(0o640)
    for file in (new, old):
        await bench.converge("file", dest=str(file), **{param: str(source)})
    assert (mode(new), mode(old), bench.lines) == (0o755, 0o640, [])


@pytest.mark.parametrize("param", ["src", "remote_src", "content_template"])
async def test_private_source_is_not_shown(bench, tmp_path, param):
    source = tmp_path / "pin"
    source.write_text("1234")
    source.chmod(0o600)
    args = {"dest": str(tmp_path / "copy"), param: str(source)}
    await bench.check("file", **args, mode="0644")
    assert bench.lines == []
    (change,) = (await bench.check("file", **args)).redacted
    assert "content hidden" in change.after


async def test_permissions_for_a_missing_file_create_it(bench, tmp_path):
    await bench.converge("file", dest=str(tmp_path / "log"), mode="0600")
    assert (mode(tmp_path / "log"), bench.lines) == (0o600, [])


@pytest.mark.parametrize(
    "args", [{"content": "old"}, {"content": "new"}, {"ensure": "absent"}, {"mode": "0600"}]
)
@pytest.mark.parametrize("dest", ["film", "link"])
async def test_next_run_removes_an_abandoned_transfer(bench, tmp_path, args, dest):
    (tmp_path / "film").write_text("old")
    (tmp_path / "link").symlink_to("film")
    own, other = (tmp_path / staging_name(name) for name in ("film", "other"))
    for folder in (own, other):
        folder.mkdir()
        (folder / "part").touch()
    await bench.converge("file", dest=str(tmp_path / dest), **args)
    assert (own.exists(), other.exists()) == (False, True)


@needs_sudo
async def test_replacing_the_file_of_another_account_warns(bench):
    bench.change_context(become=Become(user="nobody"))
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o777)
        file = Path(folder, "f")
        file.write_text("old")
        file.chmod(0o4755)
        await bench.converge("file", dest=str(file), content="new")
        assert (file.owner(), mode(file), os.listdir(folder)) == ("nobody", 0o755, ["f"])
    assert "belonged to root" in str(bench.lines)


@pytest.mark.parametrize(
    ("module", "params", "warning"),
    [
        ("file", {"dest": "/logs/*.log", "ensure": "absent"}, "* is not expanded"),
        ("file", {"dest": "/logs/{{ 2 * day }}", "ensure": "absent"}, ""),
        ("symlink", {"path": "/logs/*", "ensure": "absent"}, "* is not expanded"),
        ("directory", {"path": "/logs/*", "ensure": "absent"}, "* is not expanded"),
        ("directory", {"mode": "0640"}, 'write "0750"'),
        ("directory", {"mode": "2751"}, ""),
    ],
)
def test_lint(module, params, warning):
    found = "".join(map(str, BUILTINS[module].lint(SimpleNamespace(params=params))))
    assert warning in found
    assert bool(found) == bool(warning)


async def test_a_large_file_that_arrives_damaged_is_not_installed(bench, monkeypatch):
    film, dest = os.urandom(LARGE_BYTES), bench.folder / "dest"
    (bench.folder / "film").write_bytes(film)
    put_parts = bench.target.put_parts

    async def put_and_damage(folder, parts, **options):
        await put_parts(folder, parts, **options)
        with Path(folder, parts[0].name).open("r+b") as staged:
            staged.write(bytes(100))

    monkeypatch.setattr(bench.target, "put_parts", put_and_damage)
    with pytest.raises(ModuleError, match="arrived damaged"):
        await bench.converge("file", src="film", dest=str(dest))
    assert not dest.exists()
