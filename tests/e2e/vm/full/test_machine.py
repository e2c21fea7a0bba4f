"""Accounts, packages, reboots and power cuts on a real Debian system."""

import signal

import pytest

from preflight.errors import ModuleError
from tests.support.vm import SHARED_VM

pytestmark = SHARED_VM

BOOTED = "systemctl is-system-running --wait | grep -qE 'running|degraded'"


def package(name, **fields):
    return {"system_package": {"packages": [{"name": name, **fields}]}}


def pause_in(vm, script):
    """Make the next run of a maintainer script create /run/paused and hang.

    The script outlives dpkg, which would otherwise start a rollback if it is signalled last.
    """
    hook = f"/run/lab-hook.{script}"
    pause = "trap : TERM; touch /run/paused; while [ -e /proc/$PPID/exe ]; do sleep 2; done"
    vm.run(f"rm -f /run/paused; echo 'rm {hook}; {pause}' >{hook}")


async def test_account_is_not_removed_while_a_service_uses_it(vm, bench):
    await bench.converge("user", name="guide", groups=["video"], password="open sesame")
    assert vm.run("id -nG guide; stat -c %U /home/guide") == "guide video\nguide"
    vm.run("systemd-run --unit tour --service-type exec --uid guide sleep 1d")
    with pytest.raises(ModuleError, match="currently used by process"):
        await bench.apply("user", name="guide", ensure="absent")
    await bench.apply("service", name="tour", state="stopped")
    await bench.converge("user", name="guide", ensure="absent", remove_home=True)
    assert "guide" not in vm.run("cat /etc/passwd; ls /home")


async def test_home_lost_to_an_interruption_is_created(vm, bench):
    vm.run("useradd --no-create-home visitor")
    await bench.converge("user", name="visitor")
    assert vm.run("stat -c %U:%G /home/visitor/.profile") == "visitor:visitor"
    assert not (await bench.check("user", name="nobody")).needs_change


async def test_lock_marker_and_hash_work_only_as_password_hash(vm, bench):
    crypted = vm.run("openssl passwd -6 sesame")
    for name, secret in (("locked", "!"), ("hashed", crypted)):
        with pytest.raises(ModuleError, match="use password_hash"):
            await bench.apply("user", name=name, password=secret)
        await bench.apply("user", name=name, password_hash=secret)
    assert vm.run("getent shadow locked hashed | cut -d: -f2").split() == ["!", crypted]


def test_new_source_is_used_and_a_review_covers_dependents(vm, project):
    vm.run("""
        mkdir -p /srv/vendor /tmp/deb/DEBIAN; cd /srv/vendor
        build() {
          printf '%s\\n' "$@" 'Version: 3.0' 'Architecture: all' 'Maintainer: nobody' \\
            'Description: test' >/tmp/deb/DEBIAN/control
          dpkg-deb -Znone --build /tmp/deb . >/dev/null
        }
        build 'Package: lab-other'
        build 'Package: lab-desktop' 'Depends: lab-other'
        for deb in *.deb; do
          dpkg-deb --field $deb
          echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"
          echo "SHA256: $(sha256sum <$deb | cut -d' ' -f1)"; echo
        done >Packages
    """)
    source = "/etc/apt/sources.list.d/vendor.list"
    vendor = {"file": {"dest": source, "content": "deb [trusted=yes] copy:/srv/vendor ./\n"}}
    project.write(vendor, {"system_package": {"packages": ["lab-other"]}})
    project.run("apply")
    assert vm.run("dpkg-query -Wf '${Version}' lab-other") == "3.0"

    project.write(package("lab-other", ensure="absent"))
    project.run("check", "--save", "before.json")
    vm.run(f"dpkg --install /srv/vendor/lab-desktop_3.0_all.deb; rm {source}")
    reviewed = ["--reviewed", "before.json", "--ignore-warning", "other_packages_removed"]
    assert "changed since the review" in project.run("apply", *reviewed, code=3)
    assert "also removes lab-desktop" in project.run("apply", code=1)
    vm.run("apt-mark auto lab-desktop")
    assert "lab-desktop" in project.run("check", "--save", "after.json")
    assert "also removes lab-desktop" in project.run("apply", "--reviewed", "after.json")
    assert vm.run("dpkg --get-selections | grep -E 'lab-(other|desktop)\\s+install' || true") == ""


