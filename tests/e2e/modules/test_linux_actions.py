"""The Linux actions, run in a mount namespace with a copy of ``/etc`` and desktops of its own.

Tests that need a running systemd, a power cut or a desktop are in ``tests/e2e/vm``.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from preflight.project.actions import find_action
from preflight.project.playbook.inlined_scripts import read_action_source
from tests.support.command import preflight
from tests.support.deb_archive import DebArchive, apt_skip_reason
from tests.support.git_server import git
from tests.support.kiosk import MOUNTS, Kiosk, needs_namespaces

pytestmark = needs_namespaces


@pytest.fixture
def kiosk(tmp_path: Path) -> Kiosk:
    return Kiosk(tmp_path)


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


@pytest.mark.full_for("sddm-sddm.conf--[Autologin]\\nUser=games\\n")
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


def test_autologin_of_unknown_account_changes_nothing(kiosk: Kiosk) -> None:
    kiosk.write("linux-autologin", {"username": "nobody-of-that-name"})
    assert "no such user" in kiosk.preflight("apply", 1)
    assert not (kiosk.etc / "systemd/system/getty@tty1.service.d").exists()


def use_display_manager(kiosk, name):
    link = kiosk.etc / "systemd/system/display-manager.service"
    link.symlink_to(f"/lib/systemd/system/{name}.service")


TTY1 = "getty@tty1.service.d/autologin.conf"


def configure_consoles(kiosk, options_by_file):
    for name, options in options_by_file.items():
        text = f"[Service]\nExecStart=\nExecStart=-/sbin/agetty {options} %I\n"
        kiosk.create({f"etc/systemd/system/{name}": text})
    kiosk.write("linux-autologin", {"username": "games"})


@pytest.mark.full_for("gdm3-getty@.service.d/all.conf---noclear \\\\\\n --autologin=pi")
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


@pytest.mark.full_for("lightdm-files2")
@pytest.mark.full_for(files={"getty@tty1.service.d/autologin.conf": "--autologin games"})
@pytest.mark.full_for(files={"getty@tty1.service.d/autologin.conf.old": "--autologin pi"})
@pytest.mark.parametrize(
    ("manager", "files"),
    [
        ("", {TTY1: "--autologin pi"}),  # the action replaces it
        ("lightdm", {TTY1: "--autologin games"}),
        ("lightdm", {TTY1: "\n#ExecStart=agetty --autologin pi"}),
        ("lightdm", {TTY1: "--autologin pi", "getty@tty1.service.d/later.conf": ""}),
        ("lightdm", {f"{TTY1}.old": "--autologin pi"}),
        ("lightdm", {"getty@tty2.service.d/masked.conf": "--autologin pi"}),
    ],
)
def test_autologin_does_not_warn_of_a_harmless_console(kiosk, manager, files):
    if manager:
        use_display_manager(kiosk, manager)
    (kiosk.etc / "systemd/system/getty@tty2.service").symlink_to("/dev/null")
    configure_consoles(kiosk, files)
    assert "console_signed_in" not in kiosk.preflight("check", 0)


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


@pytest.mark.full_except(inputs={"username": "games"})
@pytest.mark.full_except(inputs={"hide_pointer": True})
@pytest.mark.full_except(message="installed: xfce")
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


@pytest.mark.full_for(action="linux-browser")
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


@pytest.mark.parametrize(
    ("path", "warns"), [("/var/run/reboot-required", False), ("/srv/own-flag", True)]
)
def test_reboot_may_depend_on_the_systems_own_request(kiosk, path, warns):
    tasks = [{"stat": {"path": path}, "register": "flag"}, {"reboot": {}, "when": "flag.exists"}]
    kiosk.create({"play.yml": json.dumps({"tasks": tasks})})
    outcome = preflight(kiosk.folder, "validate", "play.yml")
    assert (outcome.code, "[on_change_without_restart]" in outcome.err) == (0, warns)


POLICIES_OF_0_6 = """{"policies": {
  "OverrideFirstRunPage": "", "OverridePostUpdatePage": "", "DontCheckDefaultBrowser": true,
  "DisableTelemetry": true, "SkipTermsOfUse": true, "UserMessaging": {"SkipOnboarding": true}
}}
"""


AUTOPLAY = '"Permissions": {"Autoplay": {"Default": "allow-audio-video"}}'
POLICIES_OF_0_7 = POLICIES_OF_0_6.replace("true}\n", f"true}},\n  {AUTOPLAY}\n")


def test_firefox_policies_of_release_0_7_are_updated(kiosk):
    name = "etc/firefox/policies/policies.json"
    kiosk.create({name: POLICIES_OF_0_7})
    kiosk.converge("linux-browser", {"url": "page", "package": "", "browser": "firefox"})
    assert json.loads((kiosk.folder / name).read_text())["policies"]["TranslateEnabled"] is False


def test_browser_refuses_args_that_are_no_list(kiosk):
    kiosk.write("linux-browser", {"url": "page", "package": "", "args": "--lang=de"})
    assert "args is a list, such as" in kiosk.preflight("apply", 1)
    assert not (kiosk.etc / "preflight/browser.sh").exists()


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


def commit_files(repo, **files):
    """Commit a tree that consists of exactly these files."""
    git(repo.parent, "init", "-q", str(repo))
    git(repo, "rm", "-qr", "--ignore-unmatch", ".")
    for name, text in files.items():
        (repo / name).write_text(text)
    git(repo, "add", ".")
    git(repo, "commit", "-qm", "update")


def read_files(folder):
    return {path.name: path.read_text() for path in folder.iterdir() if path.is_file()}


def test_git_sync_without_reset_never_overwrites_a_local_change(kiosk):
    repo, dest = kiosk.folder / "repo", kiosk.folder / "show"
    commit_files(repo, page="1")
    kiosk.converge("linux-git-sync", {"repo": repo, "dest": dest, "reset": False})
    (dest / "page").write_text("local")
    commit_files(repo, page="2")
    for _ in range(2):
        kiosk.preflight("apply", 1)
        assert read_files(dest) == {"page": "local"}


def test_git_sync_names_and_keeps_what_it_discards(kiosk):
    repo, dest = kiosk.folder / "repo", kiosk.folder / "show"
    files = {"page": "1", "a é": "1", "film": "1"}
    commit_files(repo, **files)
    kiosk.write("linux-git-sync", {"repo": repo, "dest": dest})
    assert "discard" not in kiosk.preflight("apply", 0)
    commit_files(repo, **files, scores="0", logs="0")
    (dest / "logs").mkdir()
    for name in ("page", "scores", "logs/today", "spared"):
        (dest / name).write_text("local")
    before = sorted(dest.rglob("*"))
    output = kiosk.preflight("check", 0, "--save", "review.json")
    assert "; discards page, logs/today, scores" in output
    assert "spared" not in output
    assert sorted(dest.rglob("*")) == before
    (dest / "a é").write_text("local")
    kiosk.preflight("apply", 3, "--reviewed", "review.json")

    os.truncate(dest / "film", 20_000_001)
    store = dest / ".git/preflight-discarded"
    for number in range(1, 11):
        (store / str(number)).mkdir(parents=True)
    kiosk.preflight("check", 0, "--save", "review.json")
    kiosk.preflight("apply", 0, "--reviewed", "review.json")
    assert (store / "11/film").stat().st_size == 20_000_001
    (store / "11/film").unlink()
    assert read_files(store / "11") == dict.fromkeys(("page", "scores", "a é"), "local")
    assert read_files(store / "11/logs") == {"today": "local"}
    assert ((store / "11").stat().st_mode & 0o777, len(os.listdir(store))) == (0o700, 11)

    with (kiosk.folder / "play.yml").open("a") as playbook:
        playbook.write(f"  - file_line: {{path: {dest}/page, line: more}}\n")
    kiosk.preflight("apply", 0)
    assert "undo each other" in kiosk.preflight("check", 0)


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
