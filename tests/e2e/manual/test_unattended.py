"""The timer's units and the emergency command. ``debian13/test_shared_folder.py`` has screens."""

import os
import re
import shlex
import subprocess
import time
from contextlib import contextmanager

import pytest

from tests.support.shared_folder import SERVICE, write_units
from tests.support.tools import needs_program

pytestmark = needs_program("systemd-analyze", "git")
needs_root = pytest.mark.skipif(os.getuid() != 0, reason="needs root")


def lines_of(units, key):
    return re.findall(f"(?m)^{key}=(.*)", (units / SERVICE).read_text())


def test_only_a_pause_or_a_fresh_file_skips_a_turn(tmp_path):
    conditions = lines_of(write_units(tmp_path), "ExecCondition")

    def is_skipped():
        return any(subprocess.call(shlex.split(line)) for line in conditions)

    assert not is_skipped()  # the apply must report an unmounted share
    (tmp_path / "share/slides").mkdir(parents=True)
    for name in ("PAUSE", "Pause.txt", "slides/film.mp4"):
        assert not is_skipped()
        (tmp_path / "share" / name).touch()
        assert is_skipped()
        (tmp_path / "share" / name).unlink()


@contextmanager
def mounted(source, folder, options):
    folder.mkdir(exist_ok=True)
    subprocess.run(["mount", "-o", options, source, folder], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", folder], check=True)


@needs_root
@needs_program("mkfs.ext4", "debugfs")
@pytest.mark.parametrize(("seconds_ahead", "skips"), [(60, True), (365 * 86400, False)])
def test_file_from_the_future_skips_no_turn_but_a_fast_clock_does(tmp_path, seconds_ahead, skips):
    """Samba gives a file's own date as its time of change. Here, only a disk image can."""
    seed, disk = tmp_path / "seed", tmp_path / "disk"
    (seed / "slides").mkdir(parents=True)
    (seed / "slides/photo.jpg").touch()
    subprocess.run(["mkfs.ext4", "-q", "-d", seed, disk, "4M"], check=True)
    change = f"set_inode_field slides/photo.jpg ctime @{int(time.time()) + seconds_ahead}"
    subprocess.run(["debugfs", "-w", "-R", change, disk], check=True)
    conditions = lines_of(write_units(tmp_path), "ExecCondition")
    with mounted(disk, tmp_path / "share", "loop"):
        assert any(subprocess.call(shlex.split(line)) for line in conditions) == skips
