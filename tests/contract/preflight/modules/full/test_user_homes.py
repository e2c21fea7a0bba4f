"""The expensive tests of ``../test_user_homes.py``."""

import os
import shutil
import subprocess

import pytest

from preflight.errors import ModuleError
from tests.contract.preflight.modules.test_user_homes import folder as folder
from tests.contract.preflight.modules.test_user_homes import home_of
from tests.contract.preflight.modules.test_user_homes import name as name
from tests.contract.preflight.modules.test_user_homes import names as names
from tests.contract.preflight.modules.test_user_homes import pytestmark as pytestmark
from tests.support.accounts import make_account


def set_home(name, home):
    subprocess.run(["usermod", "-d", home, name], check=True)


@pytest.mark.parametrize("kind", ["foreign", "shared", "shared through a link", "nested"])
async def test_home_that_is_not_the_accounts_own_stays(bench, names, name, folder, kind):
    old, other = home_of(name), names.new()
    make_account(other)
    (old / "inner").mkdir()
    (folder / "link").symlink_to(old)
    if kind == "foreign":
        shutil.chown(old, "root")
    else:
        set_home(other, {"shared": old, "nested": old / "inner"}.get(kind, folder / "link"))

    with pytest.raises(ModuleError, match="is not removed: omit remove_home"):
        await bench.apply("user", name=name, ensure="absent", remove_home=True)
    check = await bench.check("user", name=name, home=f"{folder}/new")
    assert f"{old} stays where it is" in check.implied[0].after
    result = await bench.apply("user", name=name, home=f"{folder}/new")
    assert f"{old} stays where it is" in result.message
    assert (old / "letter").exists()
    assert (home_of(name), home_of(name).owner()) == (folder / "new", name)


async def test_new_home_inside_the_old_one(bench, name):
    old = home_of(name)
    await bench.converge("user", name=name, home=f"{old}/a/new")
    assert (old / "letter").exists()
    assert home_of(name).owner() == name


async def test_move_creates_parents_that_the_account_can_enter(bench, name, folder):
    await bench.converge("user", name=name, home=f"{folder}/a b/c/new/", uid=47125)
    assert (folder / "a b/c/new/letter").exists()
    assert (folder / "a b/c/new").stat().st_uid == 47125
    assert (folder / "a b").stat().st_mode & 0o777 == 0o755


async def test_only_the_link_of_a_linked_home_moves(bench, name, folder):
    old = home_of(name)
    old.rename(folder / "real")
    old.symlink_to(f"{folder.name}/real")
    with pytest.raises(ModuleError, match="is a link"):
        await bench.apply("user", name=name, ensure="absent", remove_home=True)
    await bench.converge("user", name=name, home=f"{folder}/a/new")
    assert (folder / "a/new/letter").resolve(strict=True) == folder / "real/letter"
    assert not os.path.lexists(old)


async def test_system_account_gets_the_home_that_a_later_task_names(bench, names, folder):
    name = names.new()
    await bench.apply("user", name=name, system=True)
    for _ in range(2):  # first as a new home, and then as one that has gone missing
        await bench.converge("user", name=name, system=True, home=f"{folder}/lib/app")
        assert home_of(name).owner() == name
        shutil.rmtree(folder / "lib")


@pytest.mark.parametrize(
    ("params", "is_named", "warns"),
    [
        ({}, True, True),
        ({"shell": "/usr/sbin/nologin"}, True, False),  # the chroot of an SFTP account
        ({"system": True}, False, False),
    ],
)
async def test_existing_folder_keeps_its_owner(bench, names, folder, params, is_named, warns):
    result = await bench.apply("user", name=names.new(), home=str(folder), **params)
    note = f"cannot write to its home {folder}"
    assert (folder.owner(), os.listdir(folder)) == ("root", [])
    assert (note in result.message) == is_named
    assert any(note in line for _, line in bench.lines) == warns
    assert bench.ctx.run.warning_gate.remaining_error(bench.target.name) is None
