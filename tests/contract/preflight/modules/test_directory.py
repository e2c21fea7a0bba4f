from __future__ import annotations

from pathlib import Path

import pytest

from preflight.errors import ModuleError
from tests.support.modules import Workbench


async def test_creates_directory_with_parents_and_permissions(bench: Workbench) -> None:
    path = bench.folder / "a" / "b c'd"
    await bench.converge("directory", path=str(path), mode="0700")
    assert path.stat().st_mode & 0o7777 == 0o700
    bench.target.exec_count = 0
    changed = await bench.check("directory", path=str(path), mode=750)
    assert bench.target.exec_count == 1
    assert [(change.before, change.after) for change in changed.changes] == [("0700", "0750")]


async def test_mode_clears_inherited_setgid_bit(
    bench: Workbench,
) -> None:
    parent = bench.folder / "shared"
    parent.mkdir()
    parent.chmod(0o2775)
    await bench.converge("directory", path=str(parent / "a"), mode="0755")
    changed = await bench.converge("directory", path=str(parent), mode="0775")
    assert [(change.before, change.after) for change in changed.changes] == [("2775", "0775")]


async def test_message_distinguishes_created_from_changed(bench: Workbench) -> None:
    path = str(bench.folder / "a")
    assert (await bench.apply("directory", path=path)).message == f"created {path}"
    assert (await bench.apply("directory", path=path, mode="0700")).message == f"changed {path}"


async def test_removes_directory_recursively(bench: Workbench) -> None:
    path = bench.folder / "a"
    (path / "b").mkdir(parents=True)
    (path / "b" / "f").touch()
    await bench.converge("directory", path=f"{path}/", ensure="absent")
    assert not path.exists()


async def test_removing_a_link_keeps_its_destination(bench: Workbench) -> None:
    kept = bench.folder / "kept"
    kept.mkdir()
    (kept / "f").touch()
    link = bench.folder / "link"
    link.symlink_to("kept")
    await bench.converge("directory", path=f"{link}/", ensure="absent")
    assert (kept / "f").exists()
    assert not link.is_symlink()


async def test_file_at_the_path_is_an_error_and_is_kept(bench: Workbench) -> None:
    path = bench.folder / "f"
    path.touch()
    for ensure in ("present", "absent"):
        with pytest.raises(ModuleError, match="not a directory"):
            await bench.check("directory", path=str(path), ensure=ensure)
    assert path.is_file()


@pytest.mark.parametrize(
    "path",
    ["/", "//", "/./", "/usr", "/etc/", "/tmp/../etc", "/usr/bin", "/home/x", "rel", ".", "~/x"],
)
async def test_protected_paths_are_never_removed(bench: Workbench, path: str) -> None:
    bench.target.forbidden = True  # a broken guard must not reach a shell
    for phase in (bench.check, bench.apply):
        with pytest.raises(ModuleError, match=r"never removed|not absolute|are not expanded"):
            await phase("directory", path=path, ensure="absent")
    assert bench.target.exec_count == 0


async def test_protection_follows_links_in_parents(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Protect a temporary home, so that a broken guard cannot remove anything else.
    home = bench.folder / "home"
    (home / "deep").mkdir(parents=True)
    (bench.folder / "way").symlink_to(bench.folder)
    monkeypatch.setenv("HOME", str(home / "deep"))
    for phase in (bench.check, bench.apply):
        with pytest.raises(ModuleError, match="never removed"):
            await phase("directory", path=str(bench.folder / "way" / "home"), ensure="absent")
    assert (home / "deep").is_dir()


async def test_a_parent_that_is_a_file_is_an_error(bench: Workbench) -> None:
    (bench.folder / "f").touch()
    with pytest.raises(ModuleError, match=r"f is not a directory, so .* cannot be created"):
        await bench.apply("directory", path=str(bench.folder / "f" / "d"))


async def test_missing_directory_needs_no_removal(bench: Workbench, tmp_path: Path) -> None:
    result = await bench.check("directory", path=str(tmp_path / "no" / "no"), ensure="absent")
    assert not result.needs_change
    await bench.apply("directory", path=str(tmp_path / "no" / "no"), ensure="absent")


async def test_change_is_verified_in_the_same_round_trip(bench: Workbench) -> None:
    params = {"path": str(bench.folder / "a"), "mode": "0700"}
    bench.change_context(checked_state=(await bench.check("directory", **params)).state)
    await bench.apply("directory", **params)
    assert bench.target.exec_count == 2


@pytest.mark.parametrize("slash", ["", "/"])
@pytest.mark.parametrize("to", ["kept", "missing"])
async def test_diff_of_a_removed_link_has_only_the_link(bench: Workbench, to: str, slash: str):
    (bench.folder / "kept").mkdir()
    link = bench.folder / "link"
    link.symlink_to(to)
    check = await bench.converge("directory", path=f"{link}{slash}", ensure="absent")
    assert [(change.path, change.before) for change in check.changes] == [(str(link), "a link")]
    assert check.removes == [str(link)]
    assert not link.is_symlink()
