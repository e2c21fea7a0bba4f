"""The inputs of linux-kiosk, and the warning of the other actions that leads to it."""

import pytest

from tests.support.kiosk import Kiosk, needs_namespaces

pytestmark = needs_namespaces

PAGE = {"url": "http://127.0.0.1/"}


@pytest.mark.parametrize(
    ("inputs", "message"),
    [
        ({"username": "a b"}, "username takes only"),
        ({"url": "htps://127.0.0.1/"}, "url is a web address"),
        ({**PAGE, "allowed_urls": "example.org"}, "are lists"),
        ({"allowed_urls": ["example.org"]}, "need url"),
        ({**PAGE, "forget_visitors": True, "idle_minutes": 0}, "needs idle_minutes"),
    ],
)
def test_bad_input_is_refused(tmp_path, inputs, message):
    kiosk = Kiosk(tmp_path)
    kiosk.write("linux-kiosk", inputs)
    assert message in kiosk.preflight("check", 1)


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
