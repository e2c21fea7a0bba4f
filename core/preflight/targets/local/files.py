"""Cancellable reads and atomic writes of local files, run in a thread."""

from __future__ import annotations

import contextlib
import errno
import os
import shutil
import stat
import struct
import sys
import tempfile
from pathlib import Path
from typing import IO, BinaryIO

from preflight.interfaces.target import Sink
from preflight.interfaces.transfers import LockoutError, current_meter
from preflight.scripting.posix import (
    OWNER_ERROR,
    chmod_error,
    foreign_file_warning,
    locks_out_group,
    locks_out_owner,
    lost_group_warning,
    mode_for_other_group,
    owner_warning,
)
from preflight.system.atomic import BINARY, sync_directory
from preflight.system.threads import stop_if_cancelled
from preflight.targets.posix.files import foreign_temporaries
from preflight.targets.transfer import BLOCK_BYTES, Download, Upload

_SPECIAL_BITS = 0o7000
_REFUSED_BY_DISK = (errno.EPERM, errno.EACCES, errno.ENOTSUP, errno.ENOSYS)  # as by FAT or SMB
_ACL = "system.posix_acl_access"
_ACL_MASK_AND_OTHERS = (0x10, 0x20)  # the tags in linux/posix_acl.h
_SELINUX_LABEL = "security.selinux"


def folder_to_sweep(path: str, temporary_name: str) -> str | None:
    """Return the folder of ``path`` if it holds temporary files of another process."""
    with contextlib.suppress(OSError, ValueError):
        folder = os.path.dirname(os.path.realpath(path))
        if foreign_temporaries(os.listdir(folder), temporary_name):
            return folder
    return None


def write_file(upload: Upload, temporary_name: str, mode: int | None) -> None:
    """Write a temporary file, flush it to disk and rename it over the destination.

    The result matches the ``WRITE`` script's. On any error, the temporary file is removed.
    """
    destination = Path(os.path.realpath(upload.path))
    if destination.is_dir():
        raise IsADirectoryError(errno.EISDIR, "is a directory")
    destination.parent.mkdir(parents=True, exist_ok=True)
    old = destination.stat() if destination.exists() else None
    if old is not None and not stat.S_ISREG(old.st_mode):
        raise OSError(errno.EINVAL, "is not a regular file")  # never replace /dev/null
    temporary = str(destination.with_name(temporary_name))
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL | BINARY, 0o600)
    try:
        with open(descriptor, "wb") as file:
            _copy(upload, file)
            file.flush()  # a later write would clear the setuid bit
            _set_permissions(temporary, mode, destination, old)
            _sync(file)
        if old is not None and current_meter().guards_owner:
            _guard_access(upload.path, old, Path(temporary), mode)
        stop_if_cancelled()
        _replace(temporary, destination, mode)
    finally:
        Path(temporary).unlink(missing_ok=True)
    sync_directory(destination.parent)
    if old is not None and _owner(old) != _owner(destination.stat()):
        current_meter().warnings.append(owner_warning(upload.path, _owner(old)))


def _guard_access(path: str, old: os.stat_result, temporary: Path, mode: int | None) -> None:
    """Raise if an account could use the ``old`` file, but not the file that is to replace it."""
    new = temporary.stat()
    if _owner(new) == _owner(old):
        return
    is_shared = bool(temporary.parent.stat().st_mode & (stat.S_IWGRP | stat.S_IWOTH))
    uid, gid = str(old.st_uid), str(old.st_gid)
    in_group = _may_be_member(old.st_uid, new.st_gid)
    if new.st_uid != old.st_uid and locks_out_owner(
        uid, old.st_mode, new.st_mode, in_group=in_group, in_shared_folder=is_shared
    ):
        raise LockoutError(foreign_file_warning(path, uid, loses_access=True))
    loses_group = new.st_gid != old.st_gid and mode is None
    if loses_group and locks_out_group(
        gid, old.st_mode, has_acl=_has_acl(path), in_shared_folder=is_shared
    ):
        raise LockoutError(lost_group_warning(path, gid))


def _may_be_member(uid: int, gid: int) -> bool:
    if sys.platform != "win32":
        import pwd

        with contextlib.suppress(KeyError):
            account = pwd.getpwuid(uid)
            return gid in os.getgrouplist(account.pw_name, account.pw_gid)
    return True


def _has_acl(path: str) -> bool:
    if sys.platform == "linux":
        with contextlib.suppress(OSError):  # unsupported
            return _ACL in os.listxattr(path)
    return False


def _owner(status: os.stat_result) -> str:
    return f"{status.st_uid}:{status.st_gid}"


