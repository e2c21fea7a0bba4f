"""The expensive tests of ``../test_linux_app.py``."""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from tests.e2e.modules.test_linux_app import APP, AS_KIOSK, NOTE_START, SESSION, STORED, UID
from tests.e2e.modules.test_linux_app import exhibit as exhibit
from tests.e2e.modules.test_linux_app import pytestmark as pytestmark
from tests.support.content import write_archive
from tests.support.folders import read_tree, write_tree
from tests.support.kiosk import ENTER
from tests.support.processes import alive, kill_and_wait
from tests.support.releases import launcher_of
from tests.support.stub_programs import write_program
from tests.support.waiting import wait_until
from tests.support.x11 import x_server

AS_GRAPHICAL = "env LD_PRELOAD=libxcb.so.1"

needs_node = pytest.mark.skipif(
    not shutil.which("node", path=os.defpath), reason="node is not installed"
)
SAVE_EDITS = ("--ignore-warning", "app_edits_saved")


@pytest.mark.parametrize("build", ["build", "build.zip"])
def test_deploy_update_and_go_back(exhibit, build):
    inputs = {"build": build, "keep": ["settings"]}
    first = exhibit.build("1", build, old=b"", settings=b"default")
    exhibit.deploy("--exit-code", verb="check", code=4, **inputs)
    exhibit.deploy(**inputs)
    exhibit.has_run("1")
    assert read_tree(exhibit.dest) == first
    (exhibit.dest / "settings").write_text("mine")

    exhibit.build("2", build, new=b"", scores=b"0")
    exhibit.deploy(build=build, keep=["settings"], args=["new"])
    exhibit.has_run("1 2")
    exhibit.wait_for_log("saving")

    assert not exhibit.saved.exists()
    data = {"scores": b"9", "old": b"in the way"}
    write_tree(exhibit.dest, data | {"-it's mine": b"drawing"})

    exhibit.build("1", build, old=b"", settings=b"default")
    assert "/srv/it's a show.saved" in exhibit.deploy(code=1, **inputs)
    exhibit.deploy(*SAVE_EDITS, **inputs)
    (saved,) = exhibit.saved.iterdir()
    files = {name: content for name, content in read_tree(saved).items() if content is not None}
    assert files == data
    assert saved.stat().st_mode & 0o077 == 0
    assert read_tree(exhibit.dest) == first | {
        "settings": b"mine",
        "unsaved": b"",
        "-it's mine": b"drawing",
    }
    assert "changed" not in exhibit.deploy(**inputs).splitlines()[-1]
    exhibit.has_run("1 2 1")


def test_zip_from_windows_with_a_top_folder(exhibit):
    programs = {"start": b"#!/bin/sh\nexec ./bin/a\\ game app", "helper": b"#!/bin/sh\n"}
    programs["bin/a game"] = Path("/bin/sh").read_bytes()
    files = {**programs, "app": APP, "version": b"1", "empty": b""}
    write_archive(exhibit.folder / "b.zip", {f"Show 1/{name}": files[name] for name in files})
    assert "raise strip_components" in exhibit.deploy(code=1, build="b.zip")
    exhibit.deploy(build="b.zip", strip_components=1)
    exhibit.has_run("1")
    assert {name for name in files if os.access(exhibit.dest / name, os.X_OK)} == set(programs)
    exhibit.preflight("check", 0, "--exit-code")


def test_link_to_a_folder_stays_a_link(exhibit):
    exhibit.build("1", **{"lib/1.0/core": b"1"})
    (exhibit.folder / "build/lib/current").symlink_to("1.0")
    exhibit.deploy()
    exhibit.has_run("1")
    assert (exhibit.dest / "lib/current").readlink() == Path("1.0")


def test_reviewed_install_and_update(exhibit):
    for version, starts in (("1", "1"), ("2", "1 2")):
        exhibit.build(version)
        exhibit.deploy("--save", "seen.json", verb="check", args=[version])
        exhibit.preflight("apply", 0, "--reviewed", "seen.json")
        exhibit.has_run(starts)


def test_window_is_needed_once_shown_but_may_follow_a_splash_screen(exhibit):
    window = f"{AS_GRAPHICAL} sh -c '{NOTE_START}; exec sleep 600'"
    os.mkfifo(exhibit.home / "go")
    exhibit.build("1", start=f"#!/bin/sh\n{window}; cat ~/go; {window}; sleep 600".encode())
    exhibit.deploy(state="stopped")
    exhibit.start_with(HEALTHY_S=4, WINDOW_S=0)
    splash = exhibit.has_run("1")
    exhibit.wait_for_log(f"process {splash} has a window")
    kill_and_wait(splash)
    status = exhibit.home / ".local/state/preflight/show.status"
    wait_until(lambda: "has no window" in status.read_text())
    exhibit.shorten(PATIENCE_S=0)
    assert exhibit.control("health", "show")[1].startswith("show has no window")
    assert exhibit.status()["state"] == "starting"

    (exhibit.home / "go").write_text("")
    pid = exhibit.has_run("1 1")
    exhibit.wait_for_log(f"process {pid} has a window")
    uptime = exhibit.status()["uptime_s"]
    wait_until(lambda: exhibit.status()["uptime_s"] > uptime + 5, poll_s=0.5)
    kill_and_wait(pid)
    exhibit.has_run("1 1 1")
    assert "(its window closed)" in exhibit.control("health", "show")[1]


