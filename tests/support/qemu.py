"""Run the Debian image that ``tests/labs/vm.sh`` builds.

That script runs this file to boot the image once and save a snapshot, so only the standard library
is available here. Tests resume the snapshot on a disk overlay and never write to the lab. The guest
has no network access; its SSH port is forwarded from 127.0.0.1.
"""

from __future__ import annotations

import json
import shlex
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

TIMEOUT_S = 900
"""Upper limit for any wait. Software emulation on a busy machine is very slow."""

# norandmaps lets QEMU reuse translated code across processes.
_KERNEL_ARGUMENTS = (
    "root=/dev/vda rw quiet console=ttyS0 net.ifnames=0 mitigations=off no_timer_check "
    "norandmaps cryptomgr.notests noresume fsck.mode=skip systemd.default_timeout_start_sec=600"
)


class VirtualMachine:
    """A QEMU guest, used as a context manager. Its disk and console log are in ``folder``."""

    def __init__(self, lab: Path, folder: Path, *, resume: bool = True) -> None:
        self.key = lab / "key"
        self._lab = lab
        self._folder = folder
        self._resume = resume
        self._clock_offset_s = 0.0
        self._address = ""  # QEMU's default, 10.0.2.15
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.port = listener.getsockname()[1]

    def __enter__(self) -> VirtualMachine:
        base = self._lab / ("overlay.qcow2" if self._resume else "disk.raw")
        create = ["qemu-img", "create", "-qf", "qcow2", "-b", base, "-F", base.suffix[1:]]
        subprocess.run([*create, self._folder / "overlay.qcow2"], check=True)
        self._sockets = tempfile.TemporaryDirectory()  # ``folder`` can be too long for a socket
        self._qemu, self._stopping = None, False
        self._supervisor = threading.Thread(target=self._supervise, daemon=True)
        self._supervisor.start()
        try:
            while self._qmp("query-status")["status"] == "inmigrate":
                time.sleep(0.1)
            self._qmp("cont")
            self.wait_for("true")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping = True
        while self._supervisor.is_alive():
            if self._qemu:
                self._qemu.kill()
            self._supervisor.join(0.1)
        self._sockets.cleanup()

    def run(self, script: str) -> str:
        """Run a shell script as root, stopping at the first error, and return its output."""
        result = self._ssh(f"set -e\n{script}")
        assert result.returncode == 0, f"{script}\n{result.stdout}{result.stderr}"
        return result.stdout.strip()

    def write(self, path: str, content: str) -> None:
        """Write a file in the guest, creating its parent directories."""
        self.run(
            f"printf %s {shlex.quote(content)} | install -Dm644 /dev/stdin {shlex.quote(path)}"
        )

    def wait_for(self, condition: str) -> None:
        """Wait until the guest accepts SSH logins and a shell command succeeds."""
        deadline = time.monotonic() + TIMEOUT_S
        while (result := self._ssh(condition)).returncode != 0:
            assert self._supervisor.is_alive(), "QEMU exited"
            assert time.monotonic() < deadline, f"timed out: {condition}\n{result.stderr}"
            time.sleep(1)

    def set_clock(self, moment: str) -> None:
        """Set the guest's clock, also for later boots, to a time that ``date`` understands."""
        self._clock_offset_s = int(self.run(f"date -s {shlex.quote(moment)} +%s")) - time.time()

    def cut_power(self, returns_at: str = "") -> None:
        """Restart the guest, losing all data not yet written to disk, and wait for the boot.

        ``returns_at`` is its address after the boot, if that is another one.
        """
        boot_id = "cat /proc/sys/kernel/random/boot_id"
        previous = self.run(boot_id)
        self._address = returns_at or self._address
        self._qmp("quit")
        self.wait_for(f'[ "$({boot_id})" != {previous} ] && [ ! -e /run/nologin ]')

    def forward_to(self, address: str) -> None:
        """Lead ``port`` to another address of the guest, in 10.0.2.0/24, also for later boots."""
        self._address = address
        self._ssh("", "-O", "exit")
        for line in (f"remove tcp:127.0.0.1:{self.port}", f"add {self._forwarding()}"):
            self._qmp("human-monitor-command", **{"command-line": f"hostfwd_{line}"})

    def screenshot(self, path: Path) -> None:
        """Save the screen as a ``.png`` or ``.ppm`` file."""
        self._qmp("screendump", filename=str(path), format=path.suffix[1:])

    def save_snapshot(self) -> None:
        """Stop the guest and save its memory next to its disk overlay."""
        self._ssh("", "-O", "exit")
        self._qmp("stop")
        self._qmp("migrate", uri=f"exec:cat >{shlex.quote(str(self._folder / 'memory'))}")
        while (status := self._qmp("query-migrate")["status"]) != "completed":
            assert status != "failed", "QEMU could not save the snapshot"
            time.sleep(0.2)
        self._stopping = True
        self._qmp("quit")
        self._supervisor.join()

    def _supervise(self) -> None:
        """Start a new QEMU for each boot, which is much quicker than a reset under emulation."""
        resume = self._resume
        while not self._stopping:
            self._qemu = subprocess.Popen(self._command(resume), stdin=subprocess.DEVNULL)
            if self._qemu.wait() != 0:
                return
            resume = False

    def _forwarding(self) -> str:
        return f"tcp:127.0.0.1:{self.port}-{self._address}:22"

    def _command(self, resume: bool) -> list[str]:
        desktop = self._lab.name == "vm-desktop"
        clock = time.gmtime(time.time() + self._clock_offset_s)
        options = {
            "accel": "tcg",
            "cpu": "Nehalem",
            "m": "3072" if desktop else "512",
            "vga": "std" if desktop else "none",
            "display": "none",
            "rtc": time.strftime("base=%Y-%m-%dT%H:%M:%S", clock),
            "kernel": self._lab / "kernel",
            "initrd": self._lab / "initrd",
            "append": _KERNEL_ARGUMENTS,
            "drive": f"file={self._folder}/overlay.qcow2,if=virtio,cache=unsafe",
            "device": "virtio-rng-pci",
            "nic": f"user,model=virtio-net-pci,restrict=on,hostfwd={self._forwarding()}",
            "serial": f"file:{self._folder}/console.log",
            "qmp": f"unix:{self._sockets.name}/qmp,server=on,wait=off",
            "action": "reboot=shutdown",
        }
        if resume:
            options["incoming"] = f"exec:cat {shlex.quote(str(self._lab / 'memory'))}"
        # setpriv ends QEMU even if the test process is killed.
        command = ["setpriv", "--pdeathsig", "KILL", "qemu-system-x86_64", "-nodefaults"]
        for name, value in options.items():
            command += [f"-{name}", str(value)]
        if desktop:  # two sound cards, so that there is an output to choose
            command += ["-audio", "none,model=hda,id=silent", "-device", "AC97,audiodev=silent"]
        return command

    def _qmp(self, command: str, **arguments: object) -> dict:
        with socket.socket(socket.AF_UNIX) as monitor, monitor.makefile() as lines:
            while monitor.connect_ex(f"{self._sockets.name}/qmp"):
                assert self._supervisor.is_alive(), "QEMU exited"
                time.sleep(0.1)
            replies = (
                reply for reply in map(json.loads, lines) if reply.keys() & {"return", "error"}
            )
            for name, values in (("qmp_capabilities", {}), (command, arguments)):
                monitor.sendall(json.dumps({"execute": name, "arguments": values}).encode())
                reply = next(replies, {})  # "quit" may close the socket without a reply
                assert "error" not in reply, reply
            return reply.get("return", {})

    def _ssh(self, script: str, *flags: str) -> subprocess.CompletedProcess[str]:
        options = (
            "BatchMode=yes IdentityAgent=none StrictHostKeyChecking=no LogLevel=error "
            "UserKnownHostsFile=/dev/null ConnectTimeout=20 ControlMaster=auto ControlPersist=yes"
        )
        command = ["ssh", "-F", "none", "-i", self.key, "-p", str(self.port), *flags]
        command += ["-S", f"{self._sockets.name}/ssh", *(f"-o{pair}" for pair in options.split())]
        return subprocess.run(
            [*command, "root@127.0.0.1", script],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            timeout=TIMEOUT_S,
            check=False,
        )


def _create_snapshot(lab: Path) -> None:
    with VirtualMachine(lab, lab, resume=False) as machine:
        machine.wait_for("systemctl is-system-running --wait | grep -qE 'running|degraded'")
        # Lingering keeps the user managers running, which makes every login quicker.
        machine.run("loginctl enable-linger root admin; apt-get update; sync")
        machine.save_snapshot()


if __name__ == "__main__":
    _create_snapshot(Path(sys.argv[1]).resolve())
