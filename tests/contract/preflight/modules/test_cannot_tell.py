"""An inspection that cannot tell fails. It reports neither "missing" nor "nothing to do"."""

import os
import shutil
import tempfile
from contextlib import chdir
from pathlib import Path

import pytest

from preflight.errors import NotStartedError, PreflightError
from preflight.interfaces.target import Become

needs_sudo = pytest.mark.skipif(os.getuid() or not shutil.which("sudo"), reason="needs root, sudo")
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFVXmFWSfaLCn8tmPoKWtGxTrhbAwpUsq5lEnGBsL5MZ"
# Each module, its param with the path, and its other params.
INSPECTIONS = [
    ("shell", "creates", {"cmd": "true"}),
    ("powershell", "creates", {"script": "1"}),
    ("stat", "path", {}),
    ("archive", "creates", {"remote_src": "/none.zip", "dest": "/tmp"}),
    ("archive", "remote_src", {"dest": "/tmp"}),
    ("download", "dest", {"url": "http://127.0.0.1:1/"}),
    ("file", "dest", {"content": "x"}),
    ("file", "dest", {"ensure": "absent"}),
    ("file_line", "path", {"line": "x", "ensure": "absent"}),
    ("directory", "path", {}),
    ("directory", "path", {"ensure": "absent"}),
    ("symlink", "path", {"ensure": "absent"}),
    ("authorized_key", "path", {"user": "nobody", "key": KEY, "ensure": "absent"}),
]


@pytest.fixture
def folder(bench):
    """Run as nobody, in a folder with ``closed/`` and a link to a folder inside that."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        folder.chmod(0o755)
        (folder / "closed").mkdir(0o700)
        (folder / "link").symlink_to("closed/inner")
        bench.change_context(become=Become(user="nobody"))
        yield folder


@needs_sudo
async def test_link_into_a_closed_folder(bench, folder):
    link = str(folder / "link")
    assert not (await bench.check("shell", cmd="true", creates=link)).needs_change
    assert (await bench.check("directory", path=link, ensure="absent")).needs_change
    for module, args in [
        ("stat", {}),
        ("directory", {}),
        ("file_line", {"line": "x", "ensure": "absent"}),
    ]:
        with pytest.raises(PreflightError, match=r"Permission denied|set become"):
            await bench.check(module, path=link, **args)


@needs_sudo
async def test_closed_working_dir_and_wait(bench, folder):
    with pytest.raises(PreflightError, match="Permission denied"):
        await bench.check("shell", cmd="true", creates="a", working_dir=str(folder / "closed"))
    with pytest.raises(PreflightError, match="Permission denied"):
        await bench.apply("wait", condition="file_exists", target=f"{folder}/link/a", timeout="1ms")


@pytest.mark.parametrize("module", ["shell", "powershell"])
async def test_absolute_creates_needs_no_working_dir(bench, module):
    result = await bench.check(module, script="x", creates="/", working_dir="/no/such")
    assert not result.needs_change


@pytest.mark.parametrize(
    "args", [{"cmd": "no-such-program"}, {"script": "true", "working_dir": "/no/such"}]
)
async def test_command_that_never_started_says_so(bench, args):
    with pytest.raises(NotStartedError):
        await bench.apply("shell", **args)


async def test_command_that_ran_does_not_claim_otherwise(bench):
    with pytest.raises(PreflightError) as caught:
        await bench.apply("shell", script="no-such-program")
    assert not isinstance(caught.value, NotStartedError)


async def test_entry_that_is_listed_but_cannot_be_inspected(bench):
    """So is the mount point of a share that has gone away. Here, the path is too long."""
    parent = bench.folder
    while len(str(parent)) < os.pathconf(bench.folder, "PC_PATH_MAX") - 200:
        parent /= "d" * 100
    parent.mkdir(parents=True)
    share = "s" * 250
    with chdir(parent):
        os.mkdir(share)
    for module, param, args in INSPECTIONS:
        with pytest.raises(PreflightError, match=r"cannot (inspect|tell)"):
            await bench.check(module, **args, **{param: str(parent / share / "a")})
