"""``preflight/windows-app``: its launcher in Wine, and the action on the simulated machine."""

import json
import shutil
from concurrent.futures import ThreadPoolExecutor

import psutil
import pytest
import yaml

from preflight.errors import ModuleError
from tests.support.command import preflight
from tests.support.content import write_archive
from tests.support.folders import read_tree, write_tree
from tests.support.pages import blocks
from tests.support.releases import launcher_of
from tests.support.waiting import wait_until
from tests.support.windows.apps import ACTIONS, WineApp
from tests.support.windows.machine import KIOSK_SID
from tests.support.windows.modules import module_bench
from tests.support.windows.targets import write_project
from tests.support.wine import TIMEOUT_S, wine_prefix
from tests.support.x11 import x_server

pytestmark = pytest.mark.timeout(900)

TEXT = 'größe & "it\'s" %PATH% \\'
STUB = b"""
import subprocess, sys
subprocess.Popen([sys.executable, "-u", "app.py", *sys.argv[1:]], stdout=1, stderr=2)
"""
# It has a window, keeps a file open, and has a child whose program is part of the build.
APP = b"""
import json, os, subprocess, sys, tkinter
film = open("film")
subprocess.Popen([r"C:\\Show\\CrashHandler.exe", "-n", "900", "127.0.0.1"])
window = tkinter.Tk()
window.update()
print("showing", film.read(), json.dumps([*sys.argv[1:], os.environ["TITLE"]]))
window.mainloop()
print("saved")
"""
URL = "http://127.0.0.1/?a=1&b=two words"
# It leaves a helper without a window.
BROWSER = b"""
import json, subprocess, sys, tkinter
subprocess.Popen([sys.executable, "-c", "import time; time.sleep(900)"])
window = tkinter.Tk()
window.update()
with open("pages", "a") as pages:
    print(json.dumps(sys.argv[1:]), file=pages)
window.mainloop()
"""


class Show(WineApp):
    def __init__(self, wine):
        settings = {"command": wine.python_exe, "args": ["stub.py", TEXT, ""]}
        super().__init__(wine, settings, Healthy=2, Window=2, Splash=0)
        (self.folder / "environment.json").write_text(json.dumps({"TITLE": TEXT}))

    def build(self, version):
        program = (self.wine.drive_c / "windows/system32/ping.exe").read_bytes()
        versioned = {"film": version, "CrashHandler.exe": program + version}
        return {"stub.py": STUB, "app.py": APP, **versioned}

    def become_browser(self):
        """Make the start script of ``windows-browser`` the app's command."""
        python = self.wine.python_exe.replace("python.exe", "pythonw.exe")
        page = {"url": URL, "browser": r"C:\Show\browser.cmd"}
        files = {"browser.py": BROWSER, "browser.json": json.dumps(page).encode(), "pages": b""}
        write_tree(self.dest, {**files, "browser.cmd": f"@start {python} browser.py %*".encode()})
        shutil.copy(ACTIONS / "windows-browser/browser.ps1", self.dest)
        args = ["-NoProfile", "-NonInteractive", "-File", "C:/Show/browser.ps1"]
        settings = {"folder": "C:/Show", "command": self.wine.pwsh_exe, "args": args}
        write_tree(self.folder, {"next/settings.json": json.dumps(settings).encode()})

    def browser_start(self, number):
        """Wait until this start of the browser is its only copy, and return its arguments."""
        pages = self.dest / "pages"
        wait_until(lambda: pages.read_text().count("\n") == number, self.log, TIMEOUT_S)
        wait_until(lambda: len(self.processes("browser.py")) == 1, self.log, TIMEOUT_S)
        return json.loads(pages.read_text().splitlines()[-1])

    def processes(self, word):
        return [
            process
            for process in psutil.process_iter(["cmdline", "cwd"])
            if process.info["cwd"] == str(self.dest) and word in str(process.info["cmdline"])
        ]

    def only_copy(self):
        (app,), (_,) = self.processes("app.py"), self.processes("CrashHandler")
        return app


