"""Ask Git which commit a project is at.

What a run needs to compare commits is read once, at its start, so that a worker can do without the
repository. If Git is missing or refuses to answer, only the reason is known.

A run uses its :class:`Checkout` to tell whether an apply would undo a change that came from another
checkout. ``engine/note_settings.py`` calls :func:`read_checkout`. Email addresses are kept only as
short digests. An *authorship* is the digest of a commit's author and author date. It identifies the
commit even after a rebase has changed its hash.
"""

from __future__ import annotations

import hashlib
import os
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import msgspec

from preflight.project.inventory.variable_files import FOLDERS
from preflight.system.git import NoAnswerError, ask_git, work_tree_of

_TIMEOUT_S = 5.0
_MAX_COMMITS = 20_000  # a longer history is treated like that of a shallow clone
_ORIGIN = "refs/remotes/origin/"


class Checkout(msgspec.Struct, frozen=True, kw_only=True):
    """A project's place in Git's history. Outside Git, only a bundle has any field set."""

    commit: str = ""
    branch: str = ""  # empty if HEAD is detached
    default_branch: str = ""  # of the remote
    has_edits: bool = False
    first_edit: str = ""  # the path of one edited file that the run reads
    editor: str = ""  # stands for the address with which the edits would be committed
    owner: str = ""  # stands for the address that the user has given Git, if any
    last_commits: dict[str, int] = {}  # the time of each editor's newest commit in the history
    committed_at: int = 0  # in Unix time
    authorship: str = ""  # stands for the commit's author and their date, which a rebase keeps
    authorships: frozenset[str] = frozenset()  # of the whole history; a shallow clone knows none
    twins: dict[str, int] = {}  # how many more commits have an authorship: those of the same second
    shallow_history: frozenset[str] = frozenset()  # the commits that a shallow clone has
    folder: str = ""  # of the project, inside its repository
    roots: frozenset[str] = frozenset()  # the commits without parents; a shallow clone knows none
    shared_at: int = 0  # the time of the newest commit in the history that a remote has too
    included: frozenset[str] = frozenset()  # later than that, but in the history or replaced by it
    incoming: frozenset[str] = frozenset()  # fetched from the upstream, and not merged yet
    unmerged: frozenset[str] = frozenset()  # of the default branch, if this is another one
    refusal: str = ""  # why Git cannot read the checkout; then only ``folder`` is known besides
    files_at: int = 0  # of a bundle without a commit: the Unix time of its staging
    variant: str = ""  # see Manifest.variant

    def is_behind(self, commit: str, committed_at: int) -> bool:
        """Return whether a commit of this project has work that an apply from here could undo.

        A commit that was rebased, amended or squashed is missing from the history too, but is older
        than what replaced it. So the times decide. Commits that are not pushed do not make the
        checkout newer than a colleague's commit, only than those that it has had checked out.
        The default branch is not rewritten from another branch, so its commits always count there.
        """
        if commit in self.unmerged:
            return True
        if not self.committed_at or commit in self.included:
            return False
        return committed_at > self.shared_at or commit in self.incoming

    def has_missed(self, branch: str, authorship: str, twins: int) -> bool:
        """Return whether a commit is missing from the history, even in a rebased form.

        A commit of another feature branch never counts, since it may have been squashed.
        """
        if branch not in ("", self.branch, self.default_branch):
            return False
        is_missing = authorship not in self.authorships or self.twins.get(authorship, 0) < twins
        return bool(authorship and self.authorships) and is_missing

    def lacks_edits(self, editor: str, applied_at: int) -> bool:
        """Return whether this checkout may be missing the uncommitted edits that someone applied.

        Edits have no hash, so their author's next commit is assumed to contain them. If the author
        is unknown or the history is incomplete, any later commit that has been pushed counts.
        """
        if editor and self.authorships:
            return applied_at > self.last_commits.get(editor, 0)
        return applied_at > self.shared_at


