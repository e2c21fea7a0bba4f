"""The expensive tests of ``../test_linux_kiosk.py``."""

import json
from zipfile import ZipFile

import pytest

from tests.e2e.modules.test_linux_kiosk import fit_machine as fit_machine
from tests.e2e.modules.test_linux_kiosk import pytestmark as pytestmark
from tests.support.command import preflight
from tests.support.kiosk import MOUNTS, Kiosk

PAGE = {"url": "http://127.0.0.1/"}


def write_project(folder, inputs, *tasks):
    host = {"name": "pc", "address": "127.0.0.1", "platform": {"os": "linux", "arch": "amd64"}}
    kiosk = {"uses": "preflight/linux-kiosk", "with": inputs}
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))
    (folder / "play.yml").write_text(json.dumps({"become": True, "tasks": [kiosk, *tasks]}))
    (folder / "site/dist").mkdir(parents=True)
    (folder / "site/dist/index.html").write_text("Hello")
    (folder / "site/dist/a.png").write_text("a")


@pytest.mark.parametrize("kind", ["site_folder", "media_folder"])
def test_bundle_has_the_folder(tmp_path, kind):
    write_project(tmp_path, {kind: "site/dist"})
    outcome = preflight(tmp_path, "stage", "play.yml")
    assert (outcome.code, "warning" in outcome.err) == (0, False), outcome.err
    with ZipFile(tmp_path / outcome.out.strip()) as bundle:
        assert any(name.endswith("dist/a.png") for name in bundle.namelist())


def test_bundle_is_refused_if_the_url_names_a_folder_of_the_project(tmp_path):
    write_project(tmp_path, {"url": "site/dist"})
    outcome = preflight(tmp_path, "stage", "play.yml")
    assert (outcome.code, "[kiosk_url_is_file]" in outcome.err) == (2, True)
    assert not [*tmp_path.rglob("*.zip")]


def test_private_media_are_deployed_and_advice_names_no_param_of_sync(tmp_path, monkeypatch):
    (tmp_path / "run/systemd/system").mkdir(parents=True)
    monkeypatch.setitem(MOUNTS, "run", "/run")
    kiosk = Kiosk(tmp_path)
    kiosk.program("labwc", "echo labwc 0.8.3")  # a check only looks for these two
    kiosk.program("mpv", "true")
    kiosk.create({"films/a.png": "a", "films/private.png": "b"})
    kiosk.write("linux-kiosk", {"media_folder": "films"})
    (tmp_path / "films/a.png").chmod(0o644)
    (tmp_path / "films/private.png").chmod(0o600)
    output = kiosk.preflight("check", 0, "--skip-tags", "packages")
    assert "private_source" not in output
    assert "(new content hidden)" in output
    assert "show_diff" not in output
    (tmp_path / "films/more").symlink_to(tmp_path)
    output = kiosk.preflight("check", 0, "--skip-tags", "packages")  # the copy waits for a change
    assert "replace it with a copy; or remove it" in output


def test_stage_advises_no_exclude(tmp_path):
    write_project(tmp_path, {"media_folder": "site/dist"})
    (tmp_path / "site/dist/more").symlink_to(tmp_path / "site")
    assert "replace it with a copy; or remove it" in preflight(tmp_path, "stage", "play.yml").err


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


def test_own_app_on_the_machine_is_not_replaced(fit_machine):
    fit_machine.create({"etc/preflight/apps/player/next/settings": "set -- mpv\n"})
    assert "would replace your own app player" in fit_machine.preflight("check", 1)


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
