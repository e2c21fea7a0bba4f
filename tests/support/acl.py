"""Read and write POSIX ACLs without setfacl and getfacl."""

from __future__ import annotations

import os
import struct
from pathlib import Path

import pytest

_NAME = "system.posix_acl_access"
# rw for the owner, r for the user 33, nothing for all others; linux/posix_acl_xattr.h
_ENTRIES = ((1, 6, -1), (2, 4, 33), (4, 0, -1), (16, 4, -1), (32, 0, -1))
# rw for the owner, nothing for the user 33, r for all others
_DENYING_ENTRIES = ((1, 6, -1), (2, 0, 33), (4, 4, -1), (16, 4, -1), (32, 4, -1))


def set_acl(path: Path, *, denies: bool = False) -> bytes:
    """Grant another account read access, making the mode 0640. Skip the test if unsupported.

    With ``denies``, that account alone has no access, and the mode is 0644.
    """
    entries = _DENYING_ENTRIES if denies else _ENTRIES
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
    try:
        os.setxattr(path, _NAME, acl)
    except OSError:
        pytest.skip("this file system has no ACLs")
    return acl


def acl_of(path: Path) -> bytes:
    """Return a file's ACL, or empty bytes if it has none."""
    return os.getxattr(path, _NAME) if _NAME in os.listxattr(path) else b""