def test_crash_loop_backs_off_and_is_unhealthy(exhibit):
    start = b'sleep 600 & echo "helper $!" >>~/starts; echo no licence >&2; exit 7'
    exhibit.build("1", start=start)
    exhibit.deploy(state="stopped")  # the end of an apply would reset the delay
    exhibit.start_with()
    code, output = exhibit.control("health", "show")
    assert code == 1
    assert "show has crashed" in output
    exhibit.wait_for_log("next start in 4 s")
    assert re.findall(r"next start in (\d+) s", exhibit.log())[:3] == ["1", "2", "4"]
    assert "no licence" in exhibit.log()
    assert "start ended with exit code 7" in exhibit.log()
    assert not any(alive(int(pid)) for _, pid in exhibit.starts()[:3])


def test_log_is_bounded_and_never_missing(exhibit):
    start = b"cat ~/go; head -c 30000000 /dev/zero; touch ~/done; exec sleep 600"
    os.mkfifo(exhibit.home / "go")
    exhibit.build("1", start=start)
    exhibit.deploy()
    exhibit.wait_for_log("starting")
    folder, seen = exhibit.home / ".local/state/preflight", set()

    def look():
        for _ in range(1000):
            seen.update(folder.glob("show.log*"))
            assert all(log.stat().st_size < 3_000_000 for log in seen)
        return (exhibit.home / "done").exists()

    (exhibit.home / "go").write_text("")
    wait_until(look)
    look()
    assert {log.name for log in seen} == {"show.log", "show.log.1"}


def test_copy_made_by_hand_is_taken_over_with_one_warning(exhibit):
    build = exhibit.build("1")
    own = dict.fromkeys(["db.txt", "v.db", "v.db-wal", "scores"], b"1")
    write_tree(exhibit.dest, build | own)
    keep = ["/v.db", "/srv/it's a show/scores"]
    by_hand = f"cd /srv/it*show; echo; exec {AS_GRAPHICAL} cat"
    command = [*ENTER, exhibit.folder, "sh", "-c", by_hand]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as copy:
        copy.stdout.readline()
        output = exhibit.deploy(keep=keep)
        assert copy.poll() is None  # it is not the app
    assert "cat also runs from /srv/it's a show" in output
    assert [name for name in own if name in output] == ["db.txt"]
    assert read_tree(exhibit.dest) == build | own
    assert exhibit.dest.stat().st_uid == UID
    assert not re.search(r"db\.txt|also runs", exhibit.deploy(keep=keep))


@pytest.mark.skipif(not shutil.which("javac", path=os.defpath), reason="no JDK is installed")
def test_jar_is_a_build_and_a_command(exhibit):
    main = 'public static void main(String[] args) { System.out.println("got " + args[0]); }'
    exhibit.create({"Show.java": f"class Show {{ {main} }}"})
    for command in ("javac Show.java", "jar cfe show.jar Show Show.class"):
        subprocess.run(command.split(), cwd=exhibit.folder, check=True)
    exhibit.deploy(build="show.jar", command="show.jar", args=["a b"])
    exhibit.wait_for_log("got a b")
    assert exhibit.status()["build"].startswith("show.jar ")


def test_appimage_runtime_outlives_its_app_to_clean_up(exhibit):
    exhibit.build("1", **{"Show.AppImage": Path("/bin/sh").read_bytes()})
    exhibit.deploy(command="Show.AppImage", args=["-c", "sh ./app; mv unsaved cleaned"])
    exhibit.has_run("1")
    exhibit.control("stop", "show")
    assert (exhibit.dest / "cleaned").exists()


def test_renamed_app_does_not_run_twice(exhibit):
    exhibit.build("1")
    exhibit.deploy()
    for folder in ("/srv/it's a show", "/srv/new"):
        output = exhibit.deploy(code=1, name="new", folder=folder)
        assert "new would be a second copy of show" in output
        assert "folder: /srv/it's a show" in output
    exhibit.has_run("1")
    exhibit.deploy(state="absent")
    exhibit.deploy(name="new", folder="/srv/new")
    exhibit.has_run("1 1")
    exhibit.deploy(args=["second screen"])
    wait_until(lambda: len(exhibit.running()) == 2, exhibit.log)


def test_app_joins_a_desktop_whose_only_program_was_another_app(exhibit):
    def leave(name, **inputs):
        output = exhibit.deploy("-v", name=name, **inputs)
        exhibit.run("flock", f"/srv/home/.local/state/preflight/{name}.lock", "true")
        return output

    exhibit.sign_out()
    exhibit.sign_in(bare=True)
    exhibit.build("1")
    assert "show starts when kiosk next signs in" in exhibit.deploy("-v")
    exhibit.shorten(BOOT_S=0)
    hint = "show is not running: it starts when kiosk next signs in\n"
    assert exhibit.control("health", "show") == (1, hint)

    exhibit.sign_out()
    exhibit.sign_in(bare=True)
    exhibit.has_run("1")
    leave("show", state="absent")
    assert "signs in" not in exhibit.deploy("-v", name="new")
    exhibit.has_run("1 1")
    assert "new starts when nobody next signs in" in leave("new", username="nobody")
    exhibit.deploy(name="new")
    exhibit.has_run("1 1 1")

    leave("new", state="absent")
    exhibit.sign_out()
    # The launcher's terminal outlives it by up to a second, with the display's variables.
    find_process = f"for p in $(pgrep -u {UID}); do [ /proc/$p/root/srv -ef /srv ] && echo $p; done"
    wait_until(lambda: not exhibit.run("sh", "-c", find_process).stdout)
    exhibit.sign_in(bare=True)  # the same display, but the variables of the last session are void
    assert "show starts when kiosk next signs in" in exhibit.deploy("-v")


