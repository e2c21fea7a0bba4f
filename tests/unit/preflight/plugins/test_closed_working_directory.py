"""After ``become``, the working directory may be a home that the account cannot enter."""

import os
import subprocess

import pytest

from preflight.module_support.paths.inspection.script import _KIND
from preflight.plugins.files import _POSIX_CAUSE
from preflight.transfers.posix import _SCAN

SETUP = """
chmod 0 . 2>/dev/null
p=./a/b path=./a/b write=yes links=0
add() { echo "$1"; }; need() { :; }; die() { echo "$1"; exit; }; hidden() { die "$1"; }
"""


@pytest.mark.parametrize(
    ("script", "expected"),
    [(_POSIX_CAUSE, "denied"), (_KIND, ".: Permission denied"), (_SCAN, "Permission denied")],
    ids=["plugin", "file", "sync"],
)
def test_search_for_the_parent_of_a_relative_path_ends(tmp_path, script, expected):
    user = 65534 if os.geteuid() == 0 else None
    command = ["/bin/sh", "-c", SETUP + script]
    try:
        output = subprocess.check_output(command, cwd=tmp_path, user=user, text=True, timeout=30)
    finally:
        tmp_path.chmod(0o700)
    assert expected in output
