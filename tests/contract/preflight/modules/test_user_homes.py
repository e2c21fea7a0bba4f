"""Which homes the ``user`` module creates, moves and removes, with the real account tools."""

import os
import pwd
import shutil
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest

from preflight.errors import ModuleError
from tests.support.accounts import accounts_skip_reason, exists, make_account, temporary_names

pytestmark = pytest.mark.xdist_group("accounts")  # the tools lock the same files


@pytest.fixture
def names():
    if accounts_skip_reason():
        pytest.skip(accounts_skip_reason())
    with temporary_names() as names:
        yield names


@pytest.fixture
def name(names):
    """An account with the file ``letter`` in its home."""
    name = names.new()
    make_account(name)
    (home_of(name) / "letter").touch()
    return name


@pytest.fixture
def folder(names):
    """A folder that every account can enter, on the same disk as the homes."""
    folder = Path("/home", names.new())
    folder.mkdir()
    folder.chmod(0o755)
    return folder


def home_of(name):
    return Path(pwd.getpwnam(name).pw_dir)


def set_home(name, home):
    subprocess.run(["usermod", "-d", home, name], check=True)


@contextmanager
def mounted(point, *options):
    point.mkdir(exist_ok=True)
    subprocess.run(["mount", *(options or ("-t", "tmpfs", "tmpfs")), point], check=True)
    try:
        yield point
    finally:
        subprocess.run(["umount", point], check=True)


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


@pytest.mark.parametrize("below", ["", "disk"])
async def test_home_with_a_mount_point_is_neither_moved_nor_removed(bench, name, folder, below):
    old = home_of(name)
    with mounted(old / below) as disk:
        shutil.chown(disk, name)
        (disk / "video").touch()
        for params in ({"home": f"{folder}/new"}, {"ensure": "absent", "remove_home": True}):
            with pytest.raises(ModuleError, match=f"{disk} is a mount point"):
                await bench.apply("user", name=name, **params)
        assert home_of(name) == old
        (folder / "new").mkdir()  # as the error advises
        await bench.converge("user", name=name, home=f"{folder}/new")
        assert (disk / "video").exists()


@pytest.mark.parametrize("cause", ["full disk", "read-only bind mount", "file", "in use"])
async def test_failed_move_leaves_the_account_as_it_was(bench, name, folder, cause):
    before, disk = pwd.getpwnam(name), folder / "disk"
    (home_of(name) / "letter").write_bytes(b"x" * 200_000)
    options = {
        "full disk": ("-t", "tmpfs", "-o", "size=100k", "tmpfs"),
        "read-only bind mount": ("--bind", "-o", "ro", disk),
    }.get(cause, ())
    user = name if cause == "in use" else None
    with mounted(disk, *options), subprocess.Popen(["cat"], stdin=subprocess.PIPE, user=user):
        if cause == "file":
            (disk / "new").touch()
        listing = os.listdir(disk)
        with pytest.raises(ModuleError):
            await bench.apply("user", name=name, home=f"{disk}/new", shell="/bin/false")
        assert os.listdir(disk) == listing
    assert pwd.getpwnam(name) == before
    assert (home_of(name) / "letter").stat().st_size == 200_000


async def test_system_account_gets_the_home_that_a_later_task_names(bench, names, folder):
    name = names.new()
    await bench.apply("user", name=name, system=True)
    for _ in range(2):  # first as a new home, and then as one that has gone missing
        await bench.converge("user", name=name, system=True, home=f"{folder}/lib/app")
        assert home_of(name).owner() == name
        shutil.rmtree(folder / "lib")


async def test_nonexistent_is_never_created(bench, names, name):
    old, new_account = home_of(name), names.new()
    for account in (name, new_account):
        await bench.converge("user", name=account, home="/nonexistent")
    assert exists(new_account)
    assert not os.path.lexists("/nonexistent")
    assert (old / "letter").exists()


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