def test_failures_leave_the_app_running(exhibit):
    exhibit.build("1")
    exhibit.deploy()
    exhibit.has_run("1")
    for missing in ("biuld", "biuld.zip"):
        output = exhibit.deploy(code=1, build=missing)
        assert f"cannot read src '{missing}'" in output
        assert "builtin_actions" not in output
    output = exhibit.deploy(verb="check", command="strat")
    assert "strat is neither in" in output
    assert "ended with exit code" not in output
    assert "strat is neither in" in exhibit.deploy(code=1, command="strat")
    exhibit.has_run("1")
    exhibit.build("2")
    assert "unless the new build brings it" in exhibit.deploy(verb="check", command="strat")
    (exhibit.dest / "app").write_bytes(APP + b"# mine")
    exhibit.saved.symlink_to("home")
    assert "replaced by a link" in exhibit.deploy(*SAVE_EDITS, code=1)
    exhibit.has_run("1 1")
    assert (exhibit.dest / "app").read_bytes() == APP + b"# mine"
    exhibit.saved.unlink()
    exhibit.program(
        "mv", 'case "$* " in */version\\ *) echo I/O error >&2; exit 1; esac; exec /bin/mv "$@"'
    )
    assert "I/O error" in exhibit.deploy(*SAVE_EDITS, code=1)
    exhibit.has_run("1 1 1")

    exhibit.control("hold", "show")  # and then the controller is lost
    assert exhibit.running() == []
    held = exhibit.etc / "preflight/apps/show/held"
    boot, deadline = held.read_text().split()
    held.write_text(f"{boot} {int(deadline) - 305}\n")
    exhibit.has_run("1 1 1 1")


def test_stop_restart_pause_and_remove_leave_another_app_alone(exhibit):
    text = 'it\'s "$HOME" `id`\n größe\\'
    script = 'printf "%s|" $$ "$@" "$program" >new; mv new other; exec sleep 600'
    other = {"command": "sh", "args": ["-c", script, "", text, "", 5, True]}
    exhibit.plan(name="screen", username="kiosk", environment={"program": text}, **other)
    exhibit.preflight("apply", 0)
    wait_until((exhibit.home / "other").exists)
    exhibit.build("1")
    exhibit.deploy()
    exhibit.has_run("1")

    def set_state(state):
        exhibit.plan(state=state)
        exhibit.preflight("apply", 0)
        exhibit.preflight("check", 4 if state == "restarted" else 0, "--exit-code")

    set_state("restarted")
    exhibit.has_run("1 1")
    set_state("stopped")
    exhibit.build("2")
    exhibit.deploy(state="stopped")
    exhibit.control("stop", "show")
    assert exhibit.control("health", "show") == (0, "show is stopped, as the playbook says\n")
    assert exhibit.running() == []
    set_state("running")

    pid = exhibit.has_run("1 1 2")
    exhibit.run(*AS_KIOSK, "/usr/local/bin/preflight-app", "pause")
    refusal = (1, "show is paused: run 'preflight-app resume' first\n")
    assert exhibit.control("restart", "show") == refusal
    assert "leave out the name" in exhibit.control("resume", "show")[1]
    exhibit.preflight("check", 4, "--exit-code")
    exhibit.build("3")
    assert "show is paused" in exhibit.deploy(code=1)
    assert alive(pid)
    os.killpg(pid, signal.SIGKILL)
    wait_until(lambda: exhibit.log().count("closed on request") == 3, exhibit.log)
    assert exhibit.running() == []
    exhibit.control("resume")
    exhibit.has_run("1 1 2 2")

    exhibit.control("stop", "show")
    assert exhibit.control("health", "show")[1].startswith("show is stopped: start it")
    refusal = (1, "show is stopped: start it with 'preflight-app start show'\n")
    assert exhibit.control("restart", "show") == refusal
    set_state("absent")
    assert exhibit.running() == []
    assert not list(exhibit.etc.glob("xdg/autostart/*show*"))
    pid, *received = (exhibit.home / "other").read_text().split("|")
    assert received == [text, "", "5", "true", text, ""]
    assert alive(int(pid))
    assert exhibit.log("screen").count("starting") == 1


def test_health_rule_and_status(exhibit):
    # Until it has become sleep, the forked shell still has the trap, and would swallow a TERM.
    exhibit.build("1", start=b"#!/bin/sh" + APP.replace(b"exit'", b"kill -KILL $!; exit 0'"))
    exhibit.deploy(state="stopped")
    build = 'größe "1\\n" %s'
    (exhibit.etc / "preflight/apps/show/build").write_text(f"{build}\n")
    assert exhibit.status()["build"] == build
    heading, row = exhibit.control("status")[1].splitlines()
    assert re.fullmatch("APP   STATE    UPTIME  CRASHES  BUILD +REASON", heading)
    assert row == f"show  stopped  -       0        {build}  as the playbook says"
    exhibit.start_with(HEALTHY_S=0, STABLE_S=0)
    os.kill(exhibit.has_run("1"), signal.SIGTERM)  # it exits with 0, as after a film
    pid = exhibit.has_run("1 1")
    exhibit.wait_for_status("healthy", 0)

    kill_and_wait(pid)
    exhibit.has_run("1 1 1")
    code, output = exhibit.control("health", "show")
    assert code == 1
    assert re.search(r"show has crashed in its first hour \(exit code 137\)", output)
    exhibit.control("restart", "show")
    pid = exhibit.has_run("1 1 1 1")
    exhibit.wait_for_status("healthy", 0)

    kill_and_wait(pid)  # as a shutdown does
    exhibit.sign_out()
    assert exhibit.status()["state"] == "not-running"
    (exhibit.home / "starts").unlink()
    first_start = exhibit.home / ".local/state/preflight/show.first-start"
    request, time = first_start.read_text().split()
    first_start.write_text(f"{request} {int(time) - 3600}\n")
    exhibit.shorten(SIGN_IN_S=0)
    exhibit.sign_in()
    kill_and_wait(exhibit.has_run("1"))
    exhibit.wait_for_status("healthy", 1)
    kill_and_wait(exhibit.has_run("1 1"))
    exhibit.has_run("1 1 1")
    assert "show has crashed 2 times" in exhibit.control("health", "show")[1]

    uptime = float(Path("/proc/uptime").read_text().split()[0])
    exhibit.create({"uptime": f"{uptime + 3600} 0\n"})
    later = "mount --bind uptime /proc/uptime && /usr/local/bin/preflight-app health show"
    assert "show has been running" in exhibit.run("sh", "-c", later).stdout


