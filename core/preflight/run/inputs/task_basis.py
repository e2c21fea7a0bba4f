"""Compute the *basis* of a task: digests of what in the project decides its result.

Each result is recorded with its basis. ``status`` computes the basis again from today's files, and
trusts the result only while the two are equal. The basis has four parts:

=============  ==========================================================================
``task``       the task as it is written, without its name and place
``login``      the transport, address, port and user
``variables``  the unrendered variables that it mentions, the files of its secrets, and
               the values that it reads through ``groups`` and ``hostvars``
``sources``    the content of the files and folders that it reads, whose names are stored
=============  ==========================================================================

None of them needs a fact or a secret, so ``status`` needs neither a target nor a key. A run
records the digests of its plugins only once, so the history and the status add them to ``sources``
later (``with_plugin``). Facts and other connection settings, such as those of SSH, are not covered.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import islice
from pathlib import Path

from msgspec.structs import replace

from preflight.builtin_actions import folder_rules
from preflight.errors import PreflightError
from preflight.events.types import Basis
from preflight.interfaces.effects import CONTENT, EDITED, Effects, Touch
from preflight.parsing.nested import as_dict, as_list, texts_in
from preflight.plan.inventory_reads import may_read_inventory
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.task_texts import Text, texts_of
from preflight.project.playbook.used_vars import mentioned_names, reading_vars, task_vars
from preflight.run.inputs.path_marks import (
    Mark,
    marks_left,
    marks_on_copies,
    marks_on_shared_file,
    marks_watched,
)
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.state.digests import Digests, significant_fields
from preflight.sources.digests import NAMES_AND_CONTENT
from preflight.templating import ansible_names
from preflight.templating.inventory import INVENTORY_WORD
from preflight.templating.scope import has_template
from preflight.templating.secret_names import secret_names

# Labels, and the keys that differ with the playbook that imports the task.
_EXEMPT = frozenset(
    {"key", "name", "id", "file", "line", "tags", "known", "depends_on", "on_change", "reads"}
    | {"role", "hosts_file"}  # the variables and sources that they lead to have their own parts
    | {"keeps_tags"}  # it shows in the rendered values
    | {"check_ahead"}  # it only saves round trips
)
_MAX_ITEMS = 1000  # of a loop, whose claims are recorded
_TARGET = re.compile(r"\btarget\b")


class BasisDigests:
    """Computes the bases of one playbook's tasks.

    ``secret_files`` holds the digests of the encrypted files by name, and ``custom_facts`` the
    project's commands.
    """

    def __init__(
        self, digests: Digests, secret_files: Mapping[str, str], custom_facts: Mapping[str, object]
    ) -> None:
        self._digests = digests
        self._secret_files = secret_files
        self._custom_facts = custom_facts
        self._definitions: dict[str, tuple[str, list[Text]]] = {}
        self._old_digests: dict[tuple[Path, str], str] = {}  # by source and today's digest
        self._copies: dict[tuple[Path, Touch], frozenset[str]] = {}
        self._logins: dict[object, str] = {}
        self._reading_vars: dict[tuple[Text, ...], list[Text]] = {}
        # The part "variables", for every target of which the texts read nothing.
        self._common: dict[tuple[Text, ...], str] = {}

    def definition(self, inputs: TaskInputs) -> str:
        """Return the digest of a task as it is written, whatever its name and place."""
        return self._definition(inputs)[0]

    async def of(self, inputs: TaskInputs, host: Host, files: Mapping[str, Sequence[str]]) -> Basis:
        """Return the basis of a task that reads ``files``, which are listed by param."""
        definition, texts = self._definition(inputs)
        names = [name for param in sorted(files) for name in files[param]]
        sources = [await inputs.snapshot(name, self._digests.folders) for name in names]
        texts = (*texts, *_templates(inputs, files))  # read once their files are watched
        login = host.transport, host.address, host.effective_port, host.username
        if login not in self._logins:
            self._logins[login] = self._digests.of_value(login)
        return Basis(
            task=definition,
            login=self._logins[login],
            variables=self._variables(inputs, texts, host, files),
            sources=self._digests.of_value(sources) if sources else "",
            files={param: list(names) for param, names in files.items()},
        )

    async def of_files(self, inputs: TaskInputs, names: Iterable[str]) -> dict[str, str]:
        """Return the digest of each of the files that a plugin has reported with a result."""
        digests = self._digests
        return {
            name: digests.of_value(await inputs.snapshot(name, digests.folders)) for name in names
        }

    async def to_compare(self, inputs: TaskInputs, host: Host, recorded: Basis) -> Basis:
        """Return today's basis, in the form of the release that has ``recorded`` one."""
        today = await self.of(inputs, host, recorded.files)
        if today.sources == recorded.sources:
            return today
        old_form = await self.with_finder_files(inputs, today)
        return old_form if old_form.sources == recorded.sources else today

    async def with_finder_files(self, inputs: TaskInputs, basis: Basis) -> Basis:
        """Return ``basis`` as releases before 0.11.0 computed it."""
        coverage = NAMES_AND_CONTENT._replace(finder_files=True)
        names = [name for param in sorted(basis.files) for name in basis.files[param]]
        sources: list[str] = []
        for name in names:
            key = inputs.resolve(name), await inputs.snapshot(name, self._digests.folders)
            if key not in self._old_digests:
                self._old_digests[key] = await inputs.digest(name, coverage)
            sources.append(self._old_digests[key])
        return replace(basis, sources=self._digests.of_value(sources)) if sources else basis

    def claims(self, inputs: TaskInputs, basis: Basis) -> dict[str, str]:
        """Map each aspect of an object that a task sets to its value, both as digests.

        The marks that it leaves on paths are included, with an empty value.
        """
        digest = self._digests.of_value
        found: dict[str, str] = {}
        marks: set[Mark] = set()
        for effects in _item_effects(inputs):
            marks.update(marks_left(effects))
            for claim in effects.claims or ():
                is_read = claim.aspect == CONTENT and basis.files
                value = [claim.value, is_read and [basis.sources, basis.variables]]
                if not claim.partial:
                    found[digest([claim.subject, claim.aspect])] = digest(value)
        return found | dict.fromkeys(sorted(map(digest, marks)), "")

    def allows(self, inputs: TaskInputs, aspect: str, value: str) -> bool:
        """Return whether another task's entry in :meth:`claims` is an edit that a task accepts."""
        digest = self._digests.of_value
        return value == digest([EDITED, dict[str, object]()]) and any(
            claim.allows_edits and digest([claim.subject, claim.aspect]) == aspect
            for effects in _item_effects(inputs)
            for claim in effects.claims or ()
        )

    def watched(self, inputs: TaskInputs) -> list[str]:
        """Return the digests of the marks after which a task may no longer be up to date."""
        return self._mark_digests(inputs, marks_watched)

    def shared_files(self, inputs: TaskInputs) -> list[str]:
        """Return the digests of the marks on a file of which a task manages only some lines."""
        return self._mark_digests(inputs, marks_on_shared_file)

    def copied_files(self, inputs: TaskInputs) -> Iterator[frozenset[str]]:
        """Yield, for each source folder, the digests of the marks that may undo its copies."""
        source = inputs.module.sources.folder
        if source is None:
            return
        with suppress(PreflightError, OSError):  # the basis notices a source that has gone
            for _, args in islice(inputs.items.runnable(), _MAX_ITEMS):
                sources = [name for _, name in inputs.sources(args)]
                for folder, change in _copies_of(sources, inputs, inputs.effects(args).changes):
                    if (folder, change) not in self._copies:
                        names = source.list_names(folder, change.exclude, args)
                        files = [name for name in names if not (folder / name).is_dir()]
                        marks = marks_on_copies(change.path, files)
                        self._copies[folder, change] = frozenset(map(self._digests.of_value, marks))
                    yield self._copies[folder, change]

    def _mark_digests(
        self, inputs: TaskInputs, marks_of: Callable[[Effects], Iterable[Mark]]
    ) -> list[str]:
        marks = {mark for effects in _item_effects(inputs) for mark in marks_of(effects)}
        return sorted(map(self._digests.of_value, marks))

    def _definition(self, inputs: TaskInputs) -> tuple[str, list[Text]]:
        spec, config = inputs.spec, inputs.module.config
        if spec.key not in self._definitions:
            fields = [significant_fields(spec, _EXEMPT), bool(spec.on_change), config]
            texts = [*texts_of(replace(spec, name="")), *map(Text, texts_in(config))]
            dynamic = [text for text in texts if text.condition or has_template(text.text)]
            self._definitions[spec.key] = self._digests.of_value(fields), dynamic
        return self._definitions[spec.key]

    def _variables(
        self,
        inputs: TaskInputs,
        texts: tuple[Text, ...],
        host: Host,
        files: Mapping[str, Sequence[str]],
    ) -> str:
        """Return the digest of what ``texts`` may read. A secret is represented by its file."""
        if not texts:
            return ""
        if (reading := self._reading_vars.get(texts)) is None:
            reading = self._reading_vars[texts] = reading_vars(texts)
        variables = inputs.scope.vars
        try:
            used = task_vars(inputs.scope.root.vars, inputs.spec, reading)
        except PreflightError:  # an invalid template, which fails the task only if it is used
            used = variables
        if not used and (common := self._common.get(texts)):
            return common
        strings = [*(text.text for text in texts), *texts_in(used)]
        source = "\n".join(strings)
        values: dict[str, object] = {"vars": used}
        if order := [keys for _, value in sorted(used.items()) for keys in _key_orders(value)]:
            values["order"] = order  # a digest ignores it, but a template may not
        if _TARGET.search(source):
            values["groups"] = host.groups
        if from_ansible := _ansible_names(variables, texts, source, host):
            values["ansible"] = from_ansible
        if "facts" in source:
            values["facts"] = self._custom_facts
        if "secret" in source:
            names = secret_names(strings, self._secret_files)
            values["secrets"] = {
                name: digest for name, digest in self._secret_files.items() if name in names
            }
        reads_inventory = INVENTORY_WORD.search(source) and may_read_inventory(texts, used)
        if reads_inventory and (read := inputs.inventory_values(inputs.template_texts(files))):
            values["inventory"] = read
        result = self._digests.of_value(values)
        if not (
            used or reads_inventory or "groups" in values or ansible_names.ANY_NAME.search(source)
        ):
            self._common[texts] = result
        return result


