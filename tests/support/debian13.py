"""Start machines from the "debian13" lab, with a real GNOME or labwc on virtual monitors.

A machine is the lab's file tree under an overlay in memory, in namespaces of its own. It has no
network: each connection to its port on 127.0.0.1 is handed to an ``sshd -i`` inside. It has a
system bus and a journal, but no service manager or display manager, so a script starts the session.
Its accounts are root and ``admin``, who may use sudo. All of this needs root.

For a manual trial, this runs a command, or a shell, in a project whose only target is ``lab``::

    python -m tests.support.debian13 --desktop gnome --monitors 2 -- preflight screenshot -t lab

There, ``$LAB_ENTER COMMAND`` runs as root on the machine, which ends with the trial.
"""

from __future__ import annotations

import argparse
import json
import os
import shlex
import socket
import subprocess
import sys
import tempfile
import threading
from contextlib import suppress
from pathlib import Path
from typing import Self

from tests.support.labs import require_lab
from tests.support.waiting import wait_until

TIMEOUT_S = 240.0  # the desktops and browsers draw without a GPU
SCREEN_SIZE = (1280, 720)  # of each monitor; labwc's virtual ones have no other default
_ENVIRONMENT = {
    "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    "LANG": "C.UTF-8",
}

# The machine's first process. When its stdin closes, it exits, and the kernel ends all the others.
_BOOT = """\
set -e
umask 022
ip link set lo up
hostname kiosk
mkdir memory
mount -t tmpfs -o mode=755 tmpfs memory
cd memory
mkdir upper work root
mount -t overlay overlay -o "lowerdir=$1/root,upperdir=upper,workdir=work" root
cd root
install -m 644 ../../key.pub etc/ssh/authorized_keys
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 -o ro cgroup2 sys/fs/cgroup # the journal needs it
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/{null,zero,full,random,urandom,tty,fd,stdin,stdout,stderr} dev
mkdir -p dev/pts run/{sshd,dbus,user} var/log/journal
mkdir -m 1777 dev/shm run/lock tmp/.X11-unix
mount -t devpts -o newinstance,ptmxmode=666,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . mnt # the browsers' sandboxes do not work in a chroot
cd /
hash -r
umount --lazy /mnt

echo kiosk >/etc/hostname
echo '127.0.0.1 localhost kiosk' >/etc/hosts
: >/etc/resolv.conf
dbus-uuidgen >/etc/machine-id
echo 'AuthorizedKeysFile /etc/ssh/authorized_keys' >/etc/ssh/sshd_config.d/lab.conf
useradd --create-home admin
echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
rm /usr/share/dbus-1/system-services/* # they need systemd or hardware
dbus-daemon --system --fork
printf '%s\\n' '[Journal]' ReadKMsg=no Audit= >/etc/systemd/journald.conf
mkdir -p /run/systemd/journal
touch /run/systemd/journal/flushed # so it writes a file for each account
/usr/lib/systemd/systemd-journald &>/var/log/journald.log &
echo ready
exec bash -c 'cat; exit' # a short command line, which no pgrep matches
"""

_USE_RUST_TOOLS = """\
ln -sf /usr/lib/cargo/bin/sudo /usr/bin/sudo
cp -sf /usr/lib/cargo/bin/coreutils/* /usr/bin/
"""

# The lab has GNOME Shell, but not gnome-session, whose package has this file.
_OFFER_ONLY_GNOME = """\
rm -f /usr/share/wayland-sessions/*
echo Exec=gnome-session >/usr/share/wayland-sessions/gnome.desktop
"""

_PRETEND_TO_BE_BOOTED = """\
mkdir -p /run/systemd/system
fonts='fonts-noto-color-emoji fonts-liberation fonts-noto-core fonts-wqy-microhei'
for package in kbd squeekboard va-driver-all $fonts; do
  dpkg -s $package || printf '%s\\n' "Package: $package" 'Status: install ok installed' \\
    'Version: 1' 'Architecture: all' 'Maintainer: lab' 'Description: none' '' >>/var/lib/dpkg/status
done
"""