def test_crashes_just_after_the_sign_in_count_only_with_a_later_one(exhibit):
    exhibit.sign_out()
    exhibit.build("1", start=b"#!/bin/sh\nmkdir ~/tried && exit 3" + APP)
    exhibit.deploy()
    exhibit.shorten(HEALTHY_S=0, SIGN_IN_S=5)
    exhibit.sign_in()
    exhibit.wait_for_status("healthy", 1)
    wait_until(lambda: exhibit.status()["uptime_s"] >= 4, poll_s=0.5)
    kill_and_wait(exhibit.has_run("1"))
    exhibit.wait_for_status("unhealthy", 2)


LOVE = shutil.which("love", path=f"{os.defpath}:/usr/games")
GAME = b"""
function love.load()
  print("loading level 2")
  local starts = io.open("/srv/home/starts", "a")
  starts:write("game ", io.open("/proc/self/stat"):read("*n"), "\\n")
  starts:close()
end
function love.update() love.timer.sleep(0.2) end
"""


@pytest.mark.skipif(not LOVE, reason="love is not installed")
def test_game_that_dies_beside_a_script_or_helper_is_restarted(exhibit):
    settings = b"function love.conf(t) t.modules.audio = false end"
    exhibit.build("1", **{"main.lua": GAME, "conf.lua": settings})
    scripts = [f"sleep 600 & {LOVE} . &", f"{LOVE} .; sleep 600"]
    with x_server(":86"):
        exhibit.deploy(state="stopped", environment={"DISPLAY": ":86", "SDL_VIDEODRIVER": "x11"})
        for script in scripts:
            (exhibit.dest / "start").write_text(f"#!/bin/sh\n{script}\n")
            exhibit.start_with(HEALTHY_S=0, WINDOW_S=0)
            pid = exhibit.has_run("game")
            exhibit.wait_for_log(f"process {pid} has a window")
            kill_and_wait(pid)
            exhibit.wait_for_log("loading level 2\n")
            exhibit.has_run("game game")
            assert "(its window closed)" in exhibit.control("health", "show")[1]
            exhibit.control("stop", "show")
            (exhibit.home / "starts").unlink()


@pytest.mark.parametrize("prefix", ["exec", ""])
def test_program_may_open_and_close_windows_of_its_children(exhibit, prefix):
    film = f"{AS_GRAPHICAL} sleep 2; sleep 2; . ./app"
    exhibit.build("1", start=f"#!/bin/sh\n{prefix} timeout 600 sh -c '{film}'\nexit".encode())
    exhibit.deploy(state="stopped")
    exhibit.start_with(HEALTHY_S=0, WINDOW_S=0)
    exhibit.has_run("1")
    exhibit.wait_for_status("healthy", 0)


def test_script_that_kills_its_process_group_spares_the_launcher(exhibit):
    exhibit.build("1", start=b'#!/bin/bash\ntrap "kill 0" EXIT\nsh ./app\n')
    exhibit.deploy()
    os.kill(exhibit.has_run("1"), signal.SIGKILL)
    exhibit.has_run("1 1")


def test_closed_exhibit_passes_a_restart(exhibit):
    exhibit.build("1")
    exhibit.deploy(state="stopped")
    assert exhibit.control("restart", "show") == (0, "show is stopped, as the playbook says\n")
    assert exhibit.starts() == []


def test_edit_that_the_app_makes_as_it_closes_stops_the_update_before_the_swap(exhibit):
    script = b"#!/bin/sh" + APP
    exhibit.build("1", start=script, unsaved=b"default")
    exhibit.deploy()
    exhibit.has_run("1")
    exhibit.build("2", start=script, unsaved=b"default")
    assert "would move to" in exhibit.deploy(code=1)
    exhibit.has_run("1 1")
    assert ((exhibit.dest / "unsaved").read_text(), exhibit.saved.exists()) == ("", False)
    exhibit.deploy(keep=["/unsaved"])
    exhibit.has_run("1 1 2")
    assert (exhibit.dest / "unsaved").read_text() == ""


def test_apps_with_builds_of_their_own_may_have_the_same_start_script(exhibit):
    exhibit.build("1")
    exhibit.deploy()
    exhibit.has_run("1")
    exhibit.build("2")
    exhibit.deploy(name="new", folder="/srv/new")
    wait_until(lambda: len(exhibit.running()) == 2, exhibit.log)


