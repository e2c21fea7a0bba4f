"""Find the usual change of a task, and how the other machines depart from it.

Each machine's change is reduced to *facts*: its paths, edited lines, commands and deletions.
Machines have the same *variant* if their facts are equal apart from

- the unedited lines of a file, and the content of a deleted one;
- their own name and address, as :mod:`own_names` decides;
- the folder of a file, if most machines have that file in a folder of their own.

If each machine has a value of its own, each is a variant. :mod:`odd_words` then finds the odd one.

Variants are found by hashing, and each is compared only with the usual one, so time and memory
are linear in the number of machines.

The report, Markdown and the review call :meth:`Comparer.compare`, and ``variant_text.py`` words the
result. Begin reading at ``Comparer._compare``. A *group* is a ``Difference``: one exact diff, with
the machines that have it. A *key* is a fact without the details listed above, so facts that are
alike have equal keys.
"""

from __future__ import annotations

import hashlib
import re
from collections import Counter
from collections.abc import Hashable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Literal, NamedTuple

from msgspec.structs import astuple, replace

from preflight.grouping.own_names import OwnNames, Pattern
from preflight_tui.views.changes.diff import change_kind, edited_lines
from preflight_tui.views.changes.differences import Difference, Differences
from preflight_tui.views.changes.odd_words import Oddity, Phrase, WordComparison, outlines
from preflight_tui.views.changes.outlook import DELETES_UNLISTED, detail_lines

_FOLDER_AND_NAME = re.compile(r"(.*[/\\]|)(.*)", re.DOTALL)
_HIDDEN = "hidden content (not compared)"
_MIN_OWN_FOLDERS = 3  # of two folders, one may as well be a mistake


class Fact(NamedTuple):
    """One thing that a step does. A ``file`` is followed by the ``edit`` of each of its lines."""

    kind: Literal["file", "edit", "deletion", "note"]
    step: str
    """The key of the task."""
    path: str
    text: str
    is_digest: bool = False
    """Whether it is the size or hash that stands for the content of a file."""
    command: str = ""
    """The command that the text quotes."""

    @property
    def is_content(self) -> bool:
        """Whether it is a line of a file, or the note that stands for its hidden lines."""
        return self.kind in ("edit", "note") and bool(self.path)

    @property
    def is_old_line(self) -> bool:
        return self.kind == "edit" and self.text.startswith("-")


class _Key(NamedTuple):
    """What is equal for facts that are alike."""

    kind: str
    place: Hashable
    text: Hashable


class Variant(NamedTuple):
    """The machines on which a task does the same, and their groups."""

    machines: list[str]
    groups: list[Difference]
    extra: Sequence[Fact] = ()
    """What its first machine has, and the usual variant lacks."""
    missing: Sequence[Fact] = ()
    stands_out: bool = False
    """Whether it lacks what most machines have, or has more facts than they do."""
    lacks: Sequence[Phrase] = ()
    """The words that most machines have and it lacks, in lines that differ on most machines."""
    own_values: frozenset[Fact] = frozenset()
    """Those of ``extra`` and ``missing`` in which all machines differ, so they tell nothing."""
    facts: Sequence[Fact] = ()
    """The whole change of its first machine. The usual variant does not have it."""

    @property
    def sample(self) -> list[Difference]:
        """The groups of its first machine, one for each step."""
        return [group for group in self.groups if self.machines[0] in group.targets]

    @property
    def is_notable(self) -> bool:
        return self.stands_out or bool(self.extra_deletions)

    @property
    def extra_deletions(self) -> list[str]:
        return [fact.path for fact in self.extra if fact.kind == "deletion"]


class Comparison(NamedTuple):
    """The commonest variant, and the others with the most alarming first."""

    usual: Variant
    others: Sequence[Variant] = ()
    is_exact: bool = True
    """Whether the facts of the usual variant are the same to the letter on all its machines."""
    has_many_places: bool = False
    """Whether a fact needs its path or step to be understood."""
    has_hidden: bool = False
    """Whether some content is hidden, and so was not compared."""

    @property
    def all_differ(self) -> bool:
        return len(self.others) > 1 and all(
            len(each.machines) == 1 for each in (self.usual, *self.others)
        )

    @property
    def most_differ(self) -> bool:
        return _most_differ([self.usual, *self.others])

    @property
    def exceptions(self) -> Sequence[Variant]:
        """The variants worth naming. If most machines differ, to differ is not enough."""
        if self.most_differ:
            return [each for each in self.others if each.is_notable]
        return self.others


