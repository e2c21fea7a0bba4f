"""What a task reads, writes and deletes, and the one rule for when two tasks overlap.

A built-in module has one function that derives :class:`Effects` from a task's params, so they are
known without a target, and also if the check fails. A check adds the names under which the target
knows the same things, such as a path with its links resolved.

:func:`overlaps` is the rule: a change affects whatever contains it, and what is inside it unless it
only ``writes``. Everything that relates two tasks follows from this file:

===========================  ===============================================================
loop items keep their order  if they overlap (``run/task/item_scheduler.py``)
background tasks keep order  if their changes overlap (``run/target/background.py``)
a lock excludes another      if either overlaps the other (``run/task/locks.py``)
a batched check is repeated  if a change overlaps its footprint (``run/target/prefetch.py``)
a dry run excuses a failure  if an earlier change :func:`reaches` it (``run/task/dry_run.py``)
a reviewed task waits        for the earlier ones that overlap it (``run/review/forecast.py``)
a status becomes uncertain   if a later change :func:`undoes` it (``run/inputs/path_marks.py``)
two tasks conflict           if their claims differ (``validation/conflicts.py``)
===========================  ===============================================================
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Generic, Literal, NamedTuple, TypeVar

from preflight.interfaces.resources import Resource, normal_path, path_resource
from preflight.parsing.nested import texts_in

if TYPE_CHECKING:
    from preflight.project.playbook.model import TaskSpec
    from preflight.warnings import Warn

K = TypeVar("K")

Verb = Literal["reads", "tests", "writes", "edits", "replaces", "deletes"]
"""What a task does to a resource.

========  ==========================================================
reads     looks at it, and at what is in it
tests     only asks whether it exists
writes    creates or changes it, but nothing in it
edits     may change it, or something in it
replaces  decides its whole content, and deletes whatever else is in it
deletes   removes it, with what is in it
========  ==========================================================
"""

Reach = Literal["declared", "action", "installation"]
"""Whether a task can change more than it declares, because it runs other programs.

An ``installation`` is meant to bring things that later tasks use: a package, an account, a plugin,
or a command with a guard. An ``action``, such as a restart, can do so only in passing.
"""

EVERYTHING: Resource = ()
ENVIRONMENT_FILE = path_resource("/etc/environment")


class Touch(NamedTuple):
    """One thing that a task does. ``path`` is set if the task names it; ``exclude`` is spared."""

    verb: Verb
    resource: Resource
    path: str = ""
    exclude: tuple[str, ...] = ()

    @property
    def is_change(self) -> bool:
        return self.verb not in ("reads", "tests")


EXISTENCE = "existence"
"""The aspect of a claim whose value is whether the object exists."""
CONTENT = "content"
"""The aspect of a claim whose value may stand for the task's sources."""
TIME_ZONE = "the time zone"
"""The kind of object that a task claims if it sets the machine's time zone."""

EDITED = "edited"
"""The content that a task claims if it changes only a part of a file."""


class Claim(NamedTuple):
    """A value that a task gives to one ``aspect`` of an object, such as the mode of a file.

    ``subject`` is the kind of object and what identifies it, with its name first. Modules that
    manage the same objects use the same kind. Two claims that differ are a conflict, for which
    ``fix`` is the advice, and an error if both are ``destructive``. A ``partial`` value is a set of
    members, which conflicts only with a whole set that lacks one. ``warning`` names a conflict with
    this claim, if it has a name of its own. Content that ``allows_edits`` may be ``EDITED`` later.
    """

    subject: tuple[object, ...]
    aspect: str
    value: object
    fix: str = "keep one"
    destructive: bool = False
    partial: bool = False
    warning: Warn | None = None
    allows_edits: bool = False
    ignores_case: bool = False
    """Whether subjects that differ only in case are one object."""


class GuardPath(NamedTuple):
    """A ``path`` whose existence shows that a task is done, unless the task was interrupted.

    A relative one also depends on the other fields. State files hold digests of all three.
    """

    path: object
    start_folder: object
    destination: object


