"""Run an OpenSSH server on a loopback port, with its own keys and accounts.

As root, it gets pid and mount namespaces with a private ``/etc``: its processes can't signal
others, and all die with it. Pid 1 has process group 0, as in a container. For other users, the
server runs unisolated under their account.
"""

from __future__ import annotations

import os
import pwd
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Generator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

import asyncssh

from preflight.targets.posix.kill import MARK
from tests.support.private_etc import copy_etc
from tests.support.waiting import TIMEOUT_S, wait_until

SSHD = shutil.which("sshd") or "/usr/sbin/sshd"
SUDO = shutil.which("sudo")
PASSWORD = 'it\'s a "$HOME" \\ pässword; 秘密'
"""The password of ``asks`` and ``plain``, full of shell metacharacters."""

ACCOUNTS = {"free": 47001, "asks": 47002, "plain": 47003}
"""Test accounts: ``free`` has passwordless sudo, ``asks`` needs a password, ``plain`` has no sudo.
"""

_ENTER = r"""
set -e
mkdir -p /run/sshd
mount --bind "$1/etc" /etc
[ ! -d "$1/var-lib" ] || mount --bind "$1/var-lib" /var/lib
exec "$2" -D -e -f "$3"
"""


def sshd_skip_reason() -> str:
    """Return why sshd can't run here, or an empty string."""
    if not os.access(SSHD, os.X_OK):
        return "sshd is not installed: apt-get install openssh-server"
    return ""