_START_SESSION = """\
dbus-daemon --session --fork --address="$DBUS_SESSION_BUS_ADDRESS"
unset WAYLAND_DISPLAY
"""
_COMPOSITORS = {
    "gnome": """\
# Without GDM, a banner about the screen lock would cover the page.
install -D /dev/null ~/.local/share/gnome-shell/lock-warning-shown
pipewire &
until [ -S "$XDG_RUNTIME_DIR/pipewire-0" ]; do sleep 0.1; done
wireplumber &
for _ in $(seq "$MONITORS"); do set -- "$@" --virtual-monitor "$SIZE"; done
exec gnome-shell --headless --wayland --no-x11 "$@"
""",
    "labwc": "WLR_BACKENDS=headless WLR_RENDERER=pixman WLR_HEADLESS_OUTPUTS=$MONITORS exec labwc",
}
_IS_READY = {
    "gnome": "journalctl -qb MESSAGE_ID=f3ea493c22934e26811cd62abe8e203a "
    '_PID="$(pgrep -nx -U "$USER" gnome-shell)" | grep -q .',
    "labwc": "wlr-randr",
}
# labwc runs its own autostart file. On GNOME, this does the job of gnome-session.
_AUTOSTART = """\
cat /etc/xdg/autostart/preflight-*.desktop | sed -n 's/^Exec=//p' |
  while read -r command; do sh -c "$command" & done
wait
"""