def test_status_keeps_the_crashes_that_a_change_has_forgiven(exhibit):
    exhibit.build("1", start=b"#!/bin/sh" + APP.replace(b"sleep 600 & wait", b"sleep 1"))
    exhibit.deploy(state="stopped")
    assert exhibit.status()["is_declared"]
    exhibit.start_with(HEALTHY_S=0, SIGN_IN_S=0)
    kill_and_wait(exhibit.has_run("1"))
    exhibit.wait_for_status("unhealthy", 1)
    assert exhibit.status()["reason"].startswith("has crashed in its first hour")
    (exhibit.etc / "preflight/changed").write_text("unrelated\n")
    exhibit.wait_for_status("healthy", 0)
    assert "0, and 1 before a change" in exhibit.control("status")[1]
    exhibit.control("stop", "show")
    status = exhibit.status()
    assert (status["reason"].partition(":")[0], status["is_declared"]) == ("by hand", False)


def test_crash_just_before_a_change_does_not_count_after_it(exhibit):
    exhibit.build("1", start=b"#!/bin/sh" + APP.replace(b"sleep 600 & wait", b"sleep 1"))
    exhibit.deploy(state="stopped")
    # The launcher's pause between two looks lasts while this file exists.
    gate, paused = exhibit.home / "gate", exhibit.home / "at-gate"
    pause = "sleep 0.1; while [ -e ~/gate ]; do touch ~/at-gate; sleep 0.05; done"
    launcher = exhibit.folder / "local-bin/preflight-app"
    exhibit.shorten(HEALTHY_S=0, SIGN_IN_S=0)
    launcher.write_text(launcher.read_text().replace(" sleep 1\n    ticks", f" {pause}\n    ticks"))
    exhibit.start_with()
    pid = exhibit.has_run("1")
    gate.touch()
    wait_until(paused.exists)
    kill_and_wait(pid)
    (exhibit.etc / "preflight/changed").write_text("repair\n")
    gate.unlink()
    exhibit.has_run("1 1")
    status = exhibit.status()
    assert (status["crashes"], status["forgiven_crashes"]) == (0, 1)


SERVER = b"""
const version = require("fs").readFileSync("version");
require("http").createServer((_, reply) => reply.end(version)).listen(process.argv[2], "127.0.0.1");
"""


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as unused:
        return unused.getsockname()[1]


@needs_node
def test_probe_watches_a_background_server(exhibit):
    port = free_port()
    start = f'#!/bin/sh\nnode server.js {port} & echo "1 $!" >>~/starts\nexec sleep 600\n'
    exhibit.build("1", start=start.encode(), **{"server.js": SERVER})
    exhibit.deploy()
    exhibit.has_run("1")
    exhibit.deploy(probe=port, state="stopped")
    exhibit.start_with(HEALTHY_S=0, TRY_S=1, PROBE_S=2, FAULT_S=0)
    exhibit.wait_for_status("healthy", 0)
    kill_and_wait(exhibit.has_run("1 1"))
    exhibit.has_run("1 1 1")
    assert "(its probe failed)" in exhibit.control("health", "show")[1]


def test_probe_command_that_hangs_leaks_nothing_and_restarts_nothing_in_a_pause(exhibit):
    check = '[ -e "$1$SUFFIX" ] || { setsid sleep 600 & echo $! >>~/hung; wait; }'
    exhibit.build("1", check=f"#!/bin/sh\n{check}".encode())
    exhibit.deploy(probe=["check", "it's "], environment={"SUFFIX": "up"}, state="stopped")
    exhibit.start_with(HEALTHY_S=0, TRY_S=1, PROBE_S=0)
    hung = exhibit.home / "hung"
    wait_until(hung.exists)
    assert exhibit.status()["state"] == "starting"
    (exhibit.dest / "it's up").touch()
    exhibit.wait_for_status("healthy", 0)
    assert not any(alive(int(pid)) for pid in hung.read_text().split())

    exhibit.control("pause")
    hung.write_text("")
    (exhibit.dest / "it's up").unlink()
    wait_until(lambda: len(hung.read_text().split()) >= 2)
    exhibit.has_run("1")
    exhibit.control("resume")
    exhibit.has_run("1 1")


@pytest.mark.parametrize("has_curl", [True, False])
def test_forms_of_an_address(exhibit, has_curl):
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(int(self.path[1:4] or 200))
            self.end_headers()

    exhibit.converge("linux-desktop", {"username": "kiosk"})
    tools = exhibit.folder / "tools"
    tools.mkdir()
    for tool in ["bash", "tr", "uname", "grep", "cat", "head", *["curl"] * has_curl]:
        (tools / tool).symlink_to(shutil.which(tool))

    def answers(address):
        exhibit.create({"etc/preflight/apps/show/settings": f"wait_for='{address}'\n"})
        command = ["env", f"PATH={tools}", "/usr/local/bin/preflight-app", "try-wait-for", "show"]
        return exhibit.run(*command, http_proxy=f"http://127.0.0.1:{free_port()}").returncode == 0

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        port, url = server.server_port, f"http://127.0.0.1:{server.server_port}"
        good = [port, f"127.0.0.1:{port}", url, f"{url}/302?a[]=b:1#c"]
        bad = [free_port(), f"{url}/404", f"{url}/503", f"http://localhost:{free_port()}"]
        answered = [address for address in good + bad if answers(address)]
        server.shutdown()
    assert answered == good