def accounts_skip_reason() -> str:
    """Return why the test accounts can't be created here, or an empty string."""
    if sshd_skip_reason():
        return sshd_skip_reason()
    if os.getuid() != 0:
        return "needs root: the accounts are in a copy of /etc in a namespace"
    probe = ["unshare", "--mount", "--pid", "--fork", "--mount-proc", "true"]
    result = subprocess.run(probe, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    return f"no namespaces here: {result.stderr.strip()}" if result.returncode else ""


def sudo_skip_reason() -> str:
    """Return why become can't be tested here, or an empty string."""
    return accounts_skip_reason() or ("" if SUDO else "sudo is not installed: apt-get install sudo")


@dataclass(frozen=True)
class ServerProcess:
    """A process that runs in the server's namespace; ``pid`` is the number outside of it."""

    pid: int
    command: str
    marked: bool
    session: int


@dataclass
class Sshd:
    """A running server."""

    folder: Path
    port: int
    process: subprocess.Popen[bytes]
    host_key: asyncssh.SSHKey
    isolated: bool
    address: str = "127.0.0.1"
    _pid_namespace: str = field(default="", repr=False)

    @property
    def key_file(self) -> Path:
        """The private key that every account accepts."""
        return self.folder / "client_key"

    @property
    def me(self) -> str:
        """The default account for tests."""
        return "free" if self.isolated else pwd.getpwuid(os.getuid()).pw_name

    def home(self, account: str) -> Path:
        """Return the account's home folder."""
        return self.folder / "home" / account

    def known_hosts(self, name: str = "known_hosts") -> Path:
        """Write a ``known_hosts`` file for this server and return its path."""
        path = self.folder / name
        line = self.host_key.export_public_key("openssh").decode().split(" ", 2)
        path.write_text(
            f"[{self.address}]:{self.port} {line[0]} {line[1].strip()}\n", encoding="ascii"
        )
        return path

    def processes(self) -> list[ServerProcess]:
        """List the target's processes, except for sshd itself."""
        processes: list[ServerProcess] = []
        for entry in Path("/proc").iterdir():
            if not entry.name.isdigit() or int(entry.name) == self.process.pid:
                continue
            try:
                if self.isolated and os.readlink(entry / "ns/pid") != self._namespace():
                    continue
                state = (entry / "stat").read_bytes().rpartition(b") ")[2][:1]
                session = os.getsid(int(entry.name))
                command = (entry / "cmdline").read_bytes().replace(b"\0", b" ").decode().strip()
                marked = f"{MARK}=".encode() in (entry / "environ").read_bytes()
            except OSError:
                continue
            is_sshd = command.startswith("sshd") or SSHD in command
            if state not in b"ZX" and (marked or (self.isolated and not is_sshd)):
                processes.append(ServerProcess(int(entry.name), command, marked, session))
        return processes

    def ops(self) -> list[ServerProcess]:
        """List the processes that belong to the engine's operations."""
        return [process for process in self.processes() if process.marked]

    def cut(self) -> None:
        """Kill every connection on the server's side, but keep listening."""
        self.signal_connections(signal.SIGKILL)

    def signal_connections(self, number: int, account: str = "") -> None:
        """Signal the server's processes for the connections of one account, or of all."""
        for entry in Path("/proc").iterdir():
            if entry.name.isdigit() and int(entry.name) > 1 and self._is_connection(entry, account):
                with suppress(ProcessLookupError):
                    os.kill(int(entry.name), number)

    def power_off(self) -> None:
        """End all processes of an isolated server, and keep its files."""
        init = Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text()
        os.kill(int(init), signal.SIGKILL)  # unshare exits once the namespace is empty
        self.process.wait(TIMEOUT_S)
        self._pid_namespace = ""

    def power_on(self) -> None:
        """Start again. If the server's folder now has ``var-lib``, that becomes ``/var/lib``."""
        log = self.folder / "sshd.log"
        with log.open("wb") as out:
            self.process = subprocess.Popen(
                self.process.args, stdin=subprocess.DEVNULL, stdout=out, stderr=out
            )
        assert _wait_listening(self.process, self.port, log), log.read_text()

    def _is_connection(self, entry: Path, account: str) -> bool:
        try:
            command = (entry / "cmdline").read_bytes()
            ours = self.isolated and os.readlink(entry / "ns/pid") == self._namespace()
        except OSError:
            return False
        is_of_account = command.startswith(f"sshd: {account}".encode())
        return ours and is_of_account and b"[listener]" not in command

    def _namespace(self) -> str:
        if not self._pid_namespace:
            child = Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text()
            self._pid_namespace = os.readlink(f"/proc/{child.split()[0]}/ns/pid")
        return self._pid_namespace


@contextmanager
def sshd(*lines: str, isolated: bool | None = None) -> Generator[Sshd]:
    """Run a server with these extra configuration lines."""
    separate = not accounts_skip_reason() if isolated is None else isolated
    folder = Path(tempfile.mkdtemp(prefix="preflight-sshd-"))
    folder.chmod(0o755)
    try:
        host_key = _write_keys(folder)
        _write_accounts(folder)
        for _attempt in range(5):
            server = _start(folder, host_key, list(lines), separate)
            if server is not None:
                break
        else:
            raise RuntimeError((folder / "sshd.log").read_text(encoding="utf-8", errors="replace"))
        try:
            yield server
        finally:
            server.process.kill()  # in a namespace this is unshare, and --kill-child ends pid 1
            server.process.wait(TIMEOUT_S)
            if server.process.stderr is not None:
                server.process.stderr.close()
    finally:
        shutil.rmtree((folder / "etc").resolve(), ignore_errors=True)
        shutil.rmtree(folder, ignore_errors=True)


def _write_keys(folder: Path) -> asyncssh.SSHKey:
    host_key = new_key(folder / "host_key")
    client = new_key(folder / "client_key")
    (folder / "authorized_keys").write_bytes(client.export_public_key())
    return host_key


def new_key(path: Path) -> asyncssh.SSHKey:
    """Generate an Ed25519 key and write it to ``path``."""
    key = asyncssh.generate_private_key("ssh-ed25519")  # pyright: ignore[reportUnknownMemberType]  # asyncssh
    path.write_bytes(key.export_private_key())
    path.chmod(0o600)
    return key


def _make_etc(folder: Path) -> Path:
    """Create the folder for a copy of ``/etc``, in memory if possible, where deleting is fast."""
    etc, memory = folder / "etc", Path("/dev/shm")
    if os.access(memory, os.W_OK) and shutil.disk_usage(memory).free > 1 << 30:
        etc.symlink_to(tempfile.mkdtemp(prefix="preflight-sshd-etc-", dir=memory))
    else:
        etc.mkdir()
    return etc


def _write_accounts(folder: Path) -> None:
    etc = _make_etc(folder)
    if os.getuid() == 0:
        # Copy everything: a bind mount over one file vanishes if the host replaces that file.
        copy_etc(etc)
    home = folder / "home"
    home.mkdir()
    passwd = [line for line in Path("/etc/passwd").read_text().splitlines() if line[:5] != "root:"]
    passwd.append(f"root:x:0:0:root:{home}/root:/bin/sh")
    (home / "root").mkdir()
    shadow = ["root:*:19000:0:99999:7:::", "sshd:*:19000:0:99999:7:::"]
    group = Path("/etc/group").read_text().splitlines()
    hashed = _hash(PASSWORD) if os.getuid() == 0 else "*"
    for name, number in ACCOUNTS.items():
        passwd.append(f"{name}:x:{number}:{number}::{home}/{name}:/bin/bash")
        group.append(f"{name}:x:{number}:")
        shadow.append(f"{name}:{hashed if name != 'free' else '*'}:19000:0:99999:7:::")
        (home / name).mkdir()
        if os.getuid() == 0:
            os.chown(home / name, number, number)
    for name, lines in {"passwd": passwd, "group": group, "shadow": shadow}.items():
        (etc / name).write_text("\n".join(lines) + "\n", encoding="utf-8")
    (etc / "shadow").chmod(0o600)
    rules = [
        "Defaults env_reset",
        "root ALL=(ALL) ALL",
        "asks ALL=(ALL) ALL",
        "free ALL=(ALL) NOPASSWD: ALL",
    ]
    (etc / "sudoers").unlink(missing_ok=True)
    (etc / "sudoers").write_text("\n".join(rules) + "\n", encoding="ascii")
    (etc / "sudoers").chmod(0o440)


def _hash(password: str) -> str:
    result = subprocess.run(
        ["perl", "-lne", "print crypt($_, '$6$preflight$')"],
        input=password.encode() + b"\n",
        capture_output=True,
        timeout=TIMEOUT_S,
        check=True,
    )
    return result.stdout.decode().strip()


def _start(
    folder: Path, host_key: asyncssh.SSHKey, lines: list[str], separate: bool
) -> Sshd | None:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    defaults = [
        f"Port {port}",
        "ListenAddress 127.0.0.1",
        f"HostKey {folder}/host_key",
        f"AuthorizedKeysFile {folder}/authorized_keys",
        "PidFile none",
        f"SetEnv XDG_STATE_HOME={folder}/state",
        "UsePAM no",
        "StrictModes no",
        "PrintMotd no",
        "PermitRootLogin yes",
        "MaxStartups 200:30:400",
        "LogLevel VERBOSE",
        "Subsystem sftp internal-sftp",
    ]
    # sshd takes the first value that it reads for most keywords, and the last for MaxStartups.
    overridden = {line.split()[0] for line in lines} - {"HostKey", "ListenAddress", "Port"}
    defaults = [line for line in defaults if line.split()[0] not in overridden]
    config = folder / "sshd_config"
    config.write_text("\n".join([*lines, *defaults]) + "\n", encoding="utf-8")
    if separate:
        enter = ["unshare", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child=KILL", "--"]
        command = [*enter, "sh", "-c", _ENTER, "sh", str(folder), SSHD, str(config)]
    else:
        command = [SSHD, "-D", "-e", "-f", str(config)]
    if shutil.which("setpriv"):  # the server must die with a killed test run
        command = ["setpriv", "--pdeathsig", "KILL", "--", *command]
    log = folder / "sshd.log"
    with log.open("wb") as out:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out)
    if _wait_listening(process, port, log):
        return Sshd(folder, port, process, host_key, separate)
    process.kill()
    process.wait(TIMEOUT_S)
    return None


def _wait_listening(process: subprocess.Popen[bytes], port: int, log: Path) -> bool:
    """Wait until the server accepts connections. Return False if another process took the port."""
    listening, failed = b"Server listening on 127.0.0.1 port %d." % port, b"Bind to port %d " % port
    wait_until(
        lambda: (
            process.poll() is not None
            or any(line in log.read_bytes() for line in (listening, failed))
        )
    )
    if listening not in log.read_bytes():
        return False
    with socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as probe:
        return bool(probe.recv(1))  # the banner is sent only after all addresses are bound