def _most_differ(variants: Sequence[Variant]) -> bool:
    """Return whether no variant has the majority, and they have two machines at most on average."""
    sizes = [len(each.machines) for each in variants]
    return len(sizes) > 2 and max(sizes) * 2 <= sum(sizes) <= 2 * len(sizes)


class Comparer:
    """Compares the groups of a run, and remembers the results while the run goes on."""

    def __init__(self, differences: Differences) -> None:
        self.differences = differences
        # Both hold on to their groups, since an id is only unique while its object lives.
        self._facts: dict[tuple[int, bool], tuple[Difference, list[Fact]]] = {}
        self._latest: dict[Hashable, tuple[Hashable, Sequence[Difference], Comparison]] = {}

    def compare(self, groups: Sequence[Difference]) -> Comparison:
        """Compare the groups of one task, or of the steps of an action in their order."""
        # If every step has the same diff on all machines, there is only one variant.
        if all(group.targets.keys() == groups[0].targets.keys() for group in groups):
            return Comparison(Variant(sorted(groups[0].targets), list(groups)))
        # A live run only adds groups and machines, so their numbers show whether the cached
        # comparison is still valid.
        subject = groups[0].task, groups[-1].task, groups[0].is_conditional
        version = [(id(group), len(group.targets)) for group in groups]
        if subject not in self._latest or self._latest[subject][0] != tuple(version):
            self._latest[subject] = tuple(version), groups, self._compare(groups)
        return self._latest[subject][2]

    def _facts_by_machine(
        self, groups: Sequence[Difference], *, by_line: bool
    ) -> dict[str, list[Fact]]:
        facts: dict[str, list[Fact]] = {}
        for group in groups:
            key = id(group), by_line
            if key not in self._facts:
                self._facts[key] = group, list(_facts(group, self.differences.is_apply, by_line))
            for machine in group.targets:
                facts.setdefault(machine, []).extend(self._facts[key][1])
        return facts

    def _compare(self, groups: Sequence[Difference]) -> Comparison:
        # A file that lists all machines has as many lines as there are machines, so the lines are
        # compared only if whole files are not alike.
        facts = self._facts_by_machine(groups, by_line=False)
        keys = _keys(facts, self.differences.own_names)
        if len(set(map(tuple, keys.values()))) == 1:
            return _comparison(_variants([sorted(facts)], groups)[0], [], facts)
        facts = self._facts_by_machine(groups, by_line=True)
        keys = _keys(facts, self.differences.own_names)

        # Machines with equal keys form one variant.
        alike: dict[tuple[Hashable, ...], list[str]] = {}
        for machine in sorted(facts):
            alike.setdefault(tuple(keys[machine]), []).append(machine)
        norm = _Norm(facts, keys, self.differences.own_names)
        variants = _variants(list(alike.values()), groups)
        most_differ = _most_differ(variants)

        # The usual variant is the one with the most machines. But if most machines differ, a
        # variant that stands out comes after all that do not.
        def rank(variant: Variant) -> tuple[bool, int, int, str]:
            machine = variant.machines[0]
            weight = norm.weights[machine]
            return most_differ and weight > 0, -len(variant.machines), weight, machine

        usual, *others = sorted(variants, key=rank)
        first = usual.machines[0]
        others = [norm.with_departures(each, first) for each in others]
        if most_differ:
            others = [norm.with_own_values(each, first) for each in others]
        return _comparison(usual, sorted(others, key=lambda each: _urgency(each, norm)), facts)


