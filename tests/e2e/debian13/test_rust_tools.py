"""Run the tests of files and transfers again, on Debian 13 with uutils and sudo-rs.

Those tests look at the target's files directly, so pytest itself runs in the lab's file tree.
"""

import os
import re
import subprocess
import sys

import pytest

from preflight.scripting.posix import FLUSH
from preflight.targets.posix.files import WRITE
from tests.support.labs import require_lab
from tests.support.tools import needs_program

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="the lab needs root")

CONTRACT = "tests/contract/preflight/modules"
MODULES = "backup build compression delta directory file file_line symlink sync"
OVER_SSH = "files folders transfers"
SUITES = {
    "transports": [
        "tests/contract/test_target.py",
        "tests/contract/test_file_rules.py",
        "tests/contract/test_file_safety.py",
    ],
    **{name: [f"{CONTRACT}/test_{name}.py"] for name in MODULES.split()},
    **{f"ssh_{name}": [f"tests/e2e/ssh/test_{name}.py"] for name in OVER_SSH.split()},
    "scripts": ["tests/unit/preflight/targets/posix/ci/test_files.py"],
    "sudo": ["tests/e2e/ssh/full/test_become.py::test_files_are_written_and_read_as_the_user"],
    "log": ["tests/e2e/modules/full/test_linux_actions.py::test_log_outlasts_its_launcher"],
}
# The stat of uutils 0.0.30 garbles names that are not UTF-8. It also gives whole seconds, so the
# digest of a new file cannot be remembered. These tests run with GNU's stat, and uutils otherwise.
NEED_GNU_STAT = [
    f"{CONTRACT}/test_sync.py::test_copies_and_repairs",
    f"{CONTRACT}/test_sync.py::test_digests_are_reused_until_the_file_changes",
    f"{CONTRACT}/full/test_delta.py::test_small_and_unchanged_files_cost_no_further_script",
    f"{CONTRACT}/test_delta.py::test_an_unreadable_old_file_does_not_affect_the_others",
    "tests/e2e/ssh/test_transfers.py::test_small_update_and_listing_are_compressed",
    "tests/e2e/ssh/full/test_transfers.py::test_small_updates_send_little",
]
SUITES["gnu_stat"] = NEED_GNU_STAT
ENTER = """\
mount -t tmpfs -o mode=755 tmpfs "$SCRATCH"
cd "$SCRATCH"
mkdir upper work root
mount -t overlay overlay -o "lowerdir=$LAB/root,upperdir=upper,workdir=work" root
cd root
mount -t proc proc proc
mount -t tmpfs tmpfs tmp
mount --rbind /dev dev
for folder in "$PROJECT" "$PYTHON" "$VENV"; do mount --mkdir --bind "$folder" ".$folder"; done
pivot_root . mnt
cd "$PROJECT"
hash -r
umount --lazy /mnt
ln -sf /usr/lib/cargo/bin/sudo /usr/bin/sudo
[ "$SUITE" != gnu_stat ] || rm /usr/lib/cargo/bin/coreutils/stat
cp -sf /usr/lib/cargo/bin/coreutils/* /usr/bin/
[ /usr/bin/dd -ef /usr/bin/coreutils ]
"$@" || exit # this shell stays, to reap orphans
"""
IN_LAB = ["unshare", "--mount", "--pid", "--net", "--kill-child", "bash", "-ec", ENTER, "lab"]


def test_suites_name_tests_that_exist(pytestconfig):
    """Needs no lab, so a renamed test is noticed before the full run."""
    for test in (test for tests in SUITES.values() for test in tests):
        file, _, name = test.partition("::")
        assert (f"def {name}(" if name else "def test_") in (
            pytestconfig.rootpath / file
        ).read_text()


def lab_environment(suite, tmp_path, pytestconfig):
    if sys.base_prefix == "/usr":
        pytest.skip("the system's Python cannot run in the lab: use tests/labs/python.sh")
    return {
        "PATH": "/usr/sbin:/usr/bin",
        "LANG": "C.UTF-8",
        "HOME": "/root",
        "LAB": require_lab("debian13"),
        "SUITE": suite,
        "SCRATCH": tmp_path,
        "PROJECT": pytestconfig.rootpath,
        "PYTHON": sys.base_prefix,
        "VENV": sys.prefix,
    }


@needs_program("strace")
@pytest.mark.parametrize(
    ("enter", "call"), [(IN_LAB, "fdatasync"), ([], "fsync")], ids=["uutils", "gnu"]
)
def test_write_flushes_only_its_file_and_folder(enter, call, tmp_path, pytestconfig):
    path = "/tmp/file" if enter else tmp_path / "file"
    env = lab_environment("", tmp_path, pytestconfig) | {"P": path, "M": "", "T": "new", "S": "1"}
    script = f'({WRITE}){FLUSH}flush "$P"; flush -f /dev'
    trace = ["strace", "-f", "-e", "trace=sync,syncfs,fsync,fdatasync", *enter, "sh", "-c", script]
    done = subprocess.run(trace, env=env, input="a", capture_output=True, text=True, check=True)
    assert re.findall(r"(\w*sync\w*)\(", done.stderr) == [call, call, call, "syncfs"]
