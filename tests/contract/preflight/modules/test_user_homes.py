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


@contextmanager
def mounted(point, *options):
    point.mkdir(exist_ok=True)
    subprocess.run(["mount", *(options or ("-t", "tmpfs", "tmpfs")), point], check=True)
    try:
        yield point
    finally:
        subprocess.run(["umount", point], check=True)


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


async def test_nonexistent_is_never_created(bench, names, name):
    old, new_account = home_of(name), names.new()
    for account in (name, new_account):
        await bench.converge("user", name=account, home="/nonexistent")
    assert exists(new_account)
    assert not os.path.lexists("/nonexistent")
    assert (old / "letter").exists()
