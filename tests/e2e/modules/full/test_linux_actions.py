"""The expensive tests of ``../test_linux_actions.py``."""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from preflight.project.actions import find_action
from preflight.project.playbook.inlined_scripts import read_action_source
from tests.e2e.modules.test_linux_actions import (
    TTY1,
    commit_files,
    configure_consoles,
    read_files,
    use_display_manager,
)
from tests.e2e.modules.test_linux_actions import kiosk as kiosk
from tests.e2e.modules.test_linux_actions import pytestmark as pytestmark
from tests.support.deb_archive import DebArchive, apt_skip_reason
from tests.support.git_server import git
from tests.support.kiosk import MOUNTS, Kiosk
from tests.support.processes import alive
from tests.support.waiting import wait_until


@pytest.fixture
def archive(kiosk: Kiosk, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> DebArchive:
    """Return the repository from which the kiosk installs packages."""
    if apt_skip_reason():
        pytest.skip(apt_skip_reason())
    archive = DebArchive(tmp_path / "archive", monkeypatch)
    kiosk.apt = {name: os.environ[name] for name in ("APT_CONFIG", "DPKG_ADMINDIR")}
    return archive


LIGHTDM = (
    "[LightDM]\nautologin-user=x\n[Seat:*]\r\n"
    "#autologin-user=\r\n autologin-user = old\nxserver=X\n"
)
LIGHTDM_EDITED = (
    "[LightDM]\nautologin-user=x\n[Seat:*]\r\nautologin-user=games\nautologin-user-timeout=0\n"
    "#autologin-user=\r\nxserver=X\n"
)

POLICIES_OF_0_6 = """{"policies": {
  "OverrideFirstRunPage": "", "OverridePostUpdatePage": "", "DontCheckDefaultBrowser": true,
  "DisableTelemetry": true, "SkipTermsOfUse": true, "UserMessaging": {"SkipOnboarding": true}
}}
"""

AUTOPLAY = '"Permissions": {"Autoplay": {"Default": "allow-audio-video"}}'

XFCE = {"share/xsessions/xfce.desktop": "Exec=startxfce4\n"}
SWAY = {"share/wayland-sessions/sway.desktop": "Exec=sway\n"}
LABWC = {"share/wayland-sessions/labwc.desktop": "Exec=labwc\n"}
GNOME = {"share/wayland-sessions/gnome.desktop": "Exec=/usr/bin/gnome-session\n"}
WAYFIRE = {"share/wayland-sessions/wayfire.desktop": "Exec=wayfire\n"}
PLASMA = {"share/wayland-sessions/plasma.desktop": "Exec=startplasma-wayland\n"}
PI = {
    "share/wayland-sessions/rpd-labwc.desktop": "Exec=/usr/bin/labwc-pi\n",
    "etc/xdg/labwc/autostart": "/usr/bin/lxsession-xdg-autostart\n",
    "etc/lightdm/lightdm.conf": "[Seat:*]\nautologin-session=rpd-labwc\n",
}
OWN_SWAY_CONFIG = {"home/.config/sway/config": "# include /etc/sway/config.d/*\n"}

END_LAUNCHER = "rm /etc/preflight/apps/browser/settings"


@pytest.mark.parametrize("browser", ["chromium", "firefox-esr"])
def test_browser(kiosk: Kiosk, archive: DebArchive, browser: str, request) -> None:
    archive.publish(browser, "1.0")
    server = socket.create_server(("127.0.0.1", 0))
    request.addfinalizer(server.close)
    url = f"https://127.0.0.1:{server.getsockname()[1]}/?a='b'&c=$(id)"
    overrides = {"browser": browser, "package": browser} if browser != "chromium" else {}
    inputs = {"url": url, "username": "root", "private": True, **overrides}
    if browser == "chromium":
        kiosk.check("linux-browser", inputs)
    kiosk.converge("linux-browser", inputs)
    assert archive.states() == {browser: "ii 1.0"}
    kiosk.program(browser, f'printf "%s\\n" "$@" >shown; {END_LAUNCHER}')
    entry = (kiosk.etc / "xdg/autostart/preflight-browser.desktop").read_text()
    kiosk.run(*entry.partition("Exec=")[2].split())
    first, *options, last = (kiosk.folder / "shown").read_text().splitlines()
    assert (first, last) == ("--kiosk", url)
    assert {"--incognito", "--private-window"} & set(options)
    if browser == "chromium":
        assert {"--password-store=basic", "--disk-cache-dir=/dev/null"} <= set(options)
        policies = json.loads((kiosk.etc / "chromium/policies/managed/preflight.json").read_text())
        assert policies == {"TranslateEnabled": False}
    else:
        policies = json.loads((kiosk.etc / "firefox/policies/policies.json").read_text())
        assert policies["policies"]["TranslateEnabled"] is False
        assert policies["policies"]["OverrideFirstRunPage"] == ""
        assert policies["policies"]["Permissions"] == {"Autoplay": {"Default": "allow-audio-video"}}


def test_log_outlasts_its_launcher(kiosk):
    """The dd of uutils 0.0.30 empties a file to which it has nothing to append."""
    kiosk.program("chromium", f"echo last words; {END_LAUNCHER}")
    kiosk.write("linux-browser", {"url": "page", "package": ""})
    kiosk.preflight("apply", 0)
    kiosk.run("sh", "/etc/preflight/browser.sh")
    [log] = (kiosk.folder / "srv").rglob("browser.log")
    assert "last words" in log.read_text()


def test_firefox_is_kept_out_of_its_troubleshooting_mode(kiosk):
    kiosk.program("firefox", f"echo $MOZ_DISABLE_AUTO_SAFE_MODE >shown; {END_LAUNCHER}")
    kiosk.write("linux-browser", {"url": "page", "package": "", "browser": "firefox"})
    kiosk.preflight("apply", 0)
    kiosk.run("sh", "/etc/preflight/browser.sh")
    assert (kiosk.folder / "shown").read_text() == "1\n"


def test_firefox_policies_get_autoplay_unless_they_are_the_users(kiosk):
    name, inputs = "etc/firefox/policies/policies.json", {"url": "page", "package": ""}
    kiosk.create({name: POLICIES_OF_0_6})
    kiosk.converge("linux-browser", inputs | {"browser": "firefox"})
    assert "Autoplay" in json.loads((kiosk.folder / name).read_text())["policies"]["Permissions"]
    edited = POLICIES_OF_0_6.replace('"DisableTelemetry": true', '"DisableTelemetry": false')
    kiosk.create({name: edited})
    kiosk.preflight("apply", 0)
    assert (kiosk.folder / name).read_text() == edited


@pytest.mark.parametrize(
    ("system", "package"), [("ubuntu", "chromium-browser"), ("fedora", "chromium")]
)
def test_browser_has_the_names_of_the_distribution(kiosk, archive, system, package):
    (kiosk.etc / "os-release").unlink()
    kiosk.create({"etc/os-release": f"ID={system}\n"})
    archive.publish(package, "1.0")
    kiosk.program("chromium-browser", "echo started")
    kiosk.converge("linux-browser", {"url": "page"})
    assert archive.states() == {package: "ii 1.0"}
    for name in ("id", "uname"):
        (kiosk.folder / "bin" / name).symlink_to(shutil.which(name))
    start = f"PATH={kiosk.folder}/bin /bin/sh /etc/preflight/browser.sh show"
    assert kiosk.run("sh", "-c", start).stdout.startswith("started\n")


def test_session_has_one_browser_that_restarts_on_request_and_ends_with_the_display(kiosk):
    log, display = kiosk.folder / "log", kiosk.folder / "wayland-1"
    kiosk.create({**SWAY, "log": ""})
    kiosk.program("chromium", f'shift $(($# - 1)); echo "$1 $$" >>{log}; exec /bin/sleep 600')
    kiosk.program("sleep", "exec /bin/sleep 0.1")

    def apply(url, **inputs):
        kiosk.write("linux-browser", {"url": url, "package": "", **inputs})
        kiosk.preflight("apply", 0)

    apply("old")
    hook = (kiosk.etc / "sway/config.d/preflight.conf").read_text().strip()
    session = {"XDG_RUNTIME_DIR": str(kiosk.folder), "WAYLAND_DISPLAY": display.name}

    def starts():
        return [line.split() for line in log.read_text().splitlines()]

    with socket.socket(socket.AF_UNIX) as compositor, contextlib.chdir(kiosk.folder):
        compositor.bind(display.name)
    try:
        # Like the launcher of Raspberry Pi OS, this one exits at once.
        kiosk.run("sh", "-c", f"{hook} >/dev/null 2>&1 &", **session)
        wait_until(starts)
        kiosk.run("sh", "/etc/preflight/browser.sh", **session)
        apply("new")
        assert [url for url, *_ in starts()] == ["old"]
        missing = {"url": "new", "package": "", "restart": True, "browser": "chromum"}
        kiosk.write("linux-browser", missing)
        assert "the old browser keeps running" in kiosk.preflight("apply", 1)
        os.kill(int(starts()[0][1]), 0)
        assert "chromum" not in (kiosk.etc / "preflight/browser.sh").read_text()
        apply("new", restart=True)
        wait_until(lambda: len(starts()) == 2)
        kiosk.write("linux-browser", {"url": "newer", "package": "", "restart": True})
        kiosk.preflight("check", 0, "--save", "review.json")
        kiosk.preflight("apply", 0, "--reviewed", "review.json")
        wait_until(lambda: len(starts()) == 3)
        assert (
            "next start"
            not in (kiosk.folder / "srv/.local/state/preflight/browser.log").read_text()
        )
    finally:
        display.unlink()
    assert kiosk.run("flock", "/srv/.local/state/preflight/browser.lock", "true").returncode == 0
    assert not alive(int(starts()[-1][1]))
    assert [url for url, *_ in starts()] == ["old", "new", "newer"]


@pytest.mark.parametrize("renamed", [False, True])
def test_browser_clears_a_foreign_lock_and_restarts_with_the_new_url(kiosk, renamed):
    script = kiosk.etc / "preflight/browser.sh"
    for url in ("new", "old"):
        kiosk.write("linux-browser", {"url": url, "package": ""})
        kiosk.preflight("apply", 0)
        shutil.copy(script, kiosk.folder / url)
    lock = kiosk.folder / "chromium/SingletonLock"
    lock.parent.mkdir()
    lock.symlink_to(f"{'old-name' if renamed else os.uname().nodename}-812")
    show = 'shift $(($# - 1)); echo "$1" >>shown'
    kiosk.program("chromium", f"{show}; mv new {script} || {END_LAUNCHER}")
    kiosk.run("sh", str(script), XDG_CONFIG_HOME=str(kiosk.folder))
    assert (kiosk.folder / "shown").read_text().split() == ["old", "new"]
    assert lock.is_symlink() != renamed


def test_browser_reports_an_unknown_account(kiosk):
    kiosk.write("linux-browser", {"url": "page", "package": "", "username": "kisok"})
    warning = "Look for the account: there is no account kisok"
    for command, warns in (("check", False), ("apply", True), ("check", True)):
        output = kiosk.preflight(command, 0)  # the first check has changes pending, so it waits
        assert "there is no account kisok" in output
        assert any("warning" in line and warning in line for line in output.splitlines()) == warns
        assert "ignored" not in output


def test_screen(kiosk: Kiosk) -> None:
    kiosk.check("linux-screen", {})
    kiosk.converge("linux-screen", {})
    kiosk.program("xset", 'echo "$*"')
    entry = (kiosk.etc / "xdg/autostart/preflight-screen.desktop").read_text()
    settings = {"GSETTINGS_BACKEND": "keyfile", "XDG_CONFIG_HOME": str(kiosk.folder / "config")}
    settings["GSETTINGS_SCHEMA_DIR"] = str(kiosk.folder / "host/glib-2.0/schemas")
    result = kiosk.run(*entry.partition("Exec=")[2].split(), DISPLAY=":9", **settings)
    assert (result.stdout, result.stderr) == ("s off\ns noblank\n-dpms\n", "")
    if shutil.which("gsettings"):
        keyfile = (kiosk.folder / "config/glib-2.0/settings/keyfile").read_text()
        assert "[org/gnome/desktop/session]\nidle-delay=0\n" in keyfile
    sleep = kiosk.run("systemd-analyze", "cat-config", "systemd/sleep.conf").stdout
    assert "\nAllowSuspend=no\n" in sleep


# Stands in for gjs and mutter: it answers with $STATE, and prints the layout that is requested.
MUTTER = """
const [, , , code, ...ARGV] = process.argv;
const call_sync = (name, path, kind, method, args) => method == "GetCurrentState"
  ? { recursiveUnpack: () => JSON.parse(process.env.STATE) }
  : console.log(JSON.stringify(args.value));
class Variant { constructor(type, value) { this.value = value; } }
const imports = { gi: { Gio: { DBus: { session: { call_sync } } }, GLib: { Variant } } };
eval(code);
"""


def test_screen_under_gnome(kiosk):
    kiosk.create({"mutter.js": MUTTER, "cursor-theme": ""})
    kiosk.program("journalctl", "! mkdir asked 2>/dev/null && touch ready && echo started")
    kiosk.program("gjs", '[ -e ready ] || echo too early; exec node mutter.js "$@"')
    kiosk.program("busctl", 'echo "$STATE"')
    kiosk.program(
        "sleep", '[ $1 = 1 ] || mkdir slept || { rmdir slept; kill "$PPID"; }'
    )  # allow two rounds
    kiosk.program(
        "gsettings",
        """[ "$3" != cursor-theme ] || case $1 in
        get) cat $3 ;; set) echo "'$4'" >$3 ;; reset) : >$3 ;; esac""",
    )
    modes = [
        ["small", 800, 600, 60, 1, [1], {}],
        ["4k", 3840, 2160, 60, 2, [1, 2], {"is-current": True}],
    ]
    monitors = [[[name], modes, {}] for name in "ABC"]

    def sign_in(layout):
        areas = [[x, y, 2, turn, name == "A", [[name]], {}] for name, x, y, turn in layout]
        state = json.dumps([7, monitors, areas, {"layout-mode": 1}])
        session = {"XDG_CURRENT_DESKTOP": "ubuntu:GNOME", "WAYLAND_DISPLAY": "wayland-9"}
        home = session["XDG_RUNTIME_DIR"] = str(kiosk.folder)
        return kiosk.run("sh", "/etc/preflight/screen.sh", STATE=state, HOME=home, **session).stdout

    kiosk.write("linux-screen", {"rotate": 90, "hide_pointer": True})
    kiosk.preflight("apply", 0)
    rotated = [("A", 0, 0, 3), ("B", 1080, 0, 3), ("C", 0, 1920, 3)]
    areas = [[x, y, 2, turn, name == "A", [[name, "4k", {}]]] for name, x, y, turn in rotated]
    request = sign_in([("A", 0, 0, 0), ("B", 1920, 0, 0), ("C", 0, 1080, 0)])
    assert json.loads(request) == [7, 1, areas, {}]
    assert sign_in(rotated) == ""
    theme = (kiosk.folder / "cursor-theme").read_text().strip("'\n")
    assert (kiosk.folder / ".icons" / theme / "cursors/pointer").read_bytes().startswith(b"Xcur")

    kiosk.write("linux-screen", {})
    kiosk.preflight("apply", 0)
    assert sign_in(rotated) == ""
    assert (kiosk.folder / "cursor-theme").read_text() == ""


def test_git_sync(kiosk: Kiosk) -> None:
    repo, dest = kiosk.folder / "repo", kiosk.folder / "there" / "show"
    git(kiosk.folder, "init", "-q", "-b", "main", str(repo))

    def commit(text: str) -> str:
        (repo / "page").write_text(text)
        git(repo, "add", ".")
        git(repo, "commit", "-q", "-m", text)
        return git(repo, "rev-parse", "HEAD")

    first = commit("one")
    inputs: dict[str, object] = {"repo": repo, "dest": dest, "clean": True}
    assert f"{dest}: would be cloned" in kiosk.check("linux-git-sync", inputs)
    kiosk.converge("linux-git-sync", inputs)
    second = commit("two")
    assert f"{dest}: {first} → {second}" in kiosk.check("linux-git-sync", inputs)
    (dest / "page").write_text("edited")
    assert f"would be discarded for commit {second[:12]}" in kiosk.check("linux-git-sync", inputs)
    kiosk.preflight("apply", 0)
    assert (dest / "page").read_text() == "two"
    (dest / "page").write_text("three")
    (dest / "more").touch()
    assert "; deletes 1 untracked: more" in kiosk.check("linux-git-sync", inputs)
    kiosk.preflight("apply", 0)
    assert sorted(path.name for path in dest.iterdir()) == [".git", "page"]
    kiosk.write("linux-git-sync", {**inputs, "ref": first})
    kiosk.preflight("apply", 0)
    assert (dest / "page").read_text() == "one"
    kiosk.write("linux-git-sync", {**inputs, "ref": "v9"})
    output = kiosk.preflight("check", 1)
    assert f"{repo} has no branch or tag named v9" in output
    assert "unless" not in output
    kiosk.write("linux-git-sync", {**inputs, "dest": kiosk.folder})
    assert "is neither empty nor a Git repository" in kiosk.preflight("apply", 1)


def truncate_files(folder, pattern):
    """Empty files, as a power cut does to those that were not flushed."""
    for path in folder.glob(pattern):
        if path.is_file():
            path.write_text("")


@pytest.mark.parametrize("lost", ["**/*", ".git/objects/*/*", ".git/index", ".git/HEAD"])
def test_git_sync_repairs_a_damaged_checkout(kiosk, lost):
    repo, outer = kiosk.folder / "repo", kiosk.folder / "outer"
    commit_files(repo, page="welcome")
    commit_files(outer, notes="untouched")
    dest = outer / "it's a show"
    inputs = {"repo": repo, "dest": dest}
    kiosk.converge("linux-git-sync", inputs)
    truncate_files(dest, lost)
    (dest / "untracked").write_text("kept")
    kiosk.write("linux-git-sync", {**inputs, "reset": False})
    assert "apply once with reset: true" in kiosk.preflight("apply", 1)
    kiosk.converge("linux-git-sync", inputs)
    assert read_files(dest) == {"page": "welcome", "untracked": "kept"}
    assert read_files(outer) == {"notes": "untouched"}
    assert list(dest.glob(".git/damaged.*/objects"))
    git(dest, "fsck")


@pytest.mark.parametrize("step", ["fetch", "checkout"])
@pytest.mark.parametrize("reset", [False, True])
def test_git_sync_completes_an_interrupted_update(kiosk, step, reset):
    repo, dest = kiosk.folder / "repo", kiosk.folder / "show"
    inputs = {"repo": repo, "dest": dest, "reset": reset}
    commit_files(repo, page="1", removed="1", settings="default")
    kiosk.converge("linux-git-sync", inputs)
    (dest / "settings").write_text("local")
    commit_files(repo, page="2", added="2", settings="default")
    damage = ": >page; : >added" if step == "checkout" else ": >.git/index"
    crash = f"{damage}; : >.git/index.lock; kill -KILL $PPID; exit 1"
    kiosk.program("git", f'case "$*" in *" {step} "*) {crash} ;; esac; exec /usr/bin/git "$@"')
    kiosk.preflight("apply", 1)
    (kiosk.folder / "bin/git").unlink()
    commit_files(repo, page="3", settings="default")
    kiosk.converge("linux-git-sync", inputs)
    assert read_files(dest) == {"page": "3", "settings": "default" if reset else "local"}


def test_git_sync_follows_submodules(kiosk):
    repo, theme, font, dest = (kiosk.folder / name for name in ("repo", "theme", "font", "show"))
    (kiosk.etc / "gitconfig").write_text('[protocol "file"]\nallow = always\n')
    add = ("-c", "protocol.file.allow=always", "submodule", "-q", "add")
    for folder in (repo, theme, font):
        commit_files(folder, page=folder.name)
    git(theme, *add, "../font")
    git(theme, "commit", "-qm", "add")
    git(repo, *add, "../theme", "a theme")
    git(repo, "commit", "-qm", "add")
    inputs = {"repo": repo, "dest": dest}
    kiosk.converge("linux-git-sync", {**inputs, "submodules": False})
    assert not read_files(dest / "a theme")
    away = theme.rename(kiosk.folder / "away")
    kiosk.write("linux-git-sync", inputs)
    assert "a theme is empty" in kiosk.preflight("apply", 0)
    away.rename(theme)
    kiosk.converge("linux-git-sync", inputs)
    assert read_files(dest / "a theme/font") == {"page": "font"}
    commit_files(theme, page="2")
    git(repo / "a theme", "pull", "-q")
    git(repo, "commit", "-qam", "update")
    kiosk.preflight("apply", 0)
    assert read_files(dest / "a theme") == {"page": "2"}
    assert not (dest / "a theme/font").exists()
    git(repo, "mv", "a theme", "moved")
    git(repo, "commit", "-qm", "move")
    (dest / "a theme/page").write_text("local")
    kiosk.write("linux-git-sync", {**inputs, "reset": False})
    kiosk.preflight("apply", 1)
    assert read_files(dest / "a theme") == {"page": "local"}
    assert "a theme/page" in kiosk.check("linux-git-sync", inputs)
    kiosk.converge("linux-git-sync", inputs)
    assert read_files(dest / ".git/preflight-discarded/1") == {"page": "local"}
    assert read_files(dest / "moved") == {"page": "2"}
    assert not (dest / "a theme").exists()


def test_network_writes_nothing_without_network_manager(kiosk: Kiosk) -> None:
    kiosk.write("linux-network", {"interface": "lo"})
    if not shutil.which("nmcli"):
        assert "install the package network-manager" in kiosk.preflight("check", 1)
        assert "install the package network-manager" in kiosk.preflight("apply", 1)
    play = kiosk.folder / "play.yml"
    alone = play.read_text()
    play.write_text(alone.replace("tasks:\n", "tasks:\n  - shell: {cmd: install-it}\n"))
    kiosk.preflight("check", 4, "--exit-code")

    play.write_text(alone)
    kiosk.program("nmcli", "exit 8")
    output = kiosk.preflight("apply", 1)
    assert "NetworkManager is not running" in output
    assert "network-trial" not in output
    assert not (kiosk.etc / "network-trial").exists()

    kiosk.program("nmcli", "exit 0")
    kiosk.create({"etc/network-trial/lo.undone": "the machine restarted"})
    output = kiosk.preflight("check", 4, "--exit-code")
    assert "The last trial was undone: the machine restarted" in output
    assert "Try the settings" in output


@pytest.mark.parametrize(
    ("manager", "file", "before", "after"),
    [
        ("lightdm", "lightdm/lightdm.conf", LIGHTDM, LIGHTDM_EDITED),
        ("sddm", "sddm.conf", "", "[Autologin]\nUser=games\n"),
        (
            "gdm3",
            "gdm3/daemon.conf",
            "# x\n\n[daemon]\nWaylandEnable=false\n",
            "# x\n\n[daemon]\nAutomaticLoginEnable=true\nAutomaticLogin=games\n"
            "WaylandEnable=false\n",
        ),
        (
            "",
            "systemd/system/getty@tty1.service.d/autologin.conf",
            "",
            "[Service]\nExecStart=\nExecStart=-/sbin/agetty --autologin games --noclear %I $TERM\n",
        ),
    ],
)
def test_autologin(kiosk: Kiosk, manager: str, file: str, before: str, after: str) -> None:
    path = kiosk.etc / file
    if before:
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(before.encode())
        path.chmod(0o640)
    if manager:
        link = kiosk.etc / "systemd/system/display-manager.service"
        link.symlink_to(f"/lib/systemd/system/{manager}.service")
    inputs = {"username": "games"}
    if manager == "lightdm":
        output = kiosk.check("linux-autologin", inputs)
        assert f"/etc/{file}: games is to be signed in" in output
    kiosk.converge("linux-autologin", inputs)
    assert path.read_bytes().decode() == after
    assert not before or path.stat().st_mode & 0o777 == 0o640
    if "getty" in file:
        assert kiosk.systemd_accepts("getty@tty1.service", file.removeprefix("systemd/system/"))


@pytest.mark.parametrize(
    ("manager", "file", "options"),
    [
        ("lightdm", TTY1, "--autologin pi"),
        ("gdm3", "getty@.service.d/all.conf", "--noclear \\\n --autologin=pi"),
        ("", "getty@tty1.service.d/override.conf", "-a pi"),
        ("", "serial-getty@ttyS0.service", "--autologin 'pi'"),
    ],
)
def test_autologin_gives_the_task_that_ends_another_sign_in(kiosk, manager, file, options):
    if manager:
        use_display_manager(kiosk, manager)
    configure_consoles(kiosk, {file: options})
    output = " ".join(kiosk.preflight("apply", 0).split())
    task = re.search(r" pi still signs in .*? add the task '(.*?)'", output)[1]
    assert options in (kiosk.etc / "systemd/system" / file).read_text()
    play = kiosk.folder / "play.yml"
    play.write_text(play.read_text().replace("tasks:\n", f"tasks:\n  - {task}\n"))
    assert "console_signed_in" not in kiosk.preflight("apply", 0)


def test_autologin_makes_the_display_manager_start_at_boot(kiosk):
    use_display_manager(kiosk, "lightdm")
    default = kiosk.etc / "systemd/system/default.target"
    default.unlink(missing_ok=True)
    default.symlink_to("/lib/systemd/system/multi-user.target")
    kiosk.program("systemctl", 'exec /bin/systemctl --root=/ "$@"')
    kiosk.converge("linux-autologin", {"username": "games"})
    assert default.readlink().name == "graphical.target"


@pytest.mark.parametrize(
    ("installed", "expected"),
    [(["lxqt"], "lxqt"), (["lxqt", "plasma"], "plasma"), (["a", "b"], "")],
)
def test_autologin_gives_sddm_a_session(kiosk, installed, expected):
    use_display_manager(kiosk, "sddm")
    kiosk.create({f"share/xsessions/{name}.desktop": "" for name in installed})
    if expected:
        kiosk.converge("linux-autologin", {"username": "games"})
        assert f"\nSession={expected}\n" in (kiosk.etc / "sddm.conf").read_text()
    else:
        kiosk.write("linux-autologin", {"username": "games"})
        assert "set it to one of a b" in kiosk.preflight("apply", 1)


@pytest.mark.parametrize(
    ("manager", "action", "inputs", "message"),
    [
        ("lightdm", "autologin", {"username": "games", "session": "xfec"}, "installed: xfce"),
        ("gdm3", "autologin", {"username": "games", "session": "xfce"}, "no effect with gdm3"),
        ("lightdm", "autologin", {"username": "root"}, "does not sign root in"),
        ("", "autologin", {"username": "games"}, "games has no login shell"),
        ("", "browser", {"url": "file:///no/page#top", "package": ""}, "no file /no/page, so"),
        ("", "desktop", {"desktop": "labwc"}, "labwc is not installed"),
        ("", "desktop", {"hide_pointer": True}, "the pointer stays visible"),
    ],
)
def test_input_that_would_have_no_effect_is_reported(kiosk, manager, action, inputs, message):
    if manager:
        use_display_manager(kiosk, manager)
    pam = "auth required pam_succeed_if.so user != root\n"
    kiosk.create({**XFCE, "etc/pam.d/lightdm-autologin": pam})
    kiosk.write(f"linux-{action}", inputs)
    output = kiosk.preflight("check", 0)
    assert message in output
    assert "ignored" not in output


@pytest.mark.parametrize(
    ("action", "inputs"),
    [
        ("linux-browser", {"url": "page", "package": ""}),
        ("linux-app", {"name": "show", "username": "games", "command": "sleep"}),
    ],
)
def test_welcome_screens_of_gnome_are_turned_off(kiosk, action, inputs):
    kiosk.create({"share/glib-2.0/schemas/org.gnome.shell.gschema.xml": ""})
    kiosk.program("glib-compile-schemas", 'cat "$1"/*.override >/srv/compiled')
    kiosk.converge(action, inputs)
    assert "welcome-dialog-last-shown-version" in (kiosk.folder / "srv/compiled").read_text()
    for wizard in ("first", "upgrade"):
        unit = kiosk.etc / f"systemd/user/gnome-initial-setup-{wizard}-login.service"
        assert unit.readlink() == Path("/dev/null")


def test_report_names_the_packages_that_apt_only_recommends(kiosk, archive):
    archive.publish("pfone", "1.0", Recommends="pfextra")
    kiosk.create({"play.yml": "tasks: [{system_package: {packages: [pfone]}}]"})
    for command in ("check", "apply"):
        assert "recommended, but left out: pfextra" in kiosk.preflight(command, 0)


POLICIES_OF_0_7 = POLICIES_OF_0_6.replace("true}\n", f"true}},\n  {AUTOPLAY}\n")


def test_firefox_policies_of_release_0_7_are_updated(kiosk):
    name = "etc/firefox/policies/policies.json"
    kiosk.create({name: POLICIES_OF_0_7})
    kiosk.converge("linux-browser", {"url": "page", "package": "", "browser": "firefox"})
    assert json.loads((kiosk.folder / name).read_text())["policies"]["TranslateEnabled"] is False


@pytest.mark.parametrize(
    ("manager", "files", "inputs", "expected"),
    [
        ("lightdm", XFCE | SWAY, {}, "x11"),
        ("lightdm", XFCE | WAYFIRE | PI, {"ROTATE": "90"}, "labwc-pi"),
        ("gdm3", XFCE | GNOME, {}, "gnome"),
        ("gdm3", GNOME, {"ROTATE": "90", "HIDE_POINTER": "true"}, "gnome"),
        ("sddm", PLASMA, {}, "refused\ncannot keep the screen on"),
        ("sddm", PLASMA, {"SCREEN": "false"}, "plasma"),
        ("getty", LABWC, {}, "labwc"),
        ("getty", SWAY | OWN_SWAY_CONFIG, {}, "add the line"),
        ("getty", WAYFIRE, {}, "wayfire.desktop is not supported"),
        ("getty", WAYFIRE, {"DESKTOP": "cage"}, "cage"),
        ("getty", {"share/xsessions/dwm.desktop": "Exec=dwm\n"}, {}, "does not run"),
    ],
)
def test_desktop_is_detected(tmp_path, manager, files, inputs, expected):
    action: Any = read_action_source(find_action("preflight/linux-desktop", tmp_path)).data
    script = action["tasks"][0]["shell"]["args"][1]
    script = re.sub(r"(?<=[ =])/(?:usr/)?(?=share|etc)", f"{tmp_path}/", script)
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    functions = f"readlink() {{ echo {manager}; }}; getent() {{ echo :::::{tmp_path}/home; }}\n"
    env = {**os.environ, "SCREEN": "true", "ROTATE": "0", "HIDE_POINTER": "false", **inputs}
    output = subprocess.check_output(["sh", "-c", functions + script], env=env, text=True)
    assert output == f"{expected}\n" if " " not in expected else expected in output


def test_unsupported_desktop_is_refused_before_any_change(kiosk):
    kiosk.create(WAYFIRE)
    kiosk.write("linux-screen", {})
    assert "wayfire.desktop is not supported" in kiosk.preflight("apply", 1)
    assert not (kiosk.etc / "preflight").exists()
    kiosk.preflight("apply", 0, "--tags", "packages")


def test_updates_with_dnf(kiosk):
    text = find_action("preflight/linux-updates", kiosk.folder).read_text()
    tasks = [task for task in yaml.safe_load(text)["tasks"] if "==" in task.get("when", "")]
    files = [{"file": task["file"]} for task in tasks if "file" in task]
    (kiosk.etc / "os-release").unlink()
    play = {"vars": {"start": 23, "end": 4, "reboot": True}, "tasks": files}
    kiosk.create({"etc/os-release": "ID=fedora\nVERSION_ID=43\n", "play.yml": json.dumps(play)})
    kiosk.preflight("apply", 0)
    assert "reboot_command = shutdown -r 04:00\n" in (kiosk.etc / "dnf/automatic.conf").read_text()
    units = {"timer": "[Timer]\nOnCalendar=6:00\n", "service": "[Service]\nExecStart=/bin/true\n"}
    kiosk.create({f"etc/systemd/system/dnf5-automatic.{kind}": units[kind] for kind in units})
    assert kiosk.systemd_accepts("dnf5-automatic.timer", "dnf5-automatic.timer.d/preflight.conf")


@pytest.mark.parametrize(
    ("start", "end", "window"),
    [(2, 5, "02:00~03:30"), (23, 3, "23:00~01:00"), (4, 4, "04:00~16:00")],
)
def test_snaps_refresh_in_the_update_window(kiosk, start, end, window):
    text = find_action("preflight/linux-updates", kiosk.folder).read_text()
    tasks = [task for task in yaml.safe_load(text)["tasks"] if "snaps" in task["name"]]
    kiosk.create({"play.yml": json.dumps({"vars": {"start": start, "end": end}, "tasks": tasks})})
    timer = kiosk.folder / "timer"
    kiosk.program("snap", f'[ "$1" = get ] && exec cut -d= -f2 {timer}; echo "$*" >{timer}')
    kiosk.preflight("apply", 0)
    assert timer.read_text() == f"set system refresh.timer={window}\n"
    kiosk.preflight("check", 0, "--exit-code")


@pytest.mark.parametrize(
    ("saver", "session"),
    [("swayidle", {"WAYLAND_DISPLAY": "wayland-9"}), ("xscreensaver", {"DISPLAY": ":987"})],
)
def test_screen_stops_the_screen_saver(kiosk, saver, session):
    kiosk.write("linux-screen", {})
    kiosk.preflight("apply", 0)
    shutil.copy("/bin/cat", kiosk.folder / "bin" / saver)
    kiosk.program("xset", "exit 0")
    kiosk.program("gsettings", "exit 1")
    kiosk.program("sleep", 'kill "$PPID"')  # end the loop
    script = f"""
        mkfifo started; {saver} started & exec 3>started
        sh /etc/preflight/screen.sh; exec 3>&-; wait $!; echo $?
    """
    alone = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
    result = kiosk.run(*alone, "sh", "-c", script, **session)
    assert result.stdout == f"{128 + signal.SIGTERM}\n"


def test_git_sync_without_reset_never_overwrites_a_local_change(kiosk):
    repo, dest = kiosk.folder / "repo", kiosk.folder / "show"
    commit_files(repo, page="1")
    kiosk.converge("linux-git-sync", {"repo": repo, "dest": dest, "reset": False})
    (dest / "page").write_text("local")
    commit_files(repo, page="2")
    for _ in range(2):
        kiosk.preflight("apply", 1)
        assert read_files(dest) == {"page": "local"}


def test_git_sync_reports_lfs_placeholders_and_hands_over_new_parents(kiosk):
    repo, home = kiosk.folder / "repo", kiosk.folder / "home/kiosk"
    home.mkdir(parents=True)
    os.chown(home, 4321, 4321)
    pointer = f"version https://git-lfs.github.com/spec/v1\noid sha256:{'0' * 64}\nsize 9\n"
    commit_files(repo, film=pointer, **{".gitattributes": "film filter=lfs\n"})
    (kiosk.etc / "gitconfig").write_text("")
    kiosk.program("git-lfs", "exit 1")
    kiosk.write("linux-git-sync", {"repo": repo, "dest": home / ".local/show"})
    kiosk.preflight("apply", 0, "--ignore-warning", "lfs_pointer")
    assert "install the package git-lfs" in kiosk.preflight("check", 1)
    assert (home / ".local").stat().st_uid == 4321


def test_network_keeps_the_wifi_password_private(kiosk, monkeypatch):
    (kiosk.folder / "local-sbin").mkdir()
    monkeypatch.setitem(MOUNTS, "local-sbin", "/usr/local/sbin")
    kiosk.program("nmcli", "echo unmanaged")  # ends the apply before the trial
    kiosk.create({"etc/network-trial/lo": "psk=former-word\n"})
    kiosk.write("linux-network", {"interface": "lo", "ssid": "Museum", "password": "rosebud 1"})
    output = kiosk.preflight("check", 0, "-v") + kiosk.preflight("apply", 1, "-v")
    assert "NetworkManager does not manage lo" in output
    assert not re.search("rosebud|former-word", output)
    settings = kiosk.etc / "network-trial/lo"
    assert "psk=rosebud\\s1\n" in settings.read_text()
    assert settings.stat().st_mode & 0o777 == 0o600
