"""The quick search for libraries finds what ``find_library`` finds, with fewer processes."""

import ctypes.util
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from preflight.system.libraries import quick_library_search

pytestmark = pytest.mark.skipif(not Path("/etc/ld.so.cache").exists(), reason="needs glibc")


@pytest.mark.parametrize("name", ["c", "z", "nettle", "nettle-8", "oqs"])
def test_answer_is_that_of_ctypes(name):
    with quick_library_search():
        found = ctypes.util.find_library(name)
    assert found == ctypes.util.find_library(name)


def test_library_in_the_loaders_path_is_found(tmp_path):
    loaded = Path("/proc/self/maps").read_text().split()
    shutil.copy(next(path for path in loaded if "/libm.so" in path), tmp_path / "libown.so")
    code = """if True:
        import ctypes.util
        from preflight.system.libraries import quick_library_search
        with quick_library_search():
            print(ctypes.util.find_library("own"))
        print(ctypes.util.find_library("own"))
    """
    env = os.environ | {"LD_LIBRARY_PATH": str(tmp_path)}
    quick, slow = subprocess.check_output([sys.executable, "-c", code], env=env).splitlines()
    assert quick == slow


def test_import_of_asyncssh_asks_only_ldconfig():
    code = """if True:
        import sys
        sys.addaudithook(lambda name, args: name == "subprocess.Popen" and print(args[0]))
        import preflight.system.asyncssh_adapter
    """
    started = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    assert started in ([], ["/sbin/ldconfig"], ["/sbin/ldconfig"] * 2)
