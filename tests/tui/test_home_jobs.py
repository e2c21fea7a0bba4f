"""Apps, logs and earlier commands, from the home screen's menu."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psutil
import pytest

from preflight_tui.console.actions.jobs import _result_of
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.engine_process import Child
from preflight_tui.console.home.log_viewer import LiveLogViewer, LogViewer
from tests.support.command import preflight
from tests.support.secret_project import encrypt, make_key
from tests.tui.harness import open_app


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("preflight.yml").write_text("inventory: {hosts: [{name: alpha, transport: local}]}")


def is_following():
    try:
        children = psutil.Process().children()
        running = [child for child in children if child.status() != psutil.STATUS_ZOMBIE]
        return any("--for-viewer" in child.cmdline() for child in running)
    except psutil.NoSuchProcess:
        return True  # look again


async def test_the_details_show_the_last_known_custom_facts_without_running_them(tmp_path):
    config = Path("preflight.yml")
    config.write_text(f"{config.read_text()}\nfacts:\n  player: echo build-14 | tee -a calls\n")
    assert (await asyncio.to_thread(preflight, tmp_path, "facts")).code == 0
    config.write_text(f"{config.read_text()}  screen: echo 4k | tee -a calls\n")
    async with open_app(ConsoleApp(), (100, 45)) as ui:
        await ui.press("enter")
        await ui.sees("Custom facts", "own.player", "build-14", "own.screen", "not gathered yet")
    assert Path("calls").read_text() == "build-14\n"


@pytest.mark.parametrize("viewer", [LogViewer, LiveLogViewer])
async def test_a_log_is_shown_without_the_secrets_of_the_project(viewer, tmp_path):
    encrypt("hunter2-long", tmp_path / "cms.age", make_key(tmp_path))
    with Path("preflight.yml").open("a") as config:
        config.write("\nsecrets: {identity: key.txt, entries: {cms: {file: cms.age}}}")
    Path("a.log").write_text("login hunter2-long accepted\n")
    async with open_app(ConsoleApp()) as ui:
        ui.app.push_screen(viewer(ui.app.home, "alpha", "a.log"))
        await ui.sees("login ****** accepted")


async def test_a_cancelled_job_closes_its_channel_although_all_threads_are_busy():
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
    release = threading.Event()
    busy = asyncio.get_running_loop().run_in_executor(None, release.wait)
    child = Child(["status"], ".")
    job = asyncio.create_task(_result_of(child, to_end=True))
    await asyncio.sleep(0)
    job.cancel()
    await asyncio.wait([job])
    release.set()
    await busy
    await asyncio.to_thread(int)  # which queues behind the job's thread
    assert child._channel.fileno() == -1