async def test_in_wine_the_launcher_keeps_one_copy_through_crashes_and_swaps(tmp_path):
    with x_server(":96"), wine_prefix(tmp_path / "prefix", DISPLAY=":96") as wine:
        show = Show(wine)
        write_tree(show.dest, show.build(b"1"))
        saves = {"größe.sav": b"9"}
        write_tree(show.dest, saves)
        async with wine.target() as target, module_bench(target, tmp_path) as bench:
            bench.change_context(ignored_warnings=["app_edits_saved"])

            async def control(*args):
                return (await bench.apply("shell", cmd="preflight-app", args=args)).message

            async def deploy(build):
                source = write_archive(tmp_path / "build.zip", build)
                await bench.apply("archive", src=source, dest="C:/Show", build=True, app="show")
                assert read_tree(show.dest) == build | saves

            with show.launcher() as launcher:
                show.wait_for(f"showing 1 {json.dumps([TEXT, '', TEXT])}")
                await control("run", "show")  # a second launcher gives up
                write_tree(show.folder, {"build": "größe.zip".encode()})
                assert "größe.zip" in (await target.exec("preflight-app status")).text
                assert "has been running" in await control("health", "show")
                show.only_copy().kill()
                show.wait_for("showing 1", 2)
                show.only_copy()

                await deploy(show.build(b"22"))
                show.wait_for("showing 22")
                show.wait_for("saved")
                show.only_copy()
                shutil.rmtree(wine.drive_c / "Show.saved")  # of the build that was copied by hand
                write_tree(show.dest, {"film": b"edited"})

                crash = b"print('x' * 2_500_000); print('no licence'); raise SystemExit(7)"
                await deploy({"stub.py": crash})
                (saved,) = (wine.drive_c / "Show.saved").iterdir()
                assert read_tree(saved) == {"film": b"edited"}
                show.wait_for("ended with exit code 7", None)
                with pytest.raises(ModuleError, match=r"has crashed .*\(exit code 7\)"):
                    await control("health", "show")
                await control("pause")
                show.wait_for("no licence", None)
                assert len(show.log()) < 6_000_000

                with pytest.raises(ModuleError, match="show is paused"):
                    await deploy(show.build(b"333"))
                with pytest.raises(ModuleError, match="show is paused"):
                    await control("health", "show")
                assert not show.processes("app.py")
                await control("resume")
                await deploy(show.build(b"333"))
                show.wait_for("showing 333")
                show.only_copy()

                show.become_browser()
                await control("start", "show")
                assert show.browser_start(1)[:2] == ["--kiosk", URL]
                (browser,) = show.processes("browser.py")
                wait_until(lambda: "pythonw has a window" in show.log(), show.log, TIMEOUT_S)
                browser.kill()
                show.wait_for("it has no window: closing it")
                show.browser_start(2)

                await control("remove", "show")
                assert launcher.wait(TIMEOUT_S) == 0
                wait_until(lambda: not show.processes(""))


async def test_in_wine_a_build_without_the_command_is_refused(tmp_path):
    with wine_prefix(tmp_path / "prefix") as wine:
        show = Show(wine)
        write_tree(show.dest, {"old.exe": b"1"})
        settings = json.dumps({"folder": "C:/Show", "command": "größe"})
        write_tree(show.folder, {"next/settings.json": settings.encode()})
        source = write_archive(tmp_path / "build.zip", {"top/Größe.exe": b"2"})
        task = {"src": source, "dest": "C:/Show", "delete": True, "app": "show"}
        async with wine.target() as target, module_bench(target, tmp_path) as bench:
            bench.change_context(ignored_warnings=["app_edits_saved"])  # old.exe is copied by hand
            with pytest.raises(ModuleError, match="the new build has no größe"):
                await bench.apply("archive", **task)
            assert read_tree(show.dest) == {"old.exe": b"1"}
            await bench.apply("archive", **task, strip_components=1)
            assert read_tree(show.dest) == {"Größe.exe": b"2"}


def test_in_wine_a_crash_at_the_sign_in_is_excused_but_not_ending_again_and_again(tmp_path):
    program = "import os; first = not os.path.exists('ran'); open('ran', 'w'); os._exit(7 * first)"
    with wine_prefix(tmp_path / "prefix") as wine:
        settings = {"command": wine.python_exe, "args": ["-c", program]}
        show = WineApp(wine, settings, SignIn=900, Patience=900, Healthy=900, MaxDelay=1)
        show.dest.mkdir()
        with show.launcher():
            show.wait_for("ended with exit code 7")
            health = wine.run("cmd", "/c", "preflight-app", "health", "show", "2>&1").stdout
    assert health.startswith("show keeps ending: it exited with 0 after ")


