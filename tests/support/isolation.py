"""Confine a test session that runs as root to private Linux namespaces.

Tests create accounts and run the service module for real. Inside the namespaces they see a copy of
``/etc``, an empty ``/run`` (so no systemd or D-Bus socket), and no network but loopback.
"""

from __future__ import annotations

import ctypes
import os
import subprocess
import sys

import pytest

_HOST_NETWORK = "PREFLIGHT_TEST_HOST_NETWORK"  # also tells xdist workers that they are isolated
_CLONE_NEWNS, _CLONE_NEWUTS, _CLONE_NEWNET = 0x00020000, 0x04000000, 0x40000000

_MOUNTS = """\
set -e
mount --make-rprivate /
resolver=$(cat /etc/resolv.conf || true)  # often a link into /run
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -m 1777 /run/lock
mkdir /run/sshd /run/home
cp -a /etc /run/etc || test -s /run/etc/passwd  # lock files may vanish during the copy
rm -f /run/etc/resolv.conf /run/etc/*.lock
echo "$resolver" >/run/etc/resolv.conf
mount --bind /run/etc /etc
# Existing home directories may hold the checkout. New ones disappear with the namespace.
for home in /home/*/; do
    if [ -d "$home" ]; then mkdir "/run$home"; mount --rbind "$home" "/run$home" || true; fi
done
mount --rbind /run/home /home
# A run as root keeps tracking files in /var/lib. The overlay hides those of this computer.
mkdir /run/var-lib /run/var-lib.work
mount -t overlay -o lowerdir=/var/lib,upperdir=/run/var-lib,workdir=/run/var-lib.work none /var/lib
rm -rf /var/lib/preflight-tui
for folder in /var/log /var/mail /var/lib/systemd /var/lib/sudo; do
    if [ -d "$folder" ]; then mount -t tmpfs -o mode=755 tmpfs "$folder"; fi
done
"""


def isolate() -> None:
    """Enter the namespaces if running as root. Call this before any thread starts."""
    if sys.platform != "linux" or os.geteuid() != 0 or is_isolated():
        return
    host_network = os.open("/proc/self/ns/net", os.O_RDONLY)
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(_CLONE_NEWNS | _CLONE_NEWUTS | _CLONE_NEWNET) != 0:
        reason = os.strerror(ctypes.get_errno())
        raise pytest.UsageError(
            f"cannot isolate the tests from this machine ({reason}): "
            "run them as an ordinary user, or allow root to create namespaces"
        )
    subprocess.run(["sh", "-c", _MOUNTS], check=True)
    _enable_loopback()
    os.environ[_HOST_NETWORK] = f"/proc/{os.getpid()}/fd/{host_network}"


def is_isolated() -> bool:
    return _HOST_NETWORK in os.environ


def with_package_registry(argv: list[str]) -> list[str]:
    """Return ``argv`` wrapped to run on the host's network, for installing packages."""
    return ["nsenter", f"--net={os.environ[_HOST_NETWORK]}", *argv] if is_isolated() else argv


def _enable_loopback() -> None:
    """Do what ``ip link set lo up`` does, without needing iproute2."""
    import fcntl
    import socket
    import struct

    siocsifflags, iff_up = 0x8914, 1
    with socket.socket() as sock:
        fcntl.ioctl(sock, siocsifflags, struct.pack("16sH22x", b"lo", iff_up))
