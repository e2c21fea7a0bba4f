"""The expensive tests of ``../test_user.py``."""

from __future__ import annotations

import grp
import pwd
import subprocess
from pathlib import Path

import pytest

from tests.contract.preflight.modules.test_user import names as names
from tests.contract.preflight.modules.test_user import primary_group_of
from tests.contract.preflight.modules.test_user import pytestmark as pytestmark
from tests.support.accounts import (
    TemporaryNames,
    exists,
    groups_of,
    make_account,
    make_group,
    shadow_of,
)
from tests.support.modules import Workbench


async def test_creates_an_account(bench: Workbench, names: TemporaryNames) -> None:
    name, group = names.new(), names.new()
    make_group(group)
    home = str(bench.folder / "home of it")
    first = await bench.converge(
        "user", name=name, home=home, shell="/bin/sh", uid=47123, groups=[group]
    )
    assert [change.path for change in first.changes] == [
        name,
        f"{name} (uid)",
        f"{name} (home)",
        f"{name} (shell)",
        f"{name} (groups)",
    ]
    entry = pwd.getpwnam(name)
    assert (entry.pw_uid, entry.pw_dir, entry.pw_shell) == (47123, home, "/bin/sh")
    assert groups_of(name) == {group}
    assert Path(home).is_dir()


async def test_changes_only_what_differs(bench: Workbench, names: TemporaryNames) -> None:
    name, old, new = names.new(), names.new(), names.new()
    make_account(name)
    make_group(old)
    make_group(new)
    await bench.apply("user", name=name, groups=[old])
    first = await bench.converge("user", name=name, groups=[new], shell="/bin/false")
    assert groups_of(name) == {old, new}
    (shell, groups) = first.changes
    assert (shell.before, shell.after) == ("/bin/sh", "/bin/false")
    assert groups.path == f"{name} (groups)"
    first = await bench.converge("user", name=name, groups=[new], only_groups=True)
    assert [(change.before, change.after) for change in first.changes] == [
        (f"{name},{old},{new}", f"{name},{new}")
    ]
    await bench.converge("user", name=name, only_groups=True)
    assert groups_of(name) == set()


async def test_moves_the_home_with_its_contents(bench: Workbench, names: TemporaryNames) -> None:
    name = names.new()
    make_account(name)
    old = Path(pwd.getpwnam(name).pw_dir)
    (old / "letter").write_text("x", encoding="ascii")
    new = bench.folder / "new"
    await bench.converge("user", name=name, home=str(new))
    assert (new / "letter").exists()
    assert not old.exists()


async def test_adopts_an_existing_home(bench: Workbench, names: TemporaryNames) -> None:
    name = names.new()
    make_account(name)
    old = Path(pwd.getpwnam(name).pw_dir)
    new = bench.folder / "new"
    new.mkdir()
    (new / "kept").touch()
    await bench.converge("user", name=name, home=str(new))
    assert (new / "kept").exists()
    assert old.is_dir()


@pytest.mark.parametrize("method", ["-1", "-5", "-6"])
async def test_stores_a_hash_verbatim(bench: Workbench, names: TemporaryNames, method: str) -> None:
    name = names.new()
    openssl = subprocess.run(
        ["openssl", "passwd", method, "-stdin"], input=b"s3cret\n", capture_output=True, check=True
    )
    hashed = openssl.stdout.decode().strip()
    await bench.converge("user", name=name, password_hash=hashed)
    assert hashed.rpartition("$")[2] not in "".join(bench.target.scripts)
    assert shadow_of(name) == hashed
    assert not (await bench.check("user", name=name, password="s3cret")).needs_change
    assert (await bench.check("user", name=name, password="s3cre")).needs_change
    assert (await bench.check("user", name=name, password_hash=hashed + "x")).needs_change
    assert not (await bench.check("user", name=name, password_hash=hashed + "\r\n")).needs_change


async def test_groups_may_include_the_primary_group(
    bench: Workbench, names: TemporaryNames
) -> None:
    name, group = names.new(), names.new()
    make_group(group)
    await bench.converge("user", name=name, groups=[name, group], only_groups=True)
    assert groups_of(name) == {group}
    assert grp.getgrgid(pwd.getpwnam(name).pw_gid).gr_name == name


async def test_sets_the_primary_group(bench, names):
    name, first, second = names.new(), names.new(), names.new()
    make_group(first)
    make_group(second)
    created = await bench.converge("user", name=name, group=first, groups=[first])
    assert [change.path for change in created.changes] == [name, f"{name} (group)"]
    assert primary_group_of(name) == first

    by_id = grp.getgrnam(second).gr_gid
    (change,) = (await bench.converge("user", name=name, group=by_id, only_groups=True)).changes
    assert (change.path, change.before, change.after) == (f"{name} (group)", first, second)
    assert (primary_group_of(name), groups_of(name)) == (second, set())
    assert Path(pwd.getpwnam(name).pw_dir).group() == second

    await bench.converge("user", name=name, group=first, groups=[second])
    assert (primary_group_of(name), groups_of(name)) == (first, {second})
    assert not (await bench.check("user", name=name)).needs_change


async def test_reuses_a_leftover_group(bench: Workbench, names: TemporaryNames) -> None:
    name = names.new()
    make_group(name)
    await bench.converge("user", name=name)
    assert exists(name)


async def test_removes_the_home_only_on_request(bench: Workbench, names: TemporaryNames) -> None:
    kept, removed = names.new(), names.new()
    make_account(kept)
    make_account(removed)
    homes = [Path(pwd.getpwnam(name).pw_dir) for name in (kept, removed)]
    try:
        first = await bench.converge("user", name=kept, ensure="absent")
        assert [change.path for change in first.changes] == [kept]
        first = await bench.converge("user", name=removed, ensure="absent", remove_home=True)
        assert first.changes[1].before == str(homes[1])
        assert [exists(kept), exists(removed)] == [False, False]
        assert [home.exists() for home in homes] == [True, False]
    finally:
        subprocess.run(["rm", "-r", "--", str(homes[0])], check=True)
