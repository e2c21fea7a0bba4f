"""The expensive tests of ``../test_linux_settings.py``."""

import shutil

import pytest

from tests.e2e.manual.test_linux_settings import LOCALE, MOUNT
from tests.e2e.manual.test_linux_settings import machine as machine
from tests.e2e.manual.test_linux_settings import pytestmark as pytestmark


@pytest.mark.skipif(not shutil.which("update-locale"), reason="locales is not installed")
def test_locale(machine):
    machine.run(
        "mount -t tmpfs none /usr/lib/locale; : >/etc/locale.gen; rm -f /etc/default/locale"
    )
    machine.converge(LOCALE)
    assert machine.run(". /etc/default/locale; LC_ALL=$LANG date -d 2030-03-01 +%A") == "Freitag"


def test_mount(machine):
    def with_disk(name, kind="tmpfs"):
        return MOUNT.replace("LABEL=films", name).replace("ext4", kind)

    comment = "# LABEL=old /srv/films ext4 defaults 0 2\n"
    (machine.kiosk.etc / "fstab").write_text(comment)
    missing = with_disk("/dev/no-such-disk", "ext4")
    assert "is not connected" in machine.preflight(missing, "apply", code=1)

    mounted = "findmnt --noheadings --output SOURCE,VFS-OPTIONS --raw /srv/films"
    machine.converge(with_disk("first"))
    machine.converge(with_disk("first").replace("defaults", "ro"))
    assert machine.run(mounted) == "first ro,relatime"
    machine.converge(with_disk("second"))
    assert machine.run(mounted) == "second rw,relatime"
    line = "second /srv/films tmpfs defaults,nofail 0 2\n"
    assert (machine.kiosk.etc / "fstab").read_text() == comment + line
    machine.run("umount /srv/films")
    machine.preflight(with_disk("second"), "check", "--exit-code", code=4)
