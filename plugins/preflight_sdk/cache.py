"""Share work between a plugin's processes, through a folder on the controller.

An entry is made under a file lock, which the system releases if its holder dies. It gets its final
name only when it is complete and on disk.
"""

from __future__ import annotations

import errno
import os
import sys
from contextlib import contextmanager, suppress
from pathlib import Path
from time import time

from preflight_sdk.codec import decode, encode
from preflight_sdk.shared_failures import SharedFailures

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Generator
    from typing import TypeVar

    T = TypeVar("T")
    Pause = Callable[[float], None]

_POLL_S = 0.05
_UNWIND_S = 0.25  # a failed holder releases the lock before it can publish its exception
_DAY_S = 24 * 3600
_OWN_RUN = os.urandom(16).hex()  # for a host that does not identify its run

if sys.platform == "win32":
    import msvcrt

    def _lock(fd: int) -> None:
        msvcrt.locking(fd, msvcrt.LK_NBLCK, 1)

else:
    import fcntl

    def _lock(fd: int) -> None:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)


def default_folder(plugin: str) -> Path:
    """Return the place of a plugin's cache, next to that of the host."""
    configured = Path(os.environ.get("XDG_CACHE_HOME", ""))
    base = configured if configured.is_absolute() else Path.home() / ".cache"
    return base / "preflight-tui" / "plugin-data" / (plugin or "unnamed")


def open_folder(folder: Path) -> Path:
    """Create a folder that only this account can enter, unless it exists.

    On Windows, mode 0o700 admits only the owner, which for an elevated process is Administrators.
    This is the rule of the host's ``make_private_directory``, which the SDK cannot import.
    """
    if sys.platform != "win32":
        folder.mkdir(0o700, parents=True, exist_ok=True)
    elif folder.absolute().is_relative_to(os.path.expanduser("~")):
        folder.mkdir(parents=True, exist_ok=True)  # inherits the profile's private ACL
    elif not folder.is_dir():
        import subprocess  # costs memory in every process that imports it

        folder.mkdir(0o700, parents=True, exist_ok=True)
        icacls = Path(os.environ.get("SYSTEMROOT", "C:/Windows"), "System32", "icacls.exe")
        with suppress(OSError):  # FAT has no ACLs
            grant = [icacls, folder, "/grant", f"{os.getlogin()}:(OI)(CI)F"]
            subprocess.run(grant, capture_output=True, check=False)
    return folder


def cached(
    folder: Path, key: str, create: Callable[[Path], object], pause: Pause, run: str = ""
) -> Path:
    """See ``Context.cached``."""
    return _entry(folder / ".cached", f"{key}", create, pause, run=run, keep_s=30 * _DAY_S)


def once(folder: Path, run: str, key: str, work: Callable[[], T], pause: Pause) -> T:
    """See ``Context.once``. Every caller gets the result as it was read back from JSON."""

    def create(new: Path) -> None:
        new.write_bytes(encode(work()))

    key = repr((run or _OWN_RUN, key))
    path = _entry(folder / ".once", key, create, pause, run=run, keep_s=_DAY_S)
    return decode(path.read_text("utf-8"))  # type: ignore[return-value]


def _entry(
    folder: Path, key: str, create: Callable[[Path], object], pause: Pause, *, run: str, keep_s: int
) -> Path:
    home = open_folder(folder) / _digest(key)
    entry = home / "content"
    failures = SharedFailures(folder / f"{home.name}-{_digest(run or _OWN_RUN)}")
    try:
        while True:
            with _try_lock(home) as is_held:
                if is_held:
                    os.utime(home / "lock")
                    if not entry.exists():
                        if failures.is_waiting and failures.count():
                            pause(_UNWIND_S)
                        failures.raise_if_published()
                        _remove_unused(folder, keep_s)
                        _create(entry, create, failures)
                    return entry
            if not entry.exists():
                failures.subscribe()
                failures.raise_if_published()
            pause(_POLL_S / 10 if entry.exists() else _POLL_S)
    finally:
        failures.unsubscribe()


def _create(entry: Path, create: Callable[[Path], object], failures: SharedFailures) -> None:
    _clear(entry.parent)
    # The name is new each time, since the child of a killed process may still write to its own.
    new = entry.with_name(f"partial-{os.urandom(8).hex()}")
    try:
        create(new)
        if not new.exists():
            raise FileNotFoundError("the function given to cached() did not create its path")
        for path in (new, *new.rglob("*")):
            if path.is_file():
                with suppress(PermissionError), path.open("rb+") as file:  # Windows needs the +
                    os.fsync(file.fileno())
        new.rename(entry)
    except BaseException as exc:
        # The plugin may yet catch it, so ``handlers.attempt`` publishes it. Shared work can nest.
        vars(exc).setdefault("_preflight_failures", []).append(failures)
        _clear(entry.parent)
        raise


@contextmanager
def _try_lock(home: Path) -> Generator[bool]:
    """Yield whether the lock of an entry could be taken, and hold it."""
    path = home / "lock"
    try:
        home.mkdir(exist_ok=True)
        fd = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
    except FileNotFoundError:
        open_folder(home)  # it has just expired
        yield False
        return
    try:
        try:
            _lock(fd)
            is_held = os.path.samestat(os.fstat(fd), path.stat())
        except OSError as exc:
            if exc.errno not in (errno.EAGAIN, errno.EACCES, errno.ENOENT):
                raise
            is_held = False
        yield is_held
    finally:
        os.close(fd)


def _remove_unused(folder: Path, keep_s: float) -> None:
    def is_unused(home: Path) -> bool:
        return time() - (home / "lock").stat().st_mtime > keep_s

    for home in folder.iterdir():
        with suppress(OSError):
            if not is_unused(home):
                continue
            with _try_lock(home) as is_held:
                if is_held and is_unused(home):
                    with suppress(FileNotFoundError):  # so that no half of it can remain in use
                        (home / "content").rename(home / f"expired-{os.urandom(8).hex()}")
                    _clear(home)
                    (home / "lock").unlink()
                    home.rmdir()


def _clear(home: Path) -> None:
    """Remove everything of an entry but its lock."""
    for path in home.iterdir():
        if path.is_dir() and not path.is_symlink():
            import shutil  # costs memory in every process that imports it

            shutil.rmtree(path, ignore_errors=True)
        elif path.name != "lock":
            with suppress(OSError):
                path.unlink()


def _digest(key: str) -> str:
    """Return the 128-bit FNV-1a hash. ``hashlib`` would load OpenSSL into every process."""
    value = 0x6C62272E07BB014262B821756295C58D
    for byte in key.encode("utf-8", "surrogatepass"):
        value = (value ^ byte) * 0x1000000000000000000013B % (1 << 128)
    return f"{value:032x}"
