import os
import shutil

import pytest

from preflight.errors import ModuleError
from preflight.transfers.folders import Commit
from preflight.transfers.links import PUT_LINKS
from preflight.transfers.posix import PosixFolders
from preflight.transfers.tree import STAGING_NAME, Tree
from tests.support.stub_programs import first_on_path, write_program


async def create_links(root, links, ctx):
    (root / STAGING_NAME).mkdir()
    await PosixFolders(ctx).commit(Tree(root=str(root)), Commit(links=links))


async def test_creates_redirects_and_removes_a_link(bench, tmp_path):
    path, release = tmp_path / "new" / "-it's $x", tmp_path / "v1"
    release.mkdir()
    for to in ("../v1", "-missing", str(release)):
        await bench.converge("symlink", path=str(path), to=to, owner=os.getuid())
        assert os.readlink(path) == to
    await bench.converge("symlink", path=str(path), ensure="absent")
    assert os.listdir(path.parent) == os.listdir(release) == []


async def test_replaces_only_a_file_and_only_with_force(bench, tmp_path):
    file = tmp_path / "file"
    file.write_text("data")
    (tmp_path / "alias").symlink_to("file")
    for args, message in [
        ({}, "set force"),
        ({"ensure": "absent", "force": True}, "not a link"),
        ({"to": "alias", "force": True}, "same file"),
        ({"to": "file", "force": True}, "itself"),
        ({"path": str(tmp_path), "force": True}, "is a directory"),
    ]:
        with pytest.raises(ModuleError, match=message):
            await bench.apply("symlink", **{"path": str(file), "to": "other", **args})
    assert file.read_text() == "data"
    await bench.converge("symlink", path=str(file), to="other", force=True)
    assert os.readlink(file) == "other"


async def test_destination_may_come_later(bench, tmp_path):
    await bench.converge("symlink", path=str(tmp_path / "a"), to="missing")
    assert (os.readlink(tmp_path / "a"), bench.lines) == ("missing", [])


async def test_link_is_switched_if_mv_refuses_dangling_links(bench, tmp_path):
    """The mv of uutils 0.0.30 does."""
    write_program(tmp_path / "bin/mv", '[ -e "$2" ] && exec /bin/mv "$@"')
    script = f"{PUT_LINKS}PATH={tmp_path}/bin:$PATH; put_links {tmp_path} bin current"
    (tmp_path / "current").symlink_to(".")
    assert (await bench.ctx.exec(script)).exit_code == 0
    assert os.readlink(tmp_path / "current") == "bin"


async def test_owner_is_read_only_if_the_task_sets_it(bench, tmp_path, monkeypatch):
    log, link = tmp_path / "calls", {"path": str(tmp_path / "link"), "to": "new"}
    write_program(tmp_path / "bin/ls", f'echo >>"{log}"; exec {shutil.which("ls")} "$@"')
    first_on_path(tmp_path / "bin", monkeypatch)
    (tmp_path / "link").symlink_to("old")
    await bench.converge("symlink", **link)
    assert not log.exists()
    for own in ({"owner": os.getuid()}, {"group": os.getgid()}):
        assert not (await bench.check("symlink", **link, **own)).needs_change
    assert log.exists()


async def test_many_links_of_a_folder_are_replaced_with_few_processes(bench, tmp_path, monkeypatch):
    log, root = tmp_path / "calls", tmp_path.resolve() / "root"
    write_program(tmp_path / "bin/mv", f'echo >>"{log}"; exec {shutil.which("mv")} "$@"')
    first_on_path(tmp_path / "bin", monkeypatch)
    (root / "folder").mkdir(parents=True)
    links = {f"-it's {number}": f"-to *{number}" for number in range(120)}
    for name in list(links)[::2]:  # the others are new
        (root / name).symlink_to("folder")
    await create_links(root, links, bench.ctx)
    assert {path.name: os.readlink(path) for path in root.iterdir() if path.is_symlink()} == links
    assert sorted(os.listdir(root)) == sorted([*links, "folder"])
    assert os.listdir(root / "folder") == []
    assert log.read_text() == "\n\n"


async def test_link_that_cannot_be_replaced_fails_and_leaves_nothing_behind(bench, tmp_path):
    root = tmp_path.resolve() / "root"
    (root / "folder/inner").mkdir(parents=True)
    (root / "link").symlink_to("old")
    with pytest.raises(ModuleError, match="cannot update"):
        await create_links(root, {"folder": "new", "link": "new"}, bench.ctx)
    assert sorted(os.listdir(root)) == [STAGING_NAME, "folder", "link"]
    assert os.listdir(root / "folder") == ["inner"]
