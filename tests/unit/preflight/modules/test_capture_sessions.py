"""The capture script's search for sessions, in a folder that is laid out like /proc."""

import os
import shutil
import subprocess
import sys
from importlib.resources import files

import pytest

from preflight.modules import capture

ENVIRONMENTS = [
    "DISPLAY=:1.0\0HOME=/home/a b\0",
    "DISPLAY=:2\0XAUTHORITY=/a=b:c\0OTHER=\nDISPLAY=:9",
    "DISPLAY=:3\0WAYLAND_DISPLAY=wayland-0\0XDG_RUNTIME_DIR=/run/a\nb\0",
    "DISPLAY=localhost:10.0\0",
    "HOME=/root\0",
]


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
@pytest.mark.parametrize("runner", ["env", "busybox"])
@pytest.mark.parametrize("probe", ["grep -qz", "false"], ids=["with -z", "without"])
def test_each_process_names_its_own_session(tmp_path, runner, probe):
    if not shutil.which(runner):
        pytest.skip(f"needs {runner}")
    for pid, environment in enumerate(ENVIRONMENTS):
        (tmp_path / str(pid)).mkdir()
        (tmp_path / f"{pid}/environ").write_text(environment)
    functions, _ = (files(capture) / "capture.sh").read_text().split("\nLC_ALL=C")
    script = functions.replace("/proc/[0-9]", "./[0-9]").replace("grep -qz", probe) + "clients"
    tools = "".join(f'{name}() {{ {runner} {name} "$@"; }}\n' for name in ("grep", "awk", "stat"))
    found = subprocess.check_output(["sh", "-c", tools + script], cwd=tmp_path, text=True)
    owner = f"{os.getuid()}:{os.getgid()}"
    assert sorted(found.splitlines()) == [
        f":1|{owner}|/home/a b/.Xauthority",
        f":2|{owner}|/a=b:c",
        f"wayland-0|{owner}|/run/a b",
    ]


@pytest.mark.skipif(sys.platform != "linux", reason="the script is for Linux")
@pytest.mark.parametrize(("login", "order"), [("", "bdac"), ("100", "dcba"), ("1000", "badc")])
def test_root_prefers_the_logins_own_session_and_then_wayland(login, order):
    sessions = ":0|1000:1|a\nwayland-0|1000:1|b\n:1|100:1|c\nwayland-1|100:1|d\n"
    functions, _ = (files(capture) / "capture.sh").read_text().split("\nLC_ALL=C")
    script = f"{functions}LC_ALL=C PREFLIGHT_LOGIN={login}; best_first"
    found = subprocess.check_output(["sh", "-c", script], input=sessions, text=True)
    assert "".join(line[-1] for line in found.splitlines()) == order
