"""The errors and warnings that the modules for files and folders share."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator

from preflight.errors import ModuleError, TargetError
from preflight.interfaces.module import Args, TaskContext
from preflight.interfaces.resources import path_resource
from preflight.module_support.paths.inspection.script import MAX_SHOWN_BYTES
from preflight.module_support.paths.inspection.state import PathState
from preflight.warnings import NamedWarning, Warn

_VOLATILE = ("/run/", "/var/run/", "/var/lock/", "/dev/shm/")
_SET_DNS = (
    "for NetworkManager, set the input dns of preflight/linux-network; for systemd-resolved, "
    "write DNS= under [Resolve] in /etc/systemd/resolved.conf.d/dns.conf and restart that service"
)


def expect_file(path: str, state: PathState, *, if_folder: str = "specify a file") -> None:
    """Raise unless the path is a readable file, or one could be created there."""
    problem = ""
    if state.kind == "directory":
        problem = f"is a directory: {if_folder}"
    elif state.kind == "other":
        problem = "is neither a file nor a directory: choose another path"
    elif state.unreadable:
        problem = "is not readable: set become, or log in as another user"
    if problem:
        raise ModuleError(f"{path} {problem}", obstacle=path)
    expect_creatable(path, state)


def expect_creatable(path: str, state: PathState) -> None:
    """Raise if a dangling link or a file prevents creating the path."""
    if state.dangling_link:
        raise dangling_link_error(state.dangling_link)
    if state.non_directory:
        message = f"{state.non_directory} is not a directory, so {path} cannot be created"
        raise ModuleError(message, obstacle=state.non_directory)


def expect_writable(path: str, state: PathState) -> None:
    """Raise if the nearest existing parent directory is not writable."""
    if state.unwritable_parent:
        cause = "Read-only file system, or chattr +i" if state.read_only else "Permission denied"
        raise TargetError(f"can't write {path!r}: {state.unwritable_parent}: {cause}")


def unless_prepared(warning: NamedWarning, path: str, ctx: TaskContext) -> list[NamedWarning]:
    """Return a warning about the state of ``path``, as far as a dry run can be sure of it.

    An earlier task that would change the path, or a folder above it, may remove the cause. So may
    a command, but that is less likely, so the warning is then still shown, without refusing.
    """
    resource = path_resource(path)
    earlier = [each for each in ctx.unapplied if resource[: len(each.resource)] == each.resource]
    if any(touch.path for touch in earlier):
        return []
    return [warning.name.saying(warning.text, is_advisory=warning.is_advisory or bool(earlier))]


def link_warnings(path: str, real_path: str, ctx: TaskContext) -> list[NamedWarning]:
    """Refuse a setting that is written through a link into memory. Logs and caches only warn."""
    real_path = posixpath.normpath(re.sub("/+", "/", real_path))
    looks_permanent = path.startswith("/") and not f"{path}/".startswith(_VOLATILE)
    is_disk = real_path.startswith(("/run/media/", "/run/mount/"))
    if is_disk or not (looks_permanent and real_path.startswith(_VOLATILE)):
        return []
    problem = f"{path} leads through a link to {real_path}, which is lost at the next boot"
    fix = _SET_DNS if path == "/etc/resolv.conf" else "configure the program that writes it"
    warning = Warn.LINK_INTO_MEMORY.saying(
        f"{problem}: {fix}, or remove the link first",
        is_advisory=not path.startswith("/etc/"),
    )
    return unless_prepared(warning, path, ctx)


def too_large_error(path: str) -> ModuleError:
    """Return the error for a file that is too large to edit on the controller."""
    problem = f"{path} is or would be larger than {MAX_SHOWN_BYTES // 1024} KiB"
    return ModuleError(f"{problem}: use the 'file' module instead", obstacle=path)


def dangling_link_error(link: str) -> ModuleError:
    """Return the error for a dangling link; it names no obstacle, as any task may repair it."""
    return ModuleError(f"{link} is a dangling link: create its destination, or remove it")


def lint_wildcard(params: Args, name: str) -> Iterator[NamedWarning]:
    """Warn about a path to remove that looks like a pattern, and so matches nothing."""
    literal = re.sub(r"\{\{.*?\}\}", "", str(params.get(name)), flags=re.DOTALL)
    if params.get("ensure") == "absent" and "*" in literal:
        yield Warn.LITERAL_WILDCARD.saying(
            f"{name} is a literal path, so * is not expanded: list the paths in for_each"
        )
