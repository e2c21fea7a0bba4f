"""The inputs of linux-kiosk, and the warning of the other actions that leads to it."""

import json

import pytest

from tests.support.command import preflight
from tests.support.kiosk import MOUNTS, Kiosk, needs_namespaces

pytestmark = needs_namespaces

PAGE = {"url": "http://127.0.0.1/"}


@pytest.mark.full_except(inputs={"username": "a b"})
@pytest.mark.full_except(message="needs url")
@pytest.mark.full_except(inputs={"media_folder": "."})
@pytest.mark.parametrize(
    ("inputs", "message"),
    [
        ({"username": "a b"}, "username takes only"),
        ({"url": "htps://127.0.0.1/"}, "url must be a valid URL"),
        ({"url": "http://staff:mu#seum@127.0.0.1/"}, "encode that with urlencode"),
        ({**PAGE, "allowed_urls": "example.org"}, "allowed_urls must be a list"),
        ({"allowed_urls": ["example.org"]}, "needs url"),
        ({**PAGE, "forget_visitors": True, "idle_minutes": 0}, "needs idle_minutes"),
        ({**PAGE, "media_folder": "srv"}, "set only one of"),
        ({"media_folder": "."}, "a folder of its own"),
        ({"media_folder": "srv", "refresh_seconds": 9}, "needs url or site_folder"),
        ({"args": ["--mute"]}, "args needs url"),
        ({**PAGE, "args": ["--incognito"]}, "remove it from args"),
    ],
)
def test_bad_input_is_refused(tmp_path, inputs, message):
    kiosk = Kiosk(tmp_path)
    kiosk.write("linux-kiosk", inputs)
    assert message in kiosk.preflight("check", 1)


@pytest.fixture
def fit_machine(tmp_path, monkeypatch):
    """A machine that seems to have systemd and labwc, with a folder of pictures to show."""
    kiosk = Kiosk(tmp_path)
    (tmp_path / "run/systemd/system").mkdir(parents=True)
    monkeypatch.setitem(MOUNTS, "run", "/run")
    kiosk.program("labwc", "echo labwc 0.8.3")
    kiosk.program("sudo", "exit 1")
    kiosk.create({"films/a.png": "a"})
    kiosk.write("linux-kiosk", {"username": "visitor", "media_folder": "films"})
    return kiosk


@pytest.mark.parametrize("by", ["group", "sudoers"])
def test_visitors_never_get_an_administrators_account(fit_machine, by):
    with (fit_machine.etc / "passwd").open("a") as accounts:
        accounts.write("visitor:x:60556:60556::/srv:/bin/sh\n")
    if by == "group":
        with (fit_machine.etc / "group").open("a") as groups:
            groups.write("wheel:x:60557:visitor\n")
    else:
        fit_machine.program("sudo", "echo '    (root) ALL'")
    assert "visitor is an administrator" in fit_machine.preflight("check", 1)


def test_own_app_on_the_machine_is_not_replaced(fit_machine):
    fit_machine.create({"etc/preflight/apps/player/next/settings": "set -- mpv\n"})
    assert "would replace your own app player" in fit_machine.preflight("check", 1)


def write_project(folder, inputs, *tasks):
    host = {"name": "pc", "address": "127.0.0.1", "platform": {"os": "linux", "arch": "amd64"}}
    kiosk = {"uses": "preflight/linux-kiosk", "with": inputs}
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))
    (folder / "play.yml").write_text(json.dumps({"become": True, "tasks": [kiosk, *tasks]}))
    (folder / "site/dist").mkdir(parents=True)
    (folder / "site/dist/index.html").write_text("Hello")
    (folder / "site/dist/a.png").write_text("a")


@pytest.mark.parametrize(
    ("inputs", "missing"),
    [
        ({"site_folder": "site"}, "site/index.html"),
        ({"site_folder": "typo"}, "typo"),
        ({"media_folder": "typo"}, "typo"),
    ],
)
def test_missing_content_is_found_without_a_machine(tmp_path, inputs, missing):
    write_project(tmp_path, inputs)
    outcome = preflight(tmp_path, "validate", "play.yml")
    assert outcome.code == 2
    assert missing in outcome.err


@pytest.mark.full_for("media_folder-clock-False")
@pytest.mark.parametrize(
    ("kind", "name", "is_refused"),
    [
        ("media_folder", "player", True),
        ("media_folder", "clock", False),
        ("site_folder", "player", False),
    ],
)
def test_own_app_cannot_share_the_name_of_the_kiosks(tmp_path, kind, name, is_refused):
    app = {"name": name, "username": "kiosk", "command": "mpv"}
    write_project(tmp_path, {kind: "site/dist"}, {"uses": "preflight/linux-app", "with": app})
    outcome = preflight(tmp_path, "validate", "play.yml")
    assert outcome.code == (2 if is_refused else 0)
    assert ("rename your app" in outcome.err) == is_refused


@pytest.mark.parametrize("starter", [None, "profile", "display manager"])
def test_desktop_that_nothing_starts_draws_a_warning(tmp_path, starter):
    kiosk = Kiosk(tmp_path)
    sign_in = "etc/systemd/system/getty@tty1.service.d/autologin.conf"
    kiosk.create({sign_in: "ExecStart=-/sbin/agetty --autologin games %I"})
    kiosk.create({"share/wayland-sessions/labwc.desktop": "Exec=labwc"})
    if starter == "profile":
        kiosk.create({"etc/profile.d/start.sh": "exec labwc"})
    elif starter:
        (kiosk.etc / "systemd/system/display-manager.service").symlink_to("lightdm.service")
    kiosk.write("linux-screen", {})
    assert ("will show games's shell" in kiosk.preflight("apply", 0)) == (starter is None)


@pytest.mark.parametrize(
    ("url", "args", "is_readable"),
    [
        ("http://staff:{{ secret('key') | urlencode }}@127.0.0.1/", [], False),
        ("http://staff:{{ secret('key') }}@127.0.0.1/", ["--disable-extensions"], True),
        ("http://127.0.0.1/?key={{ secret('key') | b64encode }}", [], True),
    ],
)
def test_only_a_secret_that_stays_in_the_address_is_refused(tmp_path, url, args, is_readable):
    write_project(tmp_path, {"url": url, "args": args, "idle_minutes": 0})
    project = json.loads((tmp_path / "preflight.yml").read_text())
    project["secrets"] = {"entries": {"key": {"file": "key.age"}}}
    (tmp_path / "preflight.yml").write_text(json.dumps(project))
    (tmp_path / "key.age").touch()
    outcome = preflight(tmp_path, "validate", "play.yml")
    assert outcome.code == (2 if is_readable else 0), outcome.err
    assert ("[readable_secret]" in outcome.err) == is_readable
    assert "set mode" not in outcome.err


def test_file_as_media_folder_gets_no_advice_about_a_module(tmp_path):
    write_project(tmp_path, {"media_folder": "site/dist/a.png"})
    assert "; put it into a folder" in preflight(tmp_path, "validate", "play.yml").err