def read_checkout(
    project: Path, playbook: str, is_read: Callable[[Path], bool] = lambda _: True
) -> Checkout:
    """Describe the checkout in which ``project`` has ``playbook``, a relative path. Blocks."""
    if not any(os.path.exists(folder / ".git") for folder in (project, *project.parents)):
        return Checkout()
    questions = ("--is-shallow-repository", "--show-prefix", "--symbolic-full-name", "HEAD")
    # The last argument fails if the project only lies in a repository, as in an ignored folder.
    try:
        place = _ask(project, "rev-parse", *questions, "HEAD:./")
    except NoAnswerError as exc:
        return unreadable_checkout(project, str(exc))
    is_shallow, folder, head = place.split("\n")[:3]

    # Read the history of HEAD, newest first.
    form = ("--no-show-signature", "--format=%ct %H %P%x00%at %ae")
    try:
        log = _ask(project, "log", *form, f"-{_MAX_COMMITS}", "HEAD", "--")
    except NoAnswerError as exc:
        return unreadable_checkout(project, str(exc))
    entries = [line.partition("\0") for line in log.split("\n") if line]
    history = [start.split() for start, _, _ in entries]  # the time, the commit and its parents
    authorships = [_digest(author) for _, _, author in entries]
    last_commits: dict[str, int] = {}
    for start, _, author in entries:
        address = author.partition(" ")[2].lower()
        last_commits[address] = max(last_commits.get(address, 0), int(start.split()[0]))
    committed_at, commit = int(history[0][0]), history[0][1]
    is_whole = is_shallow == "false" and len(history) < _MAX_COMMITS

    # Find the newest commit that a remote has too.
    times = {each: int(at) for at, each, *_ in history}  # the newest first
    unpushed = _commits(project, "HEAD", "--not", "--remotes")
    pushed_at = next((at for each, at in times.items() if each not in unpushed), committed_at)
    shared_at = min(pushed_at, committed_at)  # a wrong clock may have dated an ancestor later

    # A commit that HEAD has been at counts as included, since an amend or a rebase may have
    # replaced it.
    incoming = _commits(project, "HEAD..@{upstream}")
    if incoming or shared_at < committed_at:
        times |= {each: at for each, at in _checked_out(project).items() if at <= committed_at}

    branch = head.removeprefix("refs/heads/") if head != "HEAD" else ""
    default_branch = _default_branch(project)
    # A shallow clone cannot tell which commits are ancestors of its HEAD.
    is_beside_default = is_shallow == "false" and default_branch not in ("", branch)
    unmerged = _commits(project, f"HEAD..{_ORIGIN}{default_branch}") if is_beside_default else ()

    # If Git does not answer in time, edits is None, which counts as having edits.
    edits = uncommitted_edits(project, folder, playbook)
    first_edit = next((path for path in edits or () if is_read(project / path)), "")
    return Checkout(
        commit=commit,
        branch=branch,
        default_branch=default_branch,
        has_edits=edits != [],
        first_edit=first_edit,
        editor=first_edit and _editor(project),
        owner=_owner(project),
        last_commits={_digest(address): at for address, at in last_commits.items()},
        committed_at=committed_at,
        authorship=authorships[0],
        authorships=frozenset(authorships if is_whole else ()),
        twins={each: count - 1 for each, count in Counter(authorships).items() if count > 1},
        shallow_history=frozenset(() if is_shallow == "false" else (each[1] for each in history)),
        folder=folder,
        roots=frozenset(each for _, each, *parents in history if is_whole and not parents),
        shared_at=shared_at,
        included=frozenset(each for each, at in times.items() if at > shared_at),
        incoming=incoming.difference(times),
        unmerged=frozenset(unmerged),
    )


def unreadable_checkout(project: Path, refusal: str) -> Checkout:
    """Describe a project about which Git has not answered, perhaps because it has no commit."""
    top = work_tree_of(project)
    if top is None or _has_no_commits(top / ".git"):
        return Checkout()
    with suppress(NoAnswerError):
        if not ask_git(
            project, "rev-parse", "--verify", "--quiet", "HEAD:./", timeout_s=_TIMEOUT_S, max_code=1
        ):
            return Checkout()
    folder = "".join(f"{part}/" for part in project.relative_to(top).parts)
    return Checkout(refusal=refusal, folder=folder)