def _comparison(
    usual: Variant, others: Sequence[Variant], facts: Mapping[str, Sequence[Fact]]
) -> Comparison:
    first = usual.machines[0]
    return Comparison(
        usual,
        others,
        is_exact=all(facts[machine] == facts[first] for machine in usual.machines),
        has_many_places=any(len({(f.step, f.path) for f in own}) > 1 for own in facts.values()),
        has_hidden=any(fact.text == _HIDDEN for fact in facts[first]),
    )


class _Norm:
    """What most machines have, and how far each machine departs from that.

    A machine *stands out* if it is missing a fact that most machines have, has more facts than
    most, or has an odd word in a line that differs on every machine.
    """

    def __init__(
        self,
        facts: Mapping[str, Sequence[Fact]],
        keys: Mapping[str, Sequence[_Key]],
        own_names: OwnNames,
    ) -> None:
        self._facts, self._keys, self._own_names = facts, keys, own_names
        pairs = {name: list(zip(facts[name], keys[name], strict=True)) for name in facts}
        # The size of a file that is replaced says nothing about what a machine gets.
        counted = {
            name: [key for fact, key in own if not (fact.is_old_line and fact.is_digest)]
            for name, own in pairs.items()
        }
        common = _of_most(list(counted.values()))
        # Each machine's facts that most machines do not have.
        self._personal = {
            name: [(fact, key) for fact, key in own if key not in common]
            for name, own in pairs.items()
        }
        # An old line says where a machine starts from, and a digest has no words.
        lines = {
            name: [_wording(fact) for fact, _ in own if not (fact.is_old_line or fact.is_digest)]
            for name, own in self._personal.items()
        }
        words = WordComparison(lines, own_names)
        self._oddities: dict[str, Oddity] = {name: words.oddity(name) for name in facts}

        usual_length, agreeing = Counter(map(len, counted.values())).most_common(1)[0]
        self.weights: dict[str, int] = {}
        """For a machine that stands out, how many others agree in that respect. Otherwise 0."""
        for name, own in counted.items():
            weights = [self._oddities[name].weight]
            if agreeing * 2 > len(keys) and len(own) > usual_length:
                weights.append(agreeing)  # it has more facts than most machines
            weights += [common[key] for key in common.keys() - own]  # it is missing these
            self.weights[name] = max(weights)

    def with_departures(self, variant: Variant, usual: str) -> Variant:
        """Fill in how a variant departs from the usual machine."""
        machine = variant.machines[0]
        facts, keys = self._facts, self._keys
        own = zip(facts[machine], keys[machine], strict=True)
        hidden = {key.place for fact, key in own if fact.text == _HIDDEN}
        unknown = [key for key in keys[usual] if key.kind == "edit" and key.place in hidden]
        extra = _surplus(facts[machine], keys[machine], keys[usual])
        missing = _surplus(facts[usual], keys[usual], [*keys[machine], *unknown])
        return variant._replace(
            extra=extra,
            missing=missing,
            facts=facts[machine],
            stands_out=self.weights[machine] > 0,
            lacks=sorted(self._oddities[machine].lacks),
        )

    def with_own_values(self, variant: Variant, usual: str) -> Variant:
        """Mark the differences that are only this machine's own values, such as its serial number.

        A fact is such a value if the other machine has at least as many facts with the same
        *outline*, which is the fact's text without the words that most machines do not have.
        """
        if not variant.is_notable:
            return variant
        own, theirs = self._outlines[variant.machines[0]], self._outlines[usual]
        own_counts, their_counts = (Counter(key for _, key in side) for side in (own, theirs))
        ordinary = {fact for fact, key in own if own_counts[key] <= their_counts[key]}
        ordinary |= {fact for fact, key in theirs if their_counts[key] <= own_counts[key]}
        ordinary |= {fact for fact, _ in theirs if fact.is_old_line}
        ordinary -= {fact for fact in variant.extra if fact.kind == "deletion"}
        if ordinary.issuperset([*variant.extra, *variant.missing]):
            return variant
        return variant._replace(own_values=frozenset(ordinary))

    @cached_property
    def _outlines(self) -> dict[str, list[tuple[Fact, _Key]]]:
        """The facts that most machines lack, with keys that leave out a machine's own values."""
        places = _of_most([[key.place for key in own] for own in self._keys.values()])
        lines = {
            name: [fact.text[0] if fact.is_digest else _wording(fact) for fact, _ in own]
            for name, own in self._personal.items()
        }
        return {
            name: [
                (fact, _Key(key.kind, key.place if key.place in places else None, text))
                for (fact, key), text in zip(self._personal[name], texts, strict=True)
            ]
            for name, texts in outlines(lines, self._own_names).items()
        }


