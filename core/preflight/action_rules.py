"""What a built-in action declares besides its YAML. This is internal.

Generic code gets it from :mod:`preflight.builtin_actions`, and never tests an action's name. The
rules are functions on plain data, so that every layer from the templates upwards can call them.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence, Sized
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple, Protocol

from preflight.warnings import NamedWarning, Warn

if TYPE_CHECKING:
    from preflight.events import Change

Values = Mapping[str, object]
"""An action's inputs. A bundle of an earlier release lacks those that were added since."""

BrokenRule = tuple[tuple[str, ...], str]
"""The inputs that decide it, and what to write instead."""

RunScript = Callable[[str], Awaitable[str]]
"""Runs a shell script on the target, and returns its output."""


class Given(Protocol):
    """A value under ``with``: see :class:`preflight.plan.offline.Rendered`."""

    @property
    def value(self) -> object: ...
    @property
    def is_known(self) -> bool: ...
    @property
    def depends_on_target(self) -> bool: ...


class Use(Protocol):
    """One use of an action on one machine: see :class:`preflight.plan.action_calls.Call`."""

    @property
    def ref(self) -> str: ...
    @cached_property
    def runs(self) -> bool | None: ...
    @cached_property
    def given(self) -> Mapping[str, Given]: ...
    @property
    def tasks(self) -> Sized: ...
    def starts_with(self, step: str) -> bool: ...
    def has_file(self, name: str) -> bool: ...


class Mistake(NamedTuple):
    """A use that succeeds, but not as it was meant. Only a certain one can become an error."""

    use: Use
    describe: Callable[[str, str], NamedWarning]  # gets the machines, and where the inputs are set
    inputs: tuple[str, ...] = ()
    is_certain: bool = True


class Setting(NamedTuple):
    """A changed input, such as ``rotate`` with the ``text`` "0 → 90"."""

    name: str
    text: str

    def __str__(self) -> str:
        return f"{self.name}: {self.text}"


class Folder(NamedTuple):
    """A folder of the user's, which an action copies to the target."""

    source: str  # as the playbook names it
    names: Sequence[str]  # of its files
    switched_on: frozenset[str] = frozenset()  # those of the rules' ``switches`` that are true


class FileTrial(NamedTuple):
    """How an action finds the files that it cannot use: see ``folders/action_checks.py``."""

    warning: Warn
    refused_names: Callable[[Folder], dict[str, str]]
    """Returns the reason for each file that needs no trial to fail."""
    candidates: Callable[[Folder], list[str]]
    """Returns the files that the action would use, and so must be tried."""
    run: Callable[[Mapping[str, str], RunScript], Awaitable[dict[str, str]]]
    """Gets the staged path of new files by their names. Returns a verdict on each that fails."""
    verdicts: Collection[str]
    """All that ``run`` can return. Targets store the verdicts, in names of files."""
    explain: Callable[[str, str], str]
    """Gets a file's name and its verdict, and returns the reason."""
    lapsed: Callable[[Collection[str], RunScript], Awaitable[Collection[str]]]
    """Returns those of the stored verdicts whose cause was the target's, and has gone."""
    describe: Callable[[Folder, Mapping[str, str]], NamedWarning]
    """Gets the reasons by name."""


class FolderRules(NamedTuple):
    """What ``sync`` does for a folder that an action fills."""

    source: Callable[[Use], object] = lambda _use: ""
    """Returns the user's folders, if ``validate`` can know them and should judge their names."""
    places: Callable[[object], dict[str, str]] | None = None
    """Lets ``src`` be a list. Returns its folders by what precedes their files' names here."""
    switches: tuple[str, ...] = ()
    """The inputs that the rules depend on. Each is a bool that defaults to false."""
    judge_names: Callable[[Folder], Iterable[NamedWarning]] | None = None
    trial: FileTrial | None = None
    excludes_litter: bool = False
    """Whether what the action's task excludes is litter, and so is deleted on the target."""
    needs_content: bool = False
    """Whether emptying it gets ``folder_emptied`` even from the checkout that has filled it."""
    is_public: bool = False
    """Whether its files are meant to be shown, and so are copied even if they are private."""
    copies_links: bool = False
    """Whether a link arrives as a copy of its file, which is then judged under the link's name."""
    guards_build: bool = False
    """Whether it gets ``older_version`` although it is an app's build."""
    may_hold_program: bool = True
    """Whether its app's program or script may be in it, which an update must then not break."""


class ActionRules(NamedTuple):
    """The defaults add nothing to an action's YAML."""

    problems: Callable[[Use, Values], Iterable[BrokenRule]] = lambda _use, _inputs: ()
    """Yields what a run would refuse."""
    mistakes: Callable[[Sequence[Use]], Iterable[Mistake]] = lambda _uses: ()
    """Gets one machine's uses of all actions."""
    mistake_names: tuple[Warn, ...] = ()
    filters: Mapping[str, Callable[..., object]] = {}
    """Each first gets a ``parse_address`` that keeps a secret's parts masked, then plain values."""
    folders: Mapping[str, FolderRules] = {}
    """By their path on the target, which a stored bundle's copy of the action has too."""
    changed_input_names: Callable[[Sequence[Change]], Sequence[str]] = lambda _changes: ()
    """Gets diffs of the action's files, and returns the inputs that they show to have changed."""
    content_inputs: tuple[str, ...] = ()
    """For these, an empty value differs from none: it counts as given, and is never advised."""
    list_inputs: tuple[str, ...] = ()
    """These have no ``type``, and take a string or a list of strings."""
    is_later_input: Callable[[str], bool] = lambda _name: False
    """Whether projects may have had a variable of this name before the input existed."""
    recipe_variables: tuple[str, ...] = ()
    """Inputs whose names the manual gave to variables, which another playbook may still read."""
    app_conflict: str = ""
    """The error if one of the user's apps has the name of one of the action's."""
    readable_secret: str = ""
    """The text of that warning, for an action that takes some secrets out of its files."""