def test_app_that_waits_for_a_server_says_so_and_can_be_deployed(exhibit):
    port = free_port()
    exhibit.build("1")
    exhibit.deploy(wait_for=port)
    exhibit.wait_for_log(f"waiting for {port}")
    exhibit.shorten(PATIENCE_S=1)
    log = "/srv/home/.local/state/preflight/show.log"
    assert exhibit.control("health", "show") == (1, f"show waits for {port}: see {log}\n")
    assert exhibit.log().count("waiting for") == 1
    exhibit.build("2")
    exhibit.deploy(wait_for=port)
    with socket.create_server(("127.0.0.1", port)):
        exhibit.has_run("2")


def test_kill_is_reported_and_a_new_stop_timeout_applies_at_once(exhibit):
    app = f"trap 'sleep 3; echo saved; exit' TERM; {NOTE_START}; sleep 600 & wait"
    exhibit.build("1", app=app.encode())
    exhibit.deploy(stop_timeout=1)
    exhibit.has_run("1")
    exhibit.build("2", app=f"trap '' TERM; {NOTE_START}; exec sleep 600".encode())
    assert "app_killed" not in exhibit.deploy(stop_timeout=60, state="stopped")
    exhibit.wait_for_log("saved")

    exhibit.deploy(stop_timeout=1)
    exhibit.has_run("1 2")
    exhibit.build("3")
    output = exhibit.deploy(stop_timeout=1)
    assert "raise stop_timeout [app_killed]" in output
    assert "show did not close within 1 s, and was killed" in exhibit.log()


@pytest.mark.parametrize(("name", "script"), [("browser", "browser.sh"), ("player", "kiosk/a.sh")])
def test_kill_of_our_own_app_advises_no_stop_timeout(exhibit, name, script):
    exhibit.converge("linux-desktop", {"username": "kiosk"})
    frozen = f"sh -c 'trap \"\" TERM; echo frozen; exec sleep 600' /etc/preflight/{script}"
    settings = f"account=kiosk stop_timeout=1\nset -- {frozen}\n"
    exhibit.create(
        {f"etc/preflight/apps/{name}/{each}settings": settings for each in ("", "next/")}
    )
    exhibit.control("start", name)
    wait_until(lambda: "frozen\n" in exhibit.log(name))
    exhibit.control("stop", name)
    assert "and was killed\n" in exhibit.log(name)


def test_exit_with_0_is_no_crash_and_a_change_clears_the_record(exhibit):
    lines = r"printf 'one\ntwo\n\033[1mthree\a\r\n\nfour\nfour'"
    exhibit.build("1", start=f"#!/bin/sh\n[ -e ~/font ] && exec sleep 600; {lines}".encode())
    exhibit.deploy()
    result = exhibit.run("/usr/local/bin/preflight-app", "health", "show")
    assert (result.returncode, result.stdout) == (1, "")
    reason = r"keeps ending: it exited with 0 after \d+ s, 3 times in a row"
    assert re.fullmatch(rf"show {reason}; last output: two \| three \| four\n", result.stderr)
    assert exhibit.status()["crashes"] == 0

    changed = exhibit.etc / "preflight/changed"
    assert changed.stat().st_mode & 0o777 == 0o666
    (exhibit.home / "font").touch()
    changed.write_text("$(id) | repair\n")
    exhibit.shorten(HEALTHY_S=1)
    assert exhibit.control("health", "show")[0] == 0


def test_copy_started_by_hand_is_replaced_and_its_last_edit_reported(exhibit):
    write_tree(exhibit.dest, exhibit.build("1", start=b"#!/bin/sh" + APP, unsaved=b"default"))
    (exhibit.home / "starts").touch()
    os.chown(exhibit.home / "starts", UID, UID)
    copy = subprocess.Popen([*ENTER, exhibit.folder, "sh", "-c", "cd /srv/it*show; exec sh start"])
    try:
        exhibit.has_run("1")
        (exhibit.folder / "build/version").write_text("2")
        refusal = exhibit.deploy(code=1)
        assert "the folder's first deploy" in refusal
        assert "add keep" not in refusal
        assert copy.poll() is None
        exhibit.create({"preflight.yml": "warnings: {app_edits_saved: warn}"})
        output = exhibit.deploy("-v")
        exhibit.has_run("1 2")
    finally:
        copy.kill()
        copy.wait()
    assert "closed a copy of show" in output
    assert "show.saved: '/unsaved'" in output
    assert "show/unsaved  changed" in output


@needs_node
def test_browser_waits_for_its_server_but_not_for_ever(exhibit):
    port = free_port()
    exhibit.build("1", **{"server.js": SERVER})
    exhibit.deploy(command="node", args=["server.js", port], state="stopped")
    browser = 'for url; do :; done; echo "$(curl -s "$url" || echo error) $$" >>~/starts'
    write_program(exhibit.folder / "srv/browser", f"{browser}; exec sleep 600")
    inputs = {"username": "kiosk", "browser": "/srv/browser", "package": ""}
    exhibit.write("linux-browser", inputs | {"url": f"http://127.0.0.1:{port}/a?b=c:d"})
    exhibit.preflight("apply", 0)
    exhibit.control("start", "browser")
    wait_until(lambda: f"waiting for 127.0.0.1:{port}" in exhibit.log("browser"))
    exhibit.start_with(HEALTHY_S=0)
    exhibit.has_run("1")

    exhibit.control("stop", "browser")
    exhibit.control("stop", "show")
    script = exhibit.etc / "preflight/browser.sh"
    script.write_text(script.read_text().replace("WAIT_S=30", "WAIT_S=0"))
    exhibit.control("start", "browser")
    exhibit.has_run("1 error")
    exhibit.control("start", "show")
    exhibit.has_run("1 error 1")
    exhibit.wait_for_status("healthy", 0, "browser")
    exhibit.wait_for_status("healthy", 0)


