"""How a transport gets a password when it has none that works, and when to run sudo anew."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Protocol, runtime_checkable

from preflight.errors import TargetError, TargetUnreachable
from preflight.interfaces.target import Become

# Debian installs no sudo if root has a password, and refuses that password over SSH.
# Its su keeps the caller's PATH, which lacks /usr/sbin. The caller's shell expands $USER.
_ON_DEBIAN = "On Debian, log in there with the same account, and run this with root's password:"
_JOIN_GROUP = "/usr/sbin/usermod -aG sudo $USER"
# While apt lists the installer's DVD, it waits for that disc, also for later packages. The file may
# be missing, and one source may fail to update, so neither step stops the installation.
_FORGET_DVD = "sed -i '/^deb.*cdrom:/s/^/#/' /etc/apt/sources.list; apt-get update"
INSTALL_SUDO = f'{_ON_DEBIAN} `su -c "{_FORGET_DVD}; apt-get install -y sudo && {_JOIN_GROUP}"`'
ALLOW_SUDO = f'{_ON_DEBIAN} `su -c "{_JOIN_GROUP}"`'
STORE_ADVICE = (
    "; to store a password, run `preflight secret encrypt login`, and give the host "
    "`password: secret:login`"
)


class LoginRefusedError(TargetUnreachable):
    """An SSH server that takes passwords has refused ``account``, which is ``user@address``."""

    account = ""
    host_key = ""
    key_problem = ""  # why a key of ours was not offered


class PasswordSource(Protocol):
    """The operator's passwords for one target."""

    login_password: str
    """The typed password that the SSH server has accepted, if any."""

    async def recall_login(self, attempt: Callable[[str], Awaitable[bool]], account: str) -> None:
        """Call ``attempt`` with the password that ``account`` has accepted before, if any.

        It returns false if the server refused the password, and then accepted a key.
        """
        ...

    async def obtain_login(
        self, attempt: Callable[[str], Awaitable[bool]], refusal: LoginRefusedError
    ) -> None:
        """Ask until ``attempt`` accepts a password, or raise the server's last ``refusal``."""
        ...

    def password_for(self, stored: str) -> str:
        """Return what to send: the operator's password if ``stored`` is empty or was refused."""
        ...

    async def obtain(
        self, attempt: Callable[[str], Awaitable[None]], refusal: TargetError, stored: str
    ) -> str:
        """Return a password that ``attempt`` accepts, or raise sudo's last ``refusal``.

        ``stored`` is the password that sudo has just refused, or empty if there is none.
        """
        ...


@runtime_checkable
class UsesSudo(Protocol):
    """A target that may run sudo."""

    def ask_for_sudo_with(self, source: PasswordSource) -> None:
        """Use ``source`` when sudo wants a password. Call this before connecting."""
        ...


@runtime_checkable
class KeepsSudoShells(Protocol):
    """A target that reuses the shells that sudo has started, with their groups and environment."""

    def outdate_sudo_shells(self) -> None:
        """Have each one replaced before its next use. If that fails, the old one goes on."""
        ...


@runtime_checkable
class StartsSudoShells(Protocol):
    """A remote target on which a script can share the round trips of starting sudo."""

    async def start_sudo_shell(self, become: Become, script: str) -> str:
        """Return the output of ``script``, or "" without running it if the shell has started.

        The shell itself runs the script, which must neither exit nor change its environment.
        """
        ...

    def expect_no_sudo_commands(self) -> None:
        """Say that nothing is likely to follow that script, so that sudo's shell need not stay."""
        ...
