"""The safeguards of ``delete``, which ``sync`` and ``archive`` share."""

from __future__ import annotations

import posixpath

from preflight.advice import Advice, ParamAdvice
from preflight.errors import EmptySourceError, ModuleError
from preflight.interfaces.effects import Claim
from preflight.interfaces.module import Args, TaskContext
from preflight.module_support.effects import excludes
from preflight.module_support.params import invalid, is_windows_path
from preflight.transfers.folders import Commit
from preflight.transfers.goal import Goal
from preflight.transfers.tree import Tree
from preflight.warnings import NamedWarning, Warn

_FILE_MANAGER_NAMES = (".ds_store", "thumbs.db", "desktop.ini")
_PLACEHOLDERS = (
    *(".gitkeep", ".keep", ".keepme", ".hgkeep", ".empty", ".placeholder"),
    *(".gitignore", ".gitattributes", "readme", "readme.md", "readme.txt"),
)


def is_placeholder(name: str) -> bool:
    """Return whether a file may only be there to keep its folder in a repository."""
    return posixpath.basename(name).lower().removeprefix("._") in _PLACEHOLDERS


def is_content(name: str, kind: str) -> bool:
    """Return whether an entry is a file, other than those that Finder and Explorer leave behind."""
    base = posixpath.basename(name).lower()
    return kind == "file" and base.removeprefix("._") not in _FILE_MANAGER_NAMES


def expect_absolute(path: str) -> None:
    """Raise ``ValueError`` unless the destination is absolute on some platform."""
    if not (path.startswith("/") or is_windows_path(path)):
        raise ValueError(f"dest {path!r} is not absolute: delete needs an absolute path")


def expect_valid_build(app: str | None, *, delete: bool) -> None:
    """Raise ``ValueError`` unless these params go with ``build``."""
    if app is None or delete:
        raise ValueError("build needs app, and cannot be combined with delete")


def expect_drive(path: str) -> None:
    """Raise unless the destination is absolute on Windows."""
    if not is_windows_path(path):
        raise invalid(f"dest {path!r} has no drive: delete needs an absolute path")


def expect_deletable(path: str, dest: Tree) -> None:
    """Raise if ``dest``, which the task calls ``path``, is protected."""
    if dest.protected:
        problem = f"{dest.root} is a system or home directory, in which preflight never deletes"
        raise ModuleError(f"{problem}: specify a folder inside it", obstacle=path)


def check_emptying(goal: Goal, dest: Tree, steps: Commit, ctx: TaskContext) -> None:
    """Object to deleting files for a source that has none.

    A placeholder is how a repository empties a folder on purpose, but a fresh clone looks the same.
    A source without even that may be a disk that is not mounted, or a build that has failed, so
    only a flag of the run allows it, and no standing setting.
    """
    gone = {name: dest.entries[name].kind for name in steps.removals}
    if not (gone or goal.build):
        return
    files = [name for name, item in goal.select(dest).items() if is_content(name, item.entry.kind)]
    problem = f"the source {goal.origin} has no files"
    if goal.build and not files:
        raise EmptySourceError(f"{problem}: {ParamAdvice.CHECK_BUILD}", goal.origin)
    lost = [name for name, kind in gone.items() if kind != "directory" and not is_placeholder(name)]
    if not lost or not all(map(is_placeholder, files)):
        return
    if not (files or goal.has_excluded_placeholder):
        if Warn.FOLDER_EMPTIED not in ctx.run.warning_gate.policy.ignored_by_run:
            flag = Advice.IGNORE_WARNING.format(warning=Warn.FOLDER_EMPTIED)
            fix = (
                f"{ParamAdvice.CHECK_SOURCE}; to empty the folder on purpose, "
                f"leave a file named .keep in the source, or {flag}"
            )
            problem += f", so delete would empty {goal.path}"
            raise EmptySourceError(f"{problem}: {fix}", goal.origin)
    elif not goal.kept and any(is_content(n, gone[n]) and n not in goal.own_files for n in lost):
        ctx.warn(folder_emptied(goal, "only placeholders", "empty", "add the files to the source"))


def folder_emptied(goal: Goal, source_has: str, loss: str, fix: str) -> NamedWarning:
    """Return the warning for a source without content. The folder's path follows ``loss``."""
    problem = f"the source {goal.origin} has {source_has}, so delete would {loss} {goal.path}"
    return Warn.FOLDER_EMPTIED.saying(f"{problem}: {fix}")


def build_folder(args: Args) -> object:
    """Return the folder of a build, in which an update deletes the files of the previous build."""
    return args.get("dest") if args.get("build") is True else None


def mirrored_source(args: Args) -> object:
    """Return the source of a task that deletes the files which its source does not have."""
    deletes = args.get("delete") is True or args.get("build") is True
    return (args.get("src") or args.get("remote_src")) if deletes else None


def deletion_claims(args: Args) -> tuple[Claim, ...]:
    """Return the claim of a task that would delete the files of another such task."""
    if args.get("build") is True and not args.get("keep"):
        fix = "give each build its own folder"
    elif args.get("delete") is True and not excludes(args):
        fix = "with delete, give each source its own dest"
    else:
        return ()
    source = posixpath.normpath(str(args.get("src") or args.get("remote_src")))
    return (Claim(("path", args.get("dest")), "whole content", source, fix, destructive=True),)