def _has_no_commits(repository: Path) -> bool:
    """Return whether a ``.git`` folder is as ``git init`` has left it, without starting Git."""
    try:
        is_on_branch = (repository / "HEAD").read_bytes().startswith(b"ref:")
        has_refs = os.listdir(repository / "refs/heads") or (repository / "packed-refs").exists()
    except OSError:  # another layout, such as that of a second work tree
        return False
    return is_on_branch and not has_refs


class Edit(NamedTuple):
    """An uncommitted edit, with the meaning of a checkout's ``first_edit`` and ``editor``."""

    path: str
    editor: str


def find_edit(
    project: Path, folder: str, playbook: str, is_read: Callable[[Path], bool]
) -> Edit | None:
    """Look again for an edit in a project that is at ``folder`` in its repository. Blocks."""
    edits = (
        path
        for path in uncommitted_edits(project, folder, playbook) or ()
        if is_read(project / path)
    )
    return next((Edit(path, _editor(project)) for path in edits), None)


def _owner(project: Path) -> str:
    """Return what tells apart people with the same user name, or an empty string.

    An address that Git has guessed from the host name does not count, nor does that of a CI job.
    Either may differ in each job, which would then take its predecessor for a colleague.
    """
    return "" if os.environ.get("CI") else _editor(project, "-c", "user.useConfigOnly=true")


def _editor(project: Path, *options: str) -> str:
    identity = _git(project, *options, "var", "GIT_AUTHOR_IDENT") or ""  # Name <address> time zone
    address = identity.partition("<")[2].partition(">")[0].lower()
    return address and _digest(address)


def _digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:12]


def _default_branch(project: Path) -> str:
    """Only a clone has ``origin/HEAD``. Other checkouts fall back on Git's default names."""
    refs = [_ORIGIN + name for name in ("HEAD", "main", "master")]  # Git sorts them so, too
    listed = _git(project, "for-each-ref", "--format=%(symref) %(refname)", *refs) or ""
    return next(iter(listed.split()), "").removeprefix(_ORIGIN)


def _commits(project: Path, *revisions: str) -> frozenset[str]:
    """Return the commits of a range. There are none if it names an upstream that is not set."""
    listed = _git(project, "rev-list", f"-{_MAX_COMMITS}", *revisions, "--")
    return frozenset((listed or "").split())


def _checked_out(project: Path) -> dict[str, int]:
    """Return the time of each commit that HEAD has been at.

    The start of a rebase does not count. It visits the new base even if it is then aborted.
    """
    flags = ("--walk-reflogs", "--no-show-signature", "--format=%H %ct %gs", f"-{_MAX_COMMITS}")
    log = _git(project, "log", *flags, "HEAD", "--") or ""
    entries = (line.split(" ", 2) for line in log.split("\n") if line)
    return {each: int(at) for each, at, action in entries if "(start): checkout" not in action}


def uncommitted_edits(project: Path, folder: str, *playbooks: str) -> list[str] | None:
    """Return the paths of the uncommitted edits, or ``None`` if Git does not answer in time.

    Untracked files count only as a playbook, as variables, or in a tracked subfolder. So a saved
    review or a fetched folder is no edit.
    """
    flags = ("--porcelain", "-z", "--untracked-files=normal", "--no-renames")
    status = _git(project, "status", *flags, "--", ".")
    if status is None:  # it is slow only while it reads files that have been touched
        return None
    edits: list[str] = []
    for entry in filter(None, status.split("\0")):
        is_tracked, path = not entry.startswith("?? "), entry[3:].removeprefix(folder)
        top, *below = path.rstrip("/").split("/")
        if (
            is_tracked
            or below
            or top in FOLDERS
            or any(each.startswith(path) for each in playbooks)
        ):
            edits.append(path)
    return edits


def _git(project: Path, *args: str) -> str | None:
    """Return the output of a command, or ``None`` if it fails."""
    try:
        return _ask(project, *args)
    except NoAnswerError:
        return None


def _ask(project: Path, *args: str) -> str:
    return ask_git(project, *args, timeout_s=_TIMEOUT_S).decode("utf-8", "backslashreplace")
