"""The inputs of linux-kiosk, and the warning of the other actions that leads to it."""

import pytest

from tests.support.kiosk import MOUNTS, Kiosk, needs_namespaces

pytestmark = needs_namespaces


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