class Planned(NamedTuple):
    """A task of the playbook. ``is_enabled`` evaluates its conditions, and may raise."""

    spec: TaskSpec
    is_enabled: Callable[[TaskSpec], bool]
    playbook: Path
    args: Mapping[str, object]  # of the loop item


class Effects(NamedTuple):
    """Everything that one task or loop item does."""

    touches: tuple[Touch, ...] = ()
    reach: Reach = "declared"
    claims: tuple[Claim, ...] | None = None
    """The values that it sets, or ``None`` if its module can never tell, as for a command."""
    guard_path: GuardPath | None = None
    start_folder: str = ""
    """The folder in which its command runs, if it names one."""
    links: tuple[tuple[Resource, str], ...] = ()
    """The links that it sets, each with the path to which it then leads."""
    shares_file: bool = False
    """Whether it manages only some lines of its file, which any other write to that may undo."""
    owns_file: bool = False
    """Whether it enforces the content that it claims. A download may accept any existing file."""
    only_adds: bool = False
    """Whether its change can alter nothing that exists, even if that appeared after the check."""
    is_single_file: bool = False
    """Whether its path is a file or a link, so that a deletion takes nothing else with it."""
    may_delete_in: object = None
    """A path in which it deletes although no touch says so, such as a registry key."""
    mirrors: object = None
    """The source that decides what it deletes, because it removes what the source does not have."""
    alters_accounts: bool = False
    """Whether it can change what a process gets from its account, such as the groups."""
    restarts_app: str = ""
    """The app that it restarts, when it swaps the folder that its first touch names."""
    task: Planned | None = None
    """Whose effects these are. Only ``RunEnvironment.planned_effects`` sets it."""

    @property
    def changes(self) -> list[Touch]:
        return [touch for touch in self.touches if touch.is_change]

    @property
    def deletions(self) -> list[Touch]:
        """The touches of the paths at or in which files may be deleted."""
        return [each for each in self.touches if each.path and each.verb in ("replaces", "deletes")]

    @property
    def deleting_paths(self) -> list[str]:
        """The paths that decide what it deletes, as its params have them."""
        others = texts_in([self.may_delete_in, self.mirrors])
        return [*(each.path for each in self.deletions), *others]

    @property
    def reads(self) -> list[Touch]:
        return [touch for touch in self.touches if touch.verb == "reads"]

    @property
    def outdates_shells(self) -> bool:
        """Whether a POSIX shell that starts after the change may get other groups or variables."""
        return self.alters_accounts or any(reaches(each, ENVIRONMENT_FILE) for each in self.changes)

    def with_resources(self, resources: Iterable[Resource]) -> Effects:
        """Add the ``resources`` that a check has named. They change like the declared ones."""
        declared = {touch.resource for touch in self.touches}
        is_shallow = {touch.verb for touch in self.changes} == {"writes"}
        verb = "writes" if is_shallow else "edits"
        added = (Touch(verb, resource) for resource in resources if resource not in declared)
        return self._replace(touches=(*self.touches, *added))


READS_EVERYTHING = Touch("reads", EVERYTHING)
CHANGES_ANYTHING = Touch("edits", EVERYTHING)


def undeclared(_args: Mapping[str, object]) -> Effects:
    """Return the effects of a task of which nothing is known."""
    return Effects((READS_EVERYTHING,), "installation")


def on_path(verb: Verb, path: object, exclude: Sequence[str] = ()) -> tuple[Touch, ...]:
    """Return the touch of a param, or none if it is not set or not known."""
    if not isinstance(path, str) or not path:
        return ()
    return (Touch(verb, path_resource(path), path, tuple(exclude)),)


def overlaps(change: Touch, later: Touch) -> bool:
    """Return whether ``change`` can affect what a ``later`` task finds."""
    # Even a new file deep in a folder may create that folder.
    return _contains(later.resource, change.resource) or reaches(change, later.resource)


def reaches(change: Touch, resource: Resource) -> bool:
    """Return whether ``change`` applies to ``resource`` itself."""
    if change.verb == "writes":
        return change.resource == resource
    return _contains(change.resource, resource)