def _of_most(machines: Sequence[Sequence[Hashable]]) -> dict[Hashable, int]:
    """Return what most machines have, and how many have it."""
    support = Counter(each for own in machines for each in set(own))
    return {each: count for each, count in support.items() if count * 2 > len(machines)}


def _wording(fact: Fact) -> str:
    return fact.path if fact.kind in ("file", "deletion") else fact.text


def _facts(group: Difference, is_apply: bool, by_line: bool) -> Iterator[Fact]:
    """Reduce one step's change to facts: its files and lines, its deletions, and then its notes.

    Without ``by_line``, one digest stands for all lines of a file.
    """
    step, outlook = group.task, group.outlook
    for change in group.changes:
        is_deletion = change.after is None
        yield Fact("deletion" if is_deletion else "file", step, change.path, change_kind(change))
        if change.after_kind == "hidden":
            yield Fact("note", step, change.path, _HIDDEN)
        elif not (is_deletion or by_line):
            content = ascii(astuple(replace(change, path="")))
            yield Fact("edit", step, change.path, hashlib.sha256(content.encode()).hexdigest())
        elif not is_deletion:
            for line in edited_lines(change):
                kind = change.before_kind if line.startswith("-") else change.after_kind
                is_digest = kind == "digest" and not change.lines
                yield Fact("edit", step, change.path, line, is_digest=is_digest)
    yield from (Fact("deletion", step, path, "removed") for path in outlook.deletes)
    details = detail_lines(outlook)
    notes = [*details, *group.errors, *(f"for {item}" for item in group.items)]
    notes += [f"behind a link: {path}" for path in outlook.behind_links]
    if outlook.may_delete:
        notes.append(DELETES_UNLISTED)
    if group.has_no_diff:
        is_output = is_apply and group.is_output
        repeats_details = group.is_command and "script:" in details
        if outlook.intent:
            summary, said = outlook.intent, outlook.intent_facts
        elif is_output or repeats_details:
            summary, said = "", group.message_facts
        else:
            summary, said = group.message, group.message_facts
        # A long summary is cut at another word on each machine, so only its details are compared.
        if not summary or (details and said.is_cut):
            yield Fact("note", step, "", "runs")
        else:
            yield Fact("note", step, "", summary, command=said.command)
    yield from (Fact("note", step, "", note) for note in notes)


def _keys(facts: Mapping[str, Sequence[Fact]], own_names: OwnNames) -> dict[str, list[_Key]]:
    """Return a key for each fact of each machine, which is equal for facts that are alike."""
    paths, own_folders = _path_keys(facts, own_names)
    texts: list[tuple[str, list[str]]] = []
    for machine, own in facts.items():
        lines = [fact.text for fact in own]
        for number, fact in enumerate(own):
            if fact.kind == "note":
                # The words before a command are different where it waits for an earlier task.
                lines[number] = fact.text[max(0, fact.text.find(fact.command)) :]
                for folder in own_folders[machine]:  # it may quote a path
                    lines[number] = lines[number].replace(folder, "")
        texts.append((machine, lines))
    return {
        machine: [
            _Key(fact.kind, (fact.step, paths[machine].get(fact.path)), pattern)
            for fact, pattern in zip(own, patterns, strict=True)
        ]
        for (machine, own), patterns in zip(facts.items(), own_names.patterns(texts), strict=True)
    }


