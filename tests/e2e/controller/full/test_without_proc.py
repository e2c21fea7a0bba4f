"""The first commands work with two traits of a Mac: no ``/proc``, and 256 open files.

The limit is also the hard one, so preflight cannot raise it. The shell and the tools are Debian's.
"""

import json
import shutil
import subprocess
import sys

import pytest

from screenshots.recording import STOPS
from tests.support.command import RunningCommand
from tests.support.folders import read_tree, write_tree
from tests.support.isolation import is_isolated
from tests.support.site import Site
from tests.tui.terminal import PYTHON, tmux
from tests.tui.tour import take_step

# A Mac has /dev/fd. On Linux that is a link into /proc, so it gets a hidden copy to point to.
RESTRICT = (
    "mount -t tmpfs none /proc && mkdir /proc/.proc /proc/.dev && mount -t proc none /proc/.proc"
    " && mount --rbind /dev /proc/.dev && mount -t tmpfs none /dev && ln -s /proc/.dev/* /dev"
    ' && ln -sfn /proc/.proc/self/fd /dev/fd && ulimit -n 256 && exec "$@"'
)
LIKE_A_MAC = ["unshare", "--mount", "sh", "-c", RESTRICT, "sh"]

# Order a refresh of the named machines, as home does, and print the errors.
REFRESH = """
import asyncio, sys
from preflight.plugins.discovery import PluginSearch
from preflight.run.sudo.messages import Nobody
from preflight.watch.refresh.messages import Done, Order, Orders
from preflight.watch.refresh.visits import Visits

async def refresh(names):
    replies = asyncio.Queue()
    visits = Visits(PluginSearch(), replies.put_nowait, Nobody)
    orders = {
        number: Order(target=name, kind="health", is_visible=number < 16)
        for number, name in enumerate(names)
    }
    await visits.begin(Orders(dict(orders), {}, {}, names))
    while orders:
        if isinstance(reply := await replies.get(), Done):
            del orders[reply.number]
            print(reply.error, end="")

asyncio.run(refresh(sys.argv[1:]))
"""

pytestmark = pytest.mark.skipif(not is_isolated(), reason="hiding /proc needs root on Linux")


def run(folder, *args):
    with RunningCommand(folder, args, before=LIKE_A_MAC) as command:
        outcome = command.end()
    assert outcome.code == 0, outcome.out + outcome.err


def test_demo_as_text(tmp_path):
    run(tmp_path, "demo")
    assert [file.read_text() for file in tmp_path.rglob("ready")] == ["ready for visitors\n"] * 3


@pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux")
def test_tour_of_the_demo(tmp_path):
    folders = [f"{name}={tmp_path}" for name in ("HOME", "XDG_STATE_HOME", "XDG_CACHE_HOME")]
    with tmux(tmp_path, (80, 24)) as terminal:
        terminal.start([*LIKE_A_MAC, "env", *folders, *PYTHON, "demo"])
        for stop in STOPS:
            take_step(terminal, stop)
        terminal.keys("Escape")
        terminal.sees("Machines (24)", "24 healthy")


def test_sync_of_more_files_than_may_be_open(tmp_path):
    films = {f"{number % 7}/{number}.mp4": b"%d" % number for number in range(600)}
    write_tree(tmp_path / "films", films)
    player = write_tree(tmp_path / "player", {"0/0.mp4": b"outdated"})
    Site(tmp_path).playbook({"sync": {"src": "films", "dest": str(player)}})
    run(tmp_path, "apply", "site.yml")
    assert read_tree(player) == films | dict.fromkeys("0123456")
    run(tmp_path, "check", "site.yml", "--exit-code")


def test_new_project_applies(tmp_path):
    run(tmp_path, "init")
    run(tmp_path, "apply", "site.yml", "--soak=0")
    (page,) = tmp_path.rglob("welcome.txt")
    assert page.read_text().startswith("Welcome")
    run(tmp_path, "check", "site.yml", "--exit-code")


def test_home_refreshes_more_machines_than_fit_at_once(tmp_path):
    names = [f"pc-{number:02}" for number in range(32)]
    hosts = [{"name": name, "transport": "local"} for name in names]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    check = {"shell": {"script": "sleep 1; echo {{ target.name }} >>checked"}}
    playbook = {"targets": "all", "tasks": [{"debug": {"msg": "hello"}}], "health": [check]}
    (tmp_path / "site.yml").write_text(json.dumps(playbook))
    # With 256 files, only a busy controller runs out.
    command = [*LIKE_A_MAC, "prlimit", "--nofile=128", sys.executable, "-c", REFRESH, *names]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stdout, result.stderr) == (0, "", "")
    assert sorted((tmp_path / "checked").read_text().split()) == names