def undoes(change: Touch, earlier: Touch) -> bool:
    """Return whether an ``earlier`` task that was up to date may no longer be after ``change``.

    That takes an overlap, but not every overlap does it: a new file leaves its folder up to date.
    Two tasks that write the same thing undo each other only if their claims differ.
    """
    if not overlaps(change, earlier):
        return False
    if earlier.verb in ("writes", "tests"):  # it needs the resource to exist
        if change.verb == "deletes":
            return reaches(change, earlier.resource)
        return change.verb != "writes" and change.resource in containers(earlier.resource)
    if earlier.verb == "deletes":
        return change.verb != "deletes"
    return True


def is_named_in(touch: Touch, params: str) -> bool:
    """Return whether the text of a command's ``params`` has the name of what is touched."""
    name = re.escape(touch.resource[-1])
    return re.search(rf"(?<![\w.-]){name}(?![\w.-])", params, re.IGNORECASE) is not None


def names_path(command: Mapping[str, object], start_folder: str, path: str) -> bool:
    """Return whether the params have ``path``, or its folder and its name apart, as with ``cd``."""
    text = re.sub(r"[\\/]+", "/", "\n".join(texts_in(command))).lower()
    path = normal_path(path, windows=True)  # which ignores case and the kind of slash
    if _has_path(text, path, start_folder):
        return True
    folder, name = posixpath.split(path)
    return _has_path(text, folder, start_folder) and _has_path(text, name, "")


def _has_path(text: str, path: str, start_folder: str) -> bool:
    """Return whether ``text`` has ``path`` or one below it, in full or from ``start_folder``."""
    spellings = [path]
    if start_folder:
        start = normal_path(start_folder, windows=True)
        spellings.append(posixpath.relpath(f"/{path}", f"/{start}"))
    patterns = (rf"(?<![\w./-])(\./)?{re.escape(name)}(?![\w.-])" for name in spellings)
    return any(re.search(pattern, text) for pattern in patterns)


def follow_links(touch: Touch, links: Mapping[Resource, str]) -> Touch:
    """Return a touch with the path at which it arrives once ``links`` are set."""
    for _ in links:  # one may lead to another, or in a circle
        # A removal takes the link itself.
        places = [
            *containers(touch.resource),
            *([] if touch.verb == "deletes" else [touch.resource]),
        ]
        link = next((place for place in places if place in links), None)
        if link is None:
            break
        path = posixpath.join(links[link], *touch.resource[len(link) :])
        touch = touch._replace(resource=path_resource(path), path=path)
    return touch


def containers(resource: Resource) -> Iterator[Resource]:
    """Yield the other resources that contain ``resource``, beginning with ``EVERYTHING``."""
    return (resource[:end] for end in range(len(resource)))


class EffectIndex(Generic[K]):
    """Finds the earlier tasks or items whose changes overlap a later one, in linear time.

    Of several that change the same resource, only the latest is found. It overlaps the others in
    turn, so following the results leads to all of them.
    """

    def __init__(self) -> None:
        self._at: dict[Resource, dict[bool, tuple[K, Touch]]] = {}
        self._inside: dict[Resource, list[tuple[K, Touch]]] = {}

    def add(self, key: K, effects: Effects) -> None:
        """Record that ``key`` may make the changes in ``effects``."""
        for change in effects.changes:
            # A change of a folder itself must not hide an earlier change of its content.
            is_shallow = change.verb == "writes"
            self._at.setdefault(change.resource, {})[is_shallow] = key, change
            self._inside.pop(change.resource, None)
            for outer in containers(change.resource):
                self._inside.setdefault(outer, []).append((key, change))

    def overlapping(self, effects: Effects) -> set[K]:
        """Return the keys of the changes that can affect a task with ``effects``."""
        return {
            key
            for touch in effects.touches
            for key, change in self._candidates(touch.resource)
            if overlaps(change, touch)
        }

    def _candidates(self, resource: Resource) -> Iterator[tuple[K, Touch]]:
        for place in (*containers(resource), resource):
            yield from self._at.get(place, {}).values()
        yield from self._inside.get(resource, ())


def _contains(outer: Resource, inner: Resource) -> bool:
    return inner[: len(outer)] == outer