def test_pin_hold_and_virtual_package_agree_with_apt(vm, project):
    vm.run("dpkg --install /srv/apt/lab-*_1.0_all.deb; apt-mark hold lab-other")
    entries = [{"name": "lab-hello", "version": "1.0"}, {"name": "lab-other", "version": "2.0"}]
    project.write(
        {"system_package": {"packages": [*entries, "ssh-server"]}},
        {"system_package": {"upgrade": True}},
    )
    project.run("apply")
    report = vm.run("""
        dpkg-query -Wf '${db:Status-Abbrev}${Version},' lab-hello lab-other
        apt-get -s install ssh-server lab-hello
        dpkg --force-hold --purge lab-hello lab-other
    """)
    assert report.startswith("ii 1.0,hi 2.0,")
    assert "openssh-server is already the newest version" in report
    assert "Inst lab-hello [1.0] (2.0" in report  # so it was the pin that kept it


def test_cancelled_installation_is_repaired_and_reported(vm, project):
    pause_in(vm, "preinst")
    project.write(package("lab-hello", version="1.0"))
    with project.start("apply") as process:
        vm.wait_for("test -e /run/paused")
        process.send(signal.SIGINT)
        assert process.end().code == 130
    vm.wait_for("! pgrep -x 'dpkg|apt-get'")
    assert "lab-hello" in vm.run("dpkg --audit || true")
    assert "repaired an interrupted package operation" in project.run("apply")
    assert vm.run("dpkg --audit; cat /usr/share/lab-hello/version") == "1.0"


def test_power_cut_keeps_finished_changes_and_dpkg_is_repaired(vm, project):
    vm.run("""
        git init -q /srv/origin; cd /srv/origin; echo welcome >page; git add page
        git -c user.name=lab -c user.email=lab@example.org commit -qm page; sync
    """)
    pause_in(vm, "postinst")
    vm.run("systemd-run dpkg --install /srv/apt/lab-other_2.0_all.deb")
    vm.wait_for("test -e /run/paused")
    sync = {
        "uses": "preflight/linux-git-sync",
        "with": {"repo": "/srv/origin", "dest": "/srv/show"},
    }
    settings = (
        {"hostname": {"name": "panel-7"}},
        {"timezone": {"name": "Europe/Lisbon"}},
        {"firewall_rule": {"name": "Web", "ports": 8080}},
    )
    vm.run("cp /etc/hosts /etc/hosts.before")
    project.write(*settings, sync)
    project.run("apply")
    vm.cut_power()
    vm.wait_for(BOOTED)
    assert vm.run("uname -n; readlink -f /etc/localtime").split() == [
        "panel-7",
        "/usr/share/zoneinfo/Europe/Lisbon",
    ]
    assert "--dport 8080" in vm.run("cat /etc/ufw/user.rules")
    vm.run("mv /etc/hosts.before /etc/hosts; echo kiosk >/etc/hostname; hostname kiosk")
    assert vm.run("cd /srv/show; git fsck; cat page") == "welcome"
    # The task's own package is installed, but apt would refuse all further work.
    assert "repaired an interrupted package operation" in project.converge(sync, package("git"))
    assert vm.run("dpkg --audit; dpkg-query -Wf '${Status}' lab-other") == "install ok installed"


def test_reboot_happens_once_and_the_run_continues(vm, project):
    boot_id = "cat /proc/sys/kernel/random/boot_id"
    before = vm.run(f"touch /run/reboot-required; {boot_id}")
    setting = {"name": "Boot setting", "file": {"dest": "/etc/panel.conf", "content": "90"}}
    restart = {
        "on_change": ["Boot setting"],
        "reboot": {"condition": "if_needed", "timeout": "10m"},
    }
    project.write(setting, restart, {"file": {"dest": "/run/after", "content": "up"}})
    with project.start("apply") as process:
        outcome = process.end()
    assert outcome.code == 0, outcome.out + outcome.err
    vm.wait_for(BOOTED)
    project.run("check", "--exit-code")
    assert vm.run(boot_id) != before
    assert vm.run("cat /run/after") == "up"