def _path_keys(
    facts: Mapping[str, Sequence[Fact]], own_names: OwnNames
) -> tuple[dict[str, dict[str, Hashable]], dict[str, dict[str, None]]]:
    """Return a key for each path of each machine, and the folders that are a machine's own."""
    # By machine, each path's folder and file name.
    paths: dict[str, dict[str, tuple[str, str]]] = {}
    folder_texts: list[tuple[str, list[str]]] = []
    name_texts: list[tuple[str, list[str]]] = []
    for machine, machine_facts in facts.items():
        paths[machine] = {fact.path: split_path(fact.path) for fact in machine_facts if fact.path}
        folder_texts.append((machine, [folder for folder, _ in paths[machine].values()]))
        name_texts.append((machine, [name for _, name in paths[machine].values()]))
    # The same lists as patterns, in which a machine's own name and address make no difference.
    folders_by_machine = own_names.patterns(folder_texts)
    names_by_machine = own_names.patterns(name_texts)

    # Find the file names that most machines keep in a folder of their own.
    # By file name, how often each folder has it.
    folder_counts: dict[Pattern, Counter[Pattern]] = {}
    machines_with: Counter[Pattern] = Counter()
    for folders, names in zip(folders_by_machine, names_by_machine, strict=True):
        machines_with.update(set(names))
        for folder, name in zip(folders, names, strict=True):
            folder_counts.setdefault(name, Counter())[folder] += 1
    scattered = {
        name for name in folder_counts if _is_scattered(folder_counts[name], machines_with[name])
    }

    # The key of such a file leaves out its folder, so that it is equal on all those machines.
    keys: dict[str, dict[str, Hashable]] = {machine: {} for machine in paths}
    own_folders: dict[str, dict[str, None]] = {machine: {} for machine in paths}
    for machine, folders, names in zip(paths, folders_by_machine, names_by_machine, strict=True):
        for path, folder, name in zip(paths[machine], folders, names, strict=True):
            if name in scattered and folder_counts[name][folder] == 1:
                keys[machine][path] = None, name
                folder_text, _ = paths[machine][path]
                own_folders[machine][folder_text] = None
            else:
                keys[machine][path] = folder, name
    return keys, own_folders


def _is_scattered(folders: Counter[Pattern], machines: int) -> bool:
    """Return whether most machines have a file in a folder that no other one uses for it."""
    unshared = sum(count == 1 for count in folders.values())
    is_one_each = folders.total() == machines
    return is_one_each and unshared >= _MIN_OWN_FOLDERS and unshared * 2 > machines


def split_path(path: str) -> tuple[str, str]:
    """Return the folder, with its last separator, and the name of a path of any system."""
    folder, name = _FOLDER_AND_NAME.findall(path)[0]
    return folder, name


def _variants(alike: Sequence[list[str]], groups: Sequence[Difference]) -> list[Variant]:
    """Deal the groups out to their machines' variants. One that spans several is divided."""
    variants = [Variant(machines, []) for machines in alike]
    number_of = {machine: number for number, machines in enumerate(alike) for machine in machines}
    for group in groups:
        shares: dict[int, dict[str, str]] = {}
        for machine, fingerprint in group.targets.items():
            shares.setdefault(number_of[machine], {})[machine] = fingerprint
        for number, targets in shares.items():
            share = group if len(shares) == 1 else replace(group, targets=targets)
            variants[number].groups.append(share)
    return variants


def _surplus(
    facts: Sequence[Fact], keys: Sequence[Hashable], other_keys: Sequence[Hashable]
) -> list[Fact]:
    """Return the facts that another machine lacks, with deletions first."""
    available = Counter(other_keys)
    surplus: list[Fact] = []
    for fact, key in zip(facts, keys, strict=True):
        available[key] -= 1
        if available[key] < 0:
            surplus.append(fact)
    return sorted(surplus, key=lambda fact: fact.kind != "deletion")


def _urgency(variant: Variant, norm: _Norm) -> tuple[bool, bool, bool, int, int, str]:
    """Sort by what matters: deletions, then another result, and last another starting point."""
    differing = [*variant.extra, *variant.missing]
    only_old_lines = all(fact.is_old_line for fact in differing)
    return (
        not variant.extra_deletions,
        not variant.stands_out,
        only_old_lines,
        -norm.weights[variant.machines[0]],
        len(variant.machines),
        variant.machines[0],
    )