def test_swap_restarts_every_app_that_runs_from_the_folder(exhibit):
    exhibit.build("1")
    exhibit.deploy()
    folder, idle = '"/srv/it\'s a show"', "set -- sh -c 'echo up; exec sleep 600'"
    others = {
        "inside": f"folder={folder}\n{idle}",
        "argument": f"{idle} --data={folder}/version",
        "beside": f"{idle} {folder}2/version",
        "off": f"folder={folder}\n{idle}",
    }
    for name, settings in others.items():
        exhibit.create({f"etc/preflight/apps/{name}/settings": f"account=kiosk\n{settings}\n"})
        exhibit.control("stop" if name == "off" else "start", name)

    def starts():
        return [exhibit.log(name).count("up\n") for name in others]

    wait_until(lambda: starts() == [1, 1, 1, 0], starts)
    exhibit.build("2")
    exhibit.deploy()
    exhibit.has_run("1 2")
    wait_until(lambda: starts() == [2, 2, 1, 0], starts)
    assert exhibit.status("inside")["crashes"] == 0
    assert exhibit.status("off")["state"] == "stopped"


@pytest.mark.parametrize(
    ("release", "separators"),
    [
        ("0c8820c", 4),
        ("76811d0", 5),
        ("0e942b5", 5),
        ("0bde79c", 5),
        ("1db43fb", 5),
        ("9313b7d", 5),
        ("4a449d3", 5),
        ("e7470c2", 5),
        ("a2cfbba", 5),
    ],
)
def test_launcher_since_0_7_keeps_its_app_and_is_replaced_at_a_restart(
    exhibit, release, separators
):
    exhibit.sign_out()
    exhibit.build("1", start=b"#!/bin/sh" + APP)
    exhibit.deploy()
    launcher = exhibit.folder / "local-bin/preflight-app"
    launcher.write_bytes(launcher_of(release))
    exhibit.sign_in()
    running = exhibit.has_run("1")
    status_file = exhibit.home / ".local/state/preflight/show.status"

    exhibit.deploy()
    exhibit.preflight("check", 0, "--exit-code")
    exhibit.shorten(HEALTHY_S=0)
    exhibit.wait_for_status("healthy", 0)
    assert (exhibit.running(), exhibit.status()["forgiven_crashes"]) == ([running], 0)
    assert status_file.read_text().splitlines()[0].count("|") == separators

    exhibit.control("restart", "show")
    exhibit.has_run("1 1")
    exhibit.wait_for_status("healthy", 0)
    assert status_file.read_text().splitlines()[0].count("|") == 5


SAVES_SLOWLY = b"""
const fs = require("fs"), child = require("child_process").spawn("sleep", ["600"]);
process.once("SIGTERM", () => setTimeout(() => {
  fs.writeSync(1, "saving\\n");
  fs.writeFileSync("save", `signal of the child: ${child.signalCode}`);
  process.exit();
}, 2000));
console.log("ready");
"""


@needs_node
def test_app_saves_undisturbed_behind_a_script_and_a_pipe(exhibit):
    exhibit.build("1", start=b"#!/bin/sh\nnode app | tee log\n", app=SAVES_SLOWLY)
    exhibit.deploy()
    exhibit.wait_for_log("ready")
    exhibit.control("stop", "show")
    assert (exhibit.dest / "save").read_text() == "signal of the child: null"


@pytest.mark.skipif(not Path("/usr/bin/python3").exists(), reason="the system has no Python")
def test_command_of_a_venv_runs_in_its_new_place(exhibit):
    exhibit.build(
        "1", **{"venv/bin/serve": b"#!/gone/venv/bin/python3\nimport sys; print(sys.prefix)"}
    )
    venv = exhibit.folder / "build/venv"
    subprocess.run(["/usr/bin/python3", "-m", "venv", "--without-pip", venv], check=True)
    exhibit.deploy(command="venv/bin/serve")
    exhibit.wait_for_log("/srv/it's a show/venv\n")


def test_starts_at_sign_in_and_after_a_crash_that_leaves_a_reporter(exhibit):
    exhibit.sign_out()
    app = f"sh -c 'printf chrome_crashpad >/proc/$$/comm; kill -STOP $$' & {NOTE_START}; wait"
    exhibit.build("1", app=app.encode(), start=f"setsid -f {AS_GRAPHICAL} sh ./app".encode())
    assert "show starts when kiosk next signs in" in exhibit.deploy("-v")
    exhibit.preflight("check", 0, "--exit-code")
    exhibit.shorten(HEALTHY_S=2)
    exhibit.sign_in()
    pid = exhibit.has_run("1")
    reporter = int(Path(f"/proc/{pid}/task/{pid}/children").read_text())
    wait_until(lambda: "crashpad" in Path(f"/proc/{reporter}/comm").read_text())
    code, output = exhibit.control("health", "show")
    assert code == 0, output
    kill_and_wait(pid)
    exhibit.has_run("1 1")
    assert not alive(reporter)
    exhibit.sign_out()
    assert exhibit.running() == []


