"""The current user's identity, and permission checks on file modes."""

from __future__ import annotations

import os
import sys

if sys.platform == "win32":

    def user_id() -> int:
        """Return 0, as OpenSSH for Windows does."""
        return 0

    def is_root() -> bool:
        """Return False: Windows has no root account."""
        return False

    def mode_allows(status: os.stat_result, bits: int) -> bool:
        """Return False: Windows file modes do not describe other users' access."""
        return False

else:
    from os import getuid as user_id

    def is_root() -> bool:
        """Return whether the effective user is root."""
        return os.geteuid() == 0

    def mode_allows(status: os.stat_result, bits: int) -> bool:
        """Return whether the file's mode has any of these permission bits."""
        return bool(status.st_mode & bits)


__all__ = ["is_root", "mode_allows", "user_id"]


def user_name() -> str:
    """Return the account that runs this process. In a container it may have no name."""
    import getpass  # deferred: few commands need it

    try:
        return getpass.getuser()
    except (KeyError, OSError):
        return ""