def _sync(file: BinaryIO) -> None:
    file.flush()
    try:
        os.fsync(file.fileno())
    except OSError as exc:
        if exc.errno not in (errno.EINVAL, errno.ENOTSUP):  # the file system has no fsync
            raise


def _replace(temporary: str, destination: Path, mode: int | None) -> None:
    try:
        os.replace(temporary, destination)
    except OSError as exc:
        if exc.errno != errno.EBUSY:
            raise
        # A mount point, like /etc/hosts in a container, can only be written in place.
        with tempfile.TemporaryFile(dir=destination.parent) as backup:
            with destination.open("rb") as old:
                shutil.copyfileobj(old, backup)
            backup.seek(0)
            try:
                with open(temporary, "rb") as source:
                    _overwrite(destination, source)
            except OSError:
                _overwrite(destination, backup)
                raise
        if mode is not None:
            destination.chmod(mode)
        elif _owner(os.stat(temporary)) == _owner(destination.stat()):
            shutil.copymode(temporary, destination)  # a write clears the setuid bit


def _overwrite(destination: Path, source: IO[bytes]) -> None:
    with destination.open("wb") as file:
        shutil.copyfileobj(source, file)
        _sync(file)


def _copy_labels(destination: Path, temporary: str) -> None:
    """Copy the ACL and SELinux label to the temporary file. Raises rather than lose an ACL."""
    if sys.platform == "linux":
        with contextlib.suppress(OSError):  # absent or unsupported
            os.setxattr(temporary, _SELINUX_LABEL, os.getxattr(destination, _SELINUX_LABEL))
        try:
            acl = os.getxattr(destination, _ACL)
        except OSError:  # absent or unsupported
            with contextlib.suppress(OSError):
                os.removexattr(temporary, _ACL)  # what the folder's default ACL has granted
        else:
            # The entries for the mask and for others stay closed until chmod sets them.
            entries = (
                struct.pack("<HHI", tag, 0 if tag in _ACL_MASK_AND_OTHERS else rights, account)
                for tag, rights, account in struct.iter_unpack("<HHI", acl[4:])
            )
            os.setxattr(temporary, _ACL, acl[:4] + b"".join(entries))


def _copy(source: Upload | BinaryIO, sink: Sink) -> None:
    while True:
        stop_if_cancelled()
        block = source.read(BLOCK_BYTES)
        if not block:
            return
        sink.write(block)


def _set_permissions(
    temporary: str, mode: int | None, destination: Path, old: os.stat_result | None
) -> None:
    """Keep the old file's owner and ACL, and its mode unless ``mode`` is set."""
    old_mode = stat.S_IMODE(old.st_mode) if old is not None else 0o644
    if old is not None:
        try:
            if _owner(os.stat(temporary)) != _owner(old):
                shutil.chown(temporary, old.st_uid, old.st_gid)
        except PermissionError:
            is_readable = os.access(destination, os.R_OK, effective_ids=True)
            if not is_readable and os.stat(temporary).st_uid != old.st_uid:
                raise PermissionError(errno.EPERM, OWNER_ERROR) from None
            with contextlib.suppress(PermissionError):
                shutil.chown(temporary, group=old.st_gid)
            old_mode &= ~_SPECIAL_BITS  # setuid must not pass to a different owner
            if os.stat(temporary).st_gid != old.st_gid:
                old_mode = mode_for_other_group(old_mode)
        _copy_labels(destination, temporary)
    # After chown, which clears the setuid and setgid bits.
    try:
        os.chmod(temporary, mode if mode is not None else old_mode)
    except OSError as exc:
        if exc.errno not in _REFUSED_BY_DISK:
            raise
        if mode is not None:
            raise OSError(exc.errno, chmod_error(str(exc.strerror))) from exc


def read_file(path: str, into: Download) -> None:
    """Read a regular file. Raises ``OSError``, or :class:`TargetError` if it is too large."""
    with _open_regular(path) as file:
        into.check_size(os.fstat(file.fileno()).st_size)
        _copy(file, into)


def _open_regular(path: str) -> BinaryIO:
    # Non-blocking, because opening a FIFO would wait for a writer.
    descriptor = os.open(path, os.O_RDONLY | getattr(os, "O_NONBLOCK", 0))
    status = os.fstat(descriptor)
    if not stat.S_ISREG(status.st_mode):
        os.close(descriptor)
        reason = "is a directory" if stat.S_ISDIR(status.st_mode) else "is not a regular file"
        raise OSError(errno.EINVAL, reason)
    return open(descriptor, "rb", buffering=0)