@pytest.mark.parametrize(
    ("inputs", "message"),
    [
        ({"name": "../show"}, "name takes only"),
        ({"args": "--volume 5"}, "args is a list"),
        ({"environment": {"A;id": 1}}, "environment is a map"),
        ({"stop_timeout": 0}, "stop_timeout is a number"),
        ({"wait_for": "localhost:80800"}, "wait_for is a port"),
        ({"probe": "./check.sh --quick"}, "probe is a port"),
        ({"username": ""}, "command needs username"),
    ],
)
def test_bad_input_changes_nothing(exhibit, inputs, message):
    exhibit.build("1")
    assert f"is false: {message}" in exhibit.deploy(code=1, **inputs)
    assert not (exhibit.etc / "preflight").exists()


@pytest.mark.parametrize("restart", [False, True])
def test_kiosk_of_release_0_4_is_taken_over_without_a_second_browser(exhibit, restart):
    exhibit.sign_out()
    shutil.copytree(STORED / "kiosk_368f33d", exhibit.etc / "preflight")
    browser = 'shift $(($# - 1)); echo "$1 $$" >>/srv/home/starts; exec sleep 600'
    write_program(exhibit.folder / "srv/chromium", browser)
    exhibit.sign_in()
    old = exhibit.has_run("old")
    inputs = {"url": "new", "username": "kiosk", "browser": "/srv/chromium", "package": ""}
    exhibit.converge("linux-browser", inputs | {"restart": restart})
    exhibit.run(*AS_KIOSK, "sh", "/etc/preflight/browser.sh", **SESSION)
    if not restart:
        exhibit.has_run("old")
        assert exhibit.control("stop", "browser") == (0, "stopped browser\n")
        assert not alive(old)
        exhibit.preflight("apply", 0)
    exhibit.has_run("old new")
    assert exhibit.control("restart", "browser") == (0, "browser is started\n")
    exhibit.has_run("old new new")


def test_details_reach_the_operator_as_plain_text_until_the_next_start(exhibit):
    exhibit.build("1", start=b'#!/bin/sh\necho "$PREFLIGHT_DETAILS" >~/details\n' + APP)
    exhibit.deploy(state="stopped")
    exhibit.start_with(HEALTHY_S=0)
    exhibit.has_run("1")
    file = Path((exhibit.home / "details").read_text().strip())
    assert file.parent == exhibit.reports
    remark = 'größe "\\n" %s $(id).mp4 stutters'
    file.write_bytes(b"soft\t\x1b\xff\xc2\x9b\xf5\x80\x80\x80ware\n%s\r\nmore\n" % remark.encode())
    exhibit.wait_for_status("healthy", 0)
    expected = {"details": "software", "remark": remark, "reason": None}
    assert expected.items() <= exhibit.status().items()
    assert exhibit.control("status")[1].splitlines()[2:] == ["  software", f"  {remark}"]
    assert f" s; {remark}\n" in exhibit.control("health")[1]
    check = {"shell": {"cmd": "/usr/local/bin/preflight-app", "args": ["health"]}}
    (exhibit.folder / "play.yml").write_text(json.dumps({"health": [check], "tasks": []}))
    assert f"show: {remark}" in exhibit.preflight("health", 0)

    exhibit.control("restart", "show")
    exhibit.has_run("1 1")
    assert not file.exists()


def test_health_without_a_name_checks_the_apps_that_should_run(exhibit):
    exhibit.build("1")
    exhibit.deploy(state="stopped")
    apps = exhibit.etc / "preflight/apps"
    write_tree(apps, {"label/build": b"", "off/settings": b"", "off/stopped": b"declared"})
    code, output = exhibit.control("health")
    assert (code, "has no app that should run" in output) == (1, True)
    exhibit.start_with(HEALTHY_S=0)
    code, output = exhibit.control("health")
    assert (code, "show has been running" in output) == (0, True)
    assert exhibit.control("health", "")[0] == 1  # as from an empty variable
    write_tree(apps, {"unstarted/next/settings": b""})
    code, output = exhibit.control("health")
    assert (code, output.splitlines()[-1]) == (1, "unstarted has not been started")


@pytest.mark.parametrize("release", ["5ddf4e9", "2554447"])
def test_launcher_of_an_earlier_release_is_taken_over_by_one_apply(exhibit, release):
    exhibit.sign_out()
    exhibit.build("1", start=b"#!/bin/sh" + APP)
    exhibit.deploy()
    launcher = exhibit.folder / "local-bin/preflight-app"
    current = launcher.read_bytes()
    launcher.write_bytes(launcher_of(release))
    (exhibit.etc / "preflight/changed").unlink()
    for settings in exhibit.etc.glob("preflight/apps/show/**/settings"):
        settings.write_text(
            re.sub(r"(?m)^(stop_timeout|wait_for|probe).*\n", "", settings.read_text())
        )
    exhibit.sign_in()
    exhibit.has_run("1")
    assert "show is to be started" in exhibit.preflight("check", 0)

    launcher.unlink()  # the old one still runs
    launcher.write_bytes(current)
    exhibit.shorten(HEALTHY_S=0)
    exhibit.wait_for_status("healthy", 0)
    assert exhibit.control("health", "show")[0] == 0

    exhibit.deploy()
    exhibit.wait_for_log("supervising show")
    exhibit.preflight("check", 0, "--exit-code")
    # A crash is forgiven if it comes before the launcher has noticed the apply's change.
    token = (exhibit.etc / "preflight/changed").read_text().strip()
    wait_until(lambda: token in (exhibit.home / ".local/state/preflight/show.status").read_text())
    kill_and_wait(exhibit.has_run("1 1"))
    exhibit.has_run("1 1 1")
    assert "show has crashed in its first hour" in exhibit.control("health", "show")[1]