def _ansible_names(
    variables: Mapping[str, object], texts: Sequence[Text], source: str, host: Host
) -> dict[str, object]:
    """Return those of Ansible's names that ``texts`` read. A fact counts without its value."""
    if not ansible_names.ANY_NAME.search(source):
        return {}
    known = ansible_names.outline(host.names())
    read = mentioned_names(variables, texts)
    if read is None:  # they may read any variable, so the text decides
        read = set(re.findall(r"\w+", source))
    values = {name: known[name] for name in sorted(read & known.keys() - variables.keys())}
    if ansible_names.ALL_FACTS in values:
        values[ansible_names.ALL_FACTS] = None  # a later version may know more facts
    return values


def _copies_of(
    sources: list[str], inputs: TaskInputs, changes: Iterable[Touch]
) -> Iterator[tuple[Path, Touch]]:
    """Pair each source folder with the change at the place where its files go."""
    for change in changes:
        places = folder_rules(change.path).places
        if places and len(sources) > 1:
            for place, name in places(sources).items():
                yield inputs.resolve(name), change._replace(path=f"{change.path}/{place[:-1]}")
        else:
            yield from ((inputs.resolve(name), change) for name in sources)


def _item_effects(inputs: TaskInputs) -> Iterator[Effects]:
    """Yield the effects of the items that can be rendered. A plugin's name no object."""
    if not inputs.is_plugin:
        with suppress(PreflightError):
            for _, args in islice(inputs.items.runnable(), _MAX_ITEMS):
                yield inputs.effects(args)


def _key_orders(value: object) -> Iterator[list[str]]:
    entries = as_dict(value)
    if len(entries) > 1:
        yield list(map(str, entries))
    for member in (*entries.values(), *as_list(value)):
        yield from _key_orders(member)


def _templates(inputs: TaskInputs, files: Mapping[str, Sequence[str]]) -> Iterator[Text]:
    for param in inputs.module.sources.templates:
        for name in files.get(param, ()):
            if (text := inputs.template_text(name)) is not None:
                yield Text(text, inputs.spec.item_names, file=True)
