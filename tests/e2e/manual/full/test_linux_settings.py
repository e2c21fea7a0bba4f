"""The expensive tests of ``../test_linux_settings.py``."""

import shutil

import pytest

from tests.e2e.manual.test_linux_settings import machine as machine
from tests.e2e.manual.test_linux_settings import pytestmark as pytestmark
from tests.support.pages import blocks

SYSCTL, LOCALE, MOUNT = blocks("docs/guides/linux-settings.md", "yaml")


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


@pytest.mark.skipif(not shutil.which("sysctl"), reason="sysctl is not installed")
def test_kernel_settings(machine):
    machine.run("rm -rf /etc/sysctl.d")
    machine.preflight(SYSCTL.replace("value: 80", "value: eighty"), "apply", code=1)
    assert not (machine.kiosk.etc / "sysctl.d").exists()

    machine.converge(SYSCTL)
    name = "net.ipv4.ip_unprivileged_port_start"
    assert machine.run(f"sysctl -n {name}") == "80"
    machine.run(f"sysctl -w {name}=1024")
    machine.preflight(SYSCTL, "check", "--exit-code", code=4)
    assert machine.run(f"sysctl -qp /etc/sysctl.d/zz-*; sysctl -n {name}") == "80"
