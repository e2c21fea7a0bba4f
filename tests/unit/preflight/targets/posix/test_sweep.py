"""Removal of abandoned temporary files."""

import os
import subprocess

import pytest

from preflight.targets.posix.files import SWEEP, temporary_name
from tests.support.platforms import needs_linux
from tests.support.proc_tree import SHELLS

DEAD_PID = 2**22 + 1  # above Linux's pid_max


@pytest.mark.parametrize("shell", SHELLS)
def test_only_abandoned_files_are_removed(tmp_path, shell):
    def create(name, *, idle=False):
        (tmp_path / name).touch()
        if idle:
            os.utime(tmp_path / name, (0, 0))
        return name

    kept = {
        create(temporary_name("m-b-n", os.getpid()), idle=True),
        create(temporary_name("m-b-n", 1)),  # possibly another account's process
        create(temporary_name("m-b-container", DEAD_PID)),
        create(temporary_name("nfs-x-y", DEAD_PID)),
        create(".preflight-settings", idle=True),
    }
    create(temporary_name("m-b-n", DEAD_PID))
    create(temporary_name("m-lastboot-n", os.getpid()))
    create(temporary_name("nfs-x-y", os.getpid()), idle=True)
    (tmp_path / temporary_name("m-b-n", DEAD_PID) / "nested").mkdir(parents=True)
    (tmp_path / temporary_name("m-b-n", DEAD_PID)).symlink_to(tmp_path)
    env = {**os.environ, "P": str(tmp_path), "T": temporary_name("m-b-n", 7)}
    result = subprocess.run([*shell, "-c", SWEEP], env=env, capture_output=True, check=False)
    assert (result.stdout, result.stderr) == (b"", b"")
    assert set(os.listdir(tmp_path)) == kept


@needs_linux("only /proc shows a zombie")
def test_file_of_an_unreaped_process_is_removed(tmp_path):
    with subprocess.Popen(["true"]) as zombie:
        os.waitid(os.P_PID, zombie.pid, os.WEXITED | os.WNOWAIT)
        (tmp_path / temporary_name("m-b-n", zombie.pid)).touch()
        env = {**os.environ, "P": str(tmp_path), "T": temporary_name("m-b-n", 7)}
        subprocess.run(["sh", "-c", SWEEP], env=env, check=False)
    assert os.listdir(tmp_path) == []
