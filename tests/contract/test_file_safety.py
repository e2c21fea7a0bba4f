"""File writes stay correct when the source changes, a process is killed or the power fails."""

import asyncio
import io
import os
import pickle
import shutil
import signal
import subprocess
import sys
import threading
from contextlib import suppress

import pytest

from preflight.errors import TargetError
from preflight.interfaces.target import Become
from preflight.project.inventory.hosts import Host
from preflight.targets.local.target import LocalTarget
from preflight.targets.posix.facts import PROBE, parse_probe
from preflight.targets.posix.files import temporary_name
from tests.support.ssh_fixtures import host_of, ssh_target
from tests.support.sshd import sshd, sudo_skip_reason
from tests.support.streams import MIB, wait_for_temporary, write_zeros
from tests.support.tools import needs_program
from tests.support.waiting import TIMEOUT_S, default_timeout, eventually

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

NOBODY = Become(user="nobody")
each_account = pytest.mark.parametrize("become", [None, NOBODY], ids=["own", "become"])


@pytest.fixture(params=["local", "ssh"])
def server(request, servers):
    return servers.isolated("ClientAliveInterval 80") if request.param == "ssh" else None


def target_for(server):
    return ssh_target(server, "root") if server else LocalTarget("here")


@each_account
async def test_changing_source_fails_and_keeps_the_destination(server, become, folder, tmp_path):
    class Edited(io.FileIO):
        """A file that is edited just before its end is read."""

        def read(self, size):
            if self.tell() + size >= length:
                self.edit()
            return super().read(size)

    source, destination = tmp_path / "source", folder / "f"
    destination.write_bytes(b"old")
    async with default_timeout(), target_for(server) as target:
        for length in (100, MIB + 100):
            for growth in (-1, 0, 1):
                write_zeros(source, length)
                os.utime(source, (0, 0))
                with Edited(source) as file:
                    file.edit = lambda size=length + growth: source.write_bytes(b"x" * size)
                    with pytest.raises(TargetError, match="changed while it was sent"):
                        await target.put_file(str(destination), file, become=become)
                assert destination.read_bytes() == b"old"
                assert os.listdir(folder) == ["f"]


# Starts an upload, and blocks once part of it has reached the temporary file.
STALLED_UPLOAD = """
import asyncio, io, pickle, sys, time
from preflight.targets import make_target

class Source(io.BytesIO):
    def read(self, size):
        if self.tell() >= 2 << 20 and any(folder.iterdir()):
            print("stalled", flush=True)
            time.sleep(300)
        return super().read(size)

async def main():
    async with make_target(host) as target:
        await target.put_file(str(folder / "f"), Source(bytes(4 << 20)))

host, folder = pickle.load(sys.stdin.buffer)
asyncio.run(main())
"""


@pytest.mark.full_for("ssh")
async def test_next_write_removes_the_temporary_of_a_killed_run(server, folder):
    host = host_of(server, "root") if server else Host(name="local", transport="local")
    command = [sys.executable, "-c", STALLED_UPLOAD]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as engine:
        try:
            pickle.dump((host, folder), engine.stdin)
            engine.stdin.close()
            assert engine.stdout.readline() == b"stalled\n"
            for process in server.processes() if server else ():  # no EXIT trap may run
                with suppress(ProcessLookupError):
                    os.kill(process.pid, signal.SIGKILL)
        finally:
            engine.kill()
    await eventually(lambda: not (server and server.processes()))
    assert len(list(folder.glob(".preflight-*"))) == 1
    async with default_timeout(), target_for(server) as target:
        await target.put_file(str(folder / "f"), b"new")
    assert os.listdir(folder) == ["f"]


async def leave_from_last_boot(target, folder):
    """Create the temporary file and folder that a power cut would have left."""
    machine = parse_probe((await target.exec(PROBE)).text).pid_scope.partition("-")[0]
    (folder / temporary_name(f"{machine}-0-0", 1)).touch()
    (folder / temporary_name(f"{machine}-0-0", 1)).mkdir()


@each_account
async def test_next_write_removes_temporaries_of_an_earlier_boot(server, become, folder):
    async with default_timeout(), target_for(server) as target:
        for size in (1, 200_000):
            await leave_from_last_boot(target, folder)
            await target.put_file(str(folder / "f"), bytes(size), become=become)
            assert os.listdir(folder) == ["f"]


async def test_folder_uploads_and_long_scripts_remove_temporaries(servers, folder, tmp_path):
    async with default_timeout(), target_for(servers.isolated(f"SetEnv TMPDIR={folder}")) as target:
        await leave_from_last_boot(target, folder)
        await target.exec("#" * 100_000)
        assert os.listdir(folder) == []
        await leave_from_last_boot(target, folder)
        await target.put_folder(str(folder / "new"), str(tmp_path), [])
        assert os.listdir(folder) == ["new"]


async def test_temporary_of_a_running_copy_is_kept(server, servers, folder):
    resume = threading.Event()

    class Paused(io.BytesIO):
        def read(self, size):
            assert not os.listdir(folder) or resume.wait(TIMEOUT_S)
            return super().read(size)

    async with default_timeout(), target_for(server) as target:
        copy = asyncio.create_task(target.put_file(str(folder / "slow"), Paused(bytes(MIB))))
        await wait_for_temporary(folder, 0)
        for other_server in (None, server or servers.isolated()):
            async with target_for(other_server) as other:
                await other.put_file(str(folder / "quick"), b"x")
        resume.set()
        await copy
    assert sorted(os.listdir(folder)) == ["quick", "slow"]


@pytest.fixture
def read_after_power_cut(folder, tmp_path):
    """Mount ext4 on ``folder``, and yield a function that reads what has reached its disk."""
    image, snapshot = tmp_path / "disk", tmp_path / "snapshot"
    write_zeros(image, 8 * MIB)
    subprocess.run(["mkfs.ext4", "-q", image], check=True)
    mount = ["mount", "-o", "loop,noauto_da_alloc,commit=600", image, folder]
    if subprocess.run(mount, capture_output=True, check=False).returncode:
        pytest.skip("needs a loop device")
    folder.chmod(0o777)

    def read(name):
        shutil.copy(image, snapshot)
        subprocess.run(["e2fsck", "-y", snapshot], capture_output=True, check=False)
        command = ["debugfs", "-R", f"cat {name}", snapshot]
        return subprocess.run(command, capture_output=True, check=True).stdout

    yield read
    subprocess.run(["umount", "--lazy", folder], check=True)


@needs_program("mkfs.ext4", "e2fsck", "debugfs")
async def test_written_files_survive_a_power_cut(read_after_power_cut, folder, tmp_path):
    with sshd() as server:
        async with default_timeout(), target_for(None) as local, target_for(server) as remote:
            for target in (local, remote):
                for become in (NOBODY, None):
                    for size in (10, 200_000):
                        data = os.urandom(size)
                        await target.put_file(str(folder / "new/f"), data, become=become)
                        assert read_after_power_cut("new/f") == data
            (tmp_path / "slide").write_bytes(b"content")
            await remote.put_folder(str(folder / "slides"), str(tmp_path), ["slide"])
            assert read_after_power_cut("slides/slide") == b"content"