def test_action_deploys_stops_and_removes_an_app_whose_account_is_signed_out(server, tmp_path):
    machine = server.machine
    folder = machine.path(r"C:\Program Files\Preflight Apps\show")
    launcher = f'powershell.exe -NoProfile -File "{folder.parent}/preflight-app.ps1"'
    machine.install("preflight-app", f'cd {machine.folder}; exec {launcher} "$@"')
    build = write_tree(tmp_path / "build", {"show.exe": b"1"})

    def run(*command, code=0):
        result = preflight(tmp_path, *command)
        assert result.code == code, result.out + result.err

    def converge(**inputs):
        task = {"uses": "preflight/windows-app", "with": {"name": "show", **inputs}}
        write_project(tmp_path, server, task)
        run("check", "site.yml", "--save", "seen.json")
        run("apply", "--reviewed", "seen.json")
        run("check", "site.yml", "--exit-code")

    values = {"args": [TEXT, 5], "environment": {"A": TEXT, "B": True}, "probe": ["check", 1]}
    converge(username="kiosk", command="show", build="build", **values)
    assert read_tree(machine.path("C:/Apps/show")) == read_tree(build)
    expected = {"args": [TEXT, "5"], "stop_timeout": 5, "wait_for": "", "probe": ["check", "1"]}
    assert expected.items() <= json.loads((folder / "settings.json").read_bytes()).items()
    assert json.loads((folder / "environment.json").read_bytes()) == {"A": TEXT, "B": "true"}
    assert "run show" in machine["tasks"][r"\Preflight|show"]
    for state in ("stopped", "running"):
        converge(state=state)
        declared = [file.read_text() for file in folder.glob("stopped")]
        assert declared == ["declared"] * (state == "stopped")
    converge(state="absent")
    assert (folder.exists(), machine["tasks"]) == (False, {})


def test_manual_deploys_an_app_from_a_share(server, tmp_path):
    machine = server.machine
    machine["shares"] = {r"\\nas\builds": {"user": r"nas\builds", "password": "grün-7"}}
    script = machine.path(r"C:\Program Files\Preflight Apps\preflight-app.ps1")
    launcher = f'[ -e "{script}" ] || exit 127; exec powershell.exe -NoProfile -File "{script}"'
    machine.install("preflight-app", f'cd {machine.folder}; {launcher} "$@"')
    (recipe,) = blocks("docs/reference/windows.md", "yaml")
    # .NET on Linux knows neither UNC paths nor backslashes.
    recipe = recipe.replace(r"\\nas\builds\player", "C:/Share/player").replace("C:\\", "C:/")
    tasks = yaml.safe_load(recipe.replace("secret:nas", "grün-7"))
    folder = machine.path(tasks[-1]["with"]["folder"])

    def deploy(build):
        machine.write("C:/Server/player/player.exe", build)
        write_project(tmp_path, server, *tasks)
        result = preflight(tmp_path, "apply", "site.yml")
        assert result.code == 0, result.out + result.err
        assert read_tree(folder) == {"player.exe": build}
        return result.out + result.err

    assert "warning" not in deploy(b"1")
    assert f"['{KIOSK_SID}', 'Allow', {0x1301BF}, 3]" in str(machine["acl"][str(folder)])
    assert "warning" not in deploy(b"22")
    assert preflight(tmp_path, "check", "site.yml", "--exit-code").code == 0
    tasks[0]["sync"]["app"] = "palyer"
    assert "there is no app 'palyer'; this machine has: player" in deploy(b"333")


def test_in_wine_start_takes_over_from_the_launcher_of_release_0_6(tmp_path):
    with wine_prefix(tmp_path / "prefix") as wine, ThreadPoolExecutor() as pool:
        program = "import time; print('serving'); time.sleep(900)"
        show = WineApp(wine, {"command": wine.python_exe, "args": ["-c", program]}, Healthy=0)
        script = show.folder.parent / "preflight-app.ps1"
        new_script = script.read_bytes()
        script.write_bytes(launcher_of("2554447", ".ps1"))

        def control(*args):
            return wine.run("cmd", "/c", "preflight-app", *args, "show", "2>&1").stdout

        with show.launcher() as old:
            show.wait_for("serving")
            script.write_bytes(new_script)
            assert control("health").startswith("show has been running")
            started = pool.submit(control, "start")
            assert old.wait(TIMEOUT_S) == 0
        wait_until(lambda: not (show.folder / "held").exists(), show.log, TIMEOUT_S)
        with show.launcher():  # in place of the Task Scheduler
            assert started.result() == "show is started\n"
            show.wait_for("serving", 2)
            assert sum(program in process.cmdline() for process in wine.processes()) == 1
            assert (show.folder.parent / "changed").read_bytes() == b""