class Debian13:
    """A fresh machine, as a context manager. ``folder`` receives its SSH key.

    ``desktop`` is "gnome" or "labwc", and starts at :meth:`sign_in`. With ``rust_tools``, uutils
    and sudo-rs replace GNU's coreutils and sudo.
    """

    def __init__(self, folder: Path, desktop: str = "labwc", *, rust_tools: bool = False) -> None:
        self.desktop = desktop
        self.key = folder / "key"
        self._folder = folder
        self._has_rust_tools = rust_tools
        self._logins: list[subprocess.Popen] = []

    def __enter__(self) -> Self:
        self._boot(require_lab("debian13"))
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        self._server = threading.Thread(target=self._serve_ssh, daemon=True)
        self._server.start()
        if self.desktop == "gnome":
            self.run(_OFFER_ONLY_GNOME)
        if self._has_rust_tools:
            self.run(_USE_RUST_TOOLS)
        return self

    def __exit__(self, *_: object) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._server.join()
        self._listener.close()
        self._unshare.communicate(timeout=TIMEOUT_S)
        for login in self._logins:
            login.wait(TIMEOUT_S)

    def host(self, name: str) -> dict[str, object]:
        """Return the machine's entry for an inventory."""
        return {
            "name": name,
            "transport": "ssh",
            "address": "127.0.0.1",
            "port": self.port,
            "username": "admin",
            "private_key": str(self.key),
            "host_key_policy": "insecure",
        }

    def run(self, script: str, user: str | None = None) -> str:
        """Run a script as root, or in the session of ``user``. It must succeed. Return stdout."""
        done = self.try_run(script, user)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout.strip()

    def try_run(self, script: str, user: str | None = None) -> subprocess.CompletedProcess[str]:
        """Like :meth:`run`, for a script that may fail."""
        return subprocess.run(
            [*self.enter, *(self._as_user(user) if user else []), "sh", "-ec", script],
            env=_ENVIRONMENT,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
        )

    def start(self, script: str, user: str | None = None) -> None:
        """Start a script in the background, with its output in the machine's journal."""
        self.run(f"setsid -f systemd-cat sh -c {shlex.quote(script)}", user)

    def wait_for(self, script: str, user: str | None = None) -> None:
        """Wait until a script succeeds."""
        wait_until(
            lambda: self.try_run(script, user).returncode == 0,
            lambda: f"{script} still fails:\n{self.run('journalctl -n 40')}",
            TIMEOUT_S,
            poll_s=0.2,
        )

    def sign_in(self, user: str = "visitor", *, monitors: int = 1) -> None:
        """Start the desktop and what preflight has added to it. A missing account is created."""
        self.run(f"id {user} || useradd --create-home {user}")
        self.run(f"install -d -m 700 -o {user} -g {user} /run/user/$(id -u {user})")
        self.wait_for("test -S /run/systemd/journal/stdout")
        settings = "MONITORS={} SIZE={}x{}\n".format(monitors, *SCREEN_SIZE)
        self.start(settings + _START_SESSION + _COMPOSITORS[self.desktop], user)
        self.wait_for(_IS_READY[self.desktop], user)
        if self.desktop == "gnome":
            self.start(_AUTOSTART, user)

    def mark_display_manager_as_installed(self) -> None:
        """Give ``linux-autologin`` the desktop's usual display manager to configure."""
        unit = "gdm.service" if self.desktop == "gnome" else "lightdm.service"
        self.run(
            f"ln -s /usr/lib/systemd/system/{unit} /etc/systemd/system/display-manager.service"
        )
        if self.desktop == "gnome":
            self.run("install -D -m 644 /dev/null /etc/gdm3/daemon.conf")

    def stand_in_for_systemd(self) -> None:
        """Let ``linux-kiosk`` start its session, without the packages for consoles and fonts."""
        script = Path(__file__).with_name("kiosk_systemctl.sh")
        (self.root / "usr/bin/systemctl").write_text(script.read_text())
        self.run(_PRETEND_TO_BE_BOOTED)
        self.wait_for("test -S /run/systemd/journal/stdout")

    def sign_out(self, user: str = "visitor") -> None:
        """End all processes of an account on this machine."""
        self.wait_for(f"! pkill -KILL -U {user}")
        self.run(f"rm -rf /run/user/$(id -u {user})")

    def _boot(self, lab: Path) -> None:
        self._folder.mkdir(parents=True, exist_ok=True)
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.key], check=True)
        namespaces = ["--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup"]
        self._unshare = subprocess.Popen(
            ["unshare", *namespaces, "--kill-child", "bash", "-c", _BOOT, "boot", lab],
            cwd=self._folder,
            env=_ENVIRONMENT,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        assert self._unshare.stdout.readline() == b"ready\n", "the machine did not start"
        first_pid = int(subprocess.check_output(["pgrep", "-P", str(self._unshare.pid)]))
        self.enter = ["nsenter", f"--target={first_pid}", *namespaces]
        """The start of a command line that runs on the machine."""
        self.root = Path(f"/proc/{first_pid}/root")
        """The machine's files. An absolute link in there leads out of the machine."""

    def _serve_ssh(self) -> None:
        sshd = [*self.enter, "/usr/sbin/sshd", "-i", "-E", "/var/log/sshd.log"]
        with suppress(OSError):  # the listener was shut down
            while True:
                with self._listener.accept()[0] as client:
                    login = subprocess.Popen(sshd, stdin=client, stdout=client, env=_ENVIRONMENT)
                    self._logins.append(login)

    def _as_user(self, user: str) -> list[str]:
        _, _, uid, gid, _, home, _ = self.run(f"getent passwd {user}").split(":")
        return [
            *("setpriv", f"--reuid={uid}", f"--regid={gid}", "--init-groups", "env", "-C", home),
            f"HOME={home}",
            f"USER={user}",
            f"XDG_RUNTIME_DIR=/run/user/{uid}",
            f"DBUS_SESSION_BUS_ADDRESS=unix:path=/run/user/{uid}/bus",
            f"XDG_CURRENT_DESKTOP={'GNOME' if self.desktop == 'gnome' else 'labwc:wlroots'}",
            "XDG_SESSION_TYPE=wayland",
            "WAYLAND_DISPLAY=wayland-0",
        ]


def write_inventory(folder: Path, **machines: Debian13) -> None:
    """Make ``folder`` a project whose targets are the machines."""
    hosts = [machine.host(name) for name, machine in machines.items()]
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))


def main() -> int:
    parser = argparse.ArgumentParser(description="Run a command beside a Debian 13 machine.")
    parser.add_argument("--desktop", choices=_COMPOSITORS, help="sign visitor in to this desktop")
    parser.add_argument("--monitors", type=int, default=1)
    parser.add_argument("--rust-tools", action="store_true", help="use uutils and sudo-rs")
    parser.add_argument("--apply", type=os.path.abspath, help="a playbook, for before the sign-in")
    parser.add_argument("command", nargs="*", default=["bash"])
    args = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as project,
        Debian13(Path(project), args.desktop or "labwc", rust_tools=args.rust_tools) as machine,
    ):
        write_inventory(Path(project), lab=machine)
        os.environ["LAB_ENTER"] = shlex.join(machine.enter)
        os.environ["PATH"] = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
        if args.apply:
            Path(project, "play.yml").write_bytes(Path(args.apply).read_bytes())
            subprocess.run(["preflight", "apply", "play.yml"], cwd=project, check=True)
        if args.desktop:
            machine.sign_in(monitors=args.monitors)
        return subprocess.call(args.command, cwd=project)


if __name__ == "__main__":
    sys.exit(main())
