"""Answer the questions that templates ask through ``groups`` and ``hostvars``.

:class:`ProjectInventory` answers from a project, and does no work until a template asks.
:class:`BundledInventory` has only the answers that ``stage`` has stored in a bundle.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from copy import copy
from functools import cache, cached_property, partial
from typing import NamedTuple, cast

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.parsing.nested import as_list, texts_in
from preflight.project.inventory.group_order import hosts_by_group
from preflight.project.inventory.hosts import LOCALHOST, Host
from preflight.project.inventory.loader import Project, merge_vars
from preflight.project.playbook.ad_hoc import PASSWORD_VARIABLE
from preflight.project.playbook.task_texts import Text
from preflight.project.playbook.used_vars import mentioned_names
from preflight.project.variables import parse_override
from preflight.templating import ansible_names
from preflight.templating.inventory import (
    GROUPS,
    HOSTVARS,
    LOGIN_NAMES,
    MAP_METHODS,
    OTHER_HOSTS,
    Answer,
    Answers,
    Inventory,
    KeyPath,
    Memory,
    Question,
    written,
)
from preflight.templating.scope import (
    REFERENCE,
    SECRET_NAME,
    Scope,
    TargetNames,
    has_template,
    template_error,
)

_ABSENT = Answer("absent")
_PASSWORDS = {PASSWORD_VARIABLE, *ansible_names.CREDENTIALS}
_HIDDEN_PASSWORD = f"{REFERENCE}password"


def inventory_of(project: Project, overrides: Sequence[str]) -> Inventory | None:
    """Return what a project's templates can read. ``overrides`` are the valid values of ``-e``."""
    if project.is_bundled:
        answers = project.bundled_answers
        return None if answers is None else BundledInventory(answers, overrides)
    secrets = {*(project.secrets.entries or ())}
    groups = partial(hosts_by_group, project.hosts, project.groups, project.ansible_order)
    names = [host.name for host in project.hosts]
    return ProjectInventory(groups, names, _Hosts(project, overrides), secrets)


class _HostData(NamedTuple):
    variables: dict[str, object]
    target: TargetNames
    is_from_ansible: bool


class _NoFacts(dict[str, object]):
    """The facts of another host. Even a test for one fails, so that no fallback hides it."""

    def __contains__(self, key: object) -> bool:
        from preflight.templating.inventory_maps import NO_FACTS  # imports Jinja, which is slow

        raise template_error(f"the fact {key} is not defined: {NO_FACTS}")


class _Hosts(Mapping[str, _HostData]):
    """Merges a host's variables when they are first needed, without its passwords.

    As in Ansible, ``localhost`` is found even if the inventory does not list it.
    """

    def __init__(self, project: Project, overrides: Sequence[str]) -> None:
        self._project = project
        self._overrides = overrides
        self._merged: dict[str, _HostData] = {}

    @cached_property
    def _by_name(self) -> dict[str, Host]:
        return {host.name: host for host in (LOCALHOST, *self._project.hosts)}

    def __getitem__(self, name: str) -> _HostData:
        if name not in self._merged:
            host = self._by_name[name]
            variables = merge_vars(self._project, host, {}, self._overrides)
            for password in _PASSWORDS.intersection(variables):
                variables[password] = _HIDDEN_PASSWORD
            is_from_ansible = name in self._project.variables.ansible_hosts
            self._merged[name] = _HostData(variables, host.names(), is_from_ansible)
        return self._merged[name]

    def __contains__(self, name: object) -> bool:
        return name in self._by_name

    def __iter__(self) -> Iterator[str]:
        return iter(self._by_name)

    def __len__(self) -> int:
        return len(self._by_name)


class ProjectInventory:
    """Renders each variable for its own host, at most once. ``secrets`` are the known names."""

    def __init__(
        self,
        list_groups: Callable[[], dict[str, list[str]]],
        names: list[str],
        hosts: Mapping[str, _HostData],
        secrets: Collection[str],
    ) -> None:
        self.memory = Memory()
        self._groups = cache(list_groups)
        self._members = cache(self._members_of)
        self._names = names
        self._hosts = hosts
        self._secrets = secrets
        self._variables: dict[tuple[str, bool], Mapping[str, object]] = {}
        self._answers: dict[Question, Answer] = {}
        self._lock = threading.RLock()  # a renderer would take a second thread for a cycle

    def _members_of(self, group: str | int) -> frozenset[str]:
        return frozenset(self._groups().get(group, ()) if isinstance(group, str) else ())

    def answer(self, question: Question) -> Answer:
        if question.path[0] == GROUPS:
            return self._about_groups(question)
        if question.path == (HOSTVARS,):
            return Answer("data", self._names)
        if question.kind == "has" and len(question.path) == 2:
            return Answer("data", question.path[1] in self._hosts)
        with self._lock:
            if question not in self._answers:
                try:
                    self._answers[question] = self._about_host(question)
                except PreflightError as exc:
                    return Answer("error", message=f"{written(question.path)}: {exc.message}")
            return self._answers[question]

    def candidates(self, path: KeyPath) -> Iterable[str]:
        return map(str, as_list(self.answer(Question("keys", path)).value))

    def _about_groups(self, question: Question) -> Answer:
        groups = self._groups()
        match question.kind, question.path[1:]:
            case "keys", ():
                return Answer("data", list(groups))
            case "has", (group,):
                return Answer("data", group in groups)
            case "member", (group, host):
                return Answer("data", host in self._members(group))
            case "value", (str(group), *indexes) if group in groups:
                return _part_of_group(groups[group], indexes)
            case _:
                return _ABSENT

    def _about_host(self, question: Question) -> Answer:
        # These import Jinja, which is slow.
        from preflight.templating.errors import wrap_errors
        from preflight.templating.inventory_maps import ONLY_THE_INVENTORY
        from preflight.templating.values import Implied, Missing, plain

        _, host, *keys = question.path
        found: object = self._variables_of(str(host), like_ansible=question.like_ansible)
        for key in keys[:-1] if question.kind == "has" else keys:
            if isinstance(found, Mapping) and key not in found:
                return _ABSENT
            found = cast("Mapping[object, object]", found)[key]
        if question.kind == "has":
            return Answer("data", keys[-1] in cast("Mapping[object, object]", found))
        if question.kind == "keys":
            return Answer("data", list(cast("Mapping[object, object]", found)))

        if isinstance(found, Missing):
            message = f"{written(question.path)}: {found.cause or found.path + ' is not defined'}"
            if "hostvars has " not in message:
                message += f" ({ONLY_THE_INVENTORY})"
            answer = Answer("undefined", message=message)
        elif isinstance(found, Implied):
            answer = Answer("implied", found.value)
        elif isinstance(found, Mapping):
            answer = Answer("map")
        elif any(isinstance(item, Mapping) for item in as_list(found)):
            answer = Answer("list", len(as_list(found)))
        else:
            with wrap_errors("its value"):
                answer = Answer("data", plain(found))
        return replace(answer, made_from=self._made_from(str(host), str(keys[0])))

    def _made_from(self, host: str, name: str) -> tuple[str, ...]:
        variables = self._hosts[host].variables
        if not has_template(variables.get(name)):
            return ()
        names = mentioned_names(variables, map(Text, texts_in(variables[name])))
        return tuple(sorted((variables.keys() if names is None else names) - {name}))

    def _variables_of(self, host: str, *, like_ansible: bool) -> Mapping[str, object]:
        """Return a host's variables and Ansible's names for it. Each is rendered when read."""
        if (host, like_ansible) not in self._variables:
            from preflight.templating.inventory_maps import NO_MACHINE_DATA
            from preflight.templating.lazy import RoutedVars
            from preflight.templating.renderer import Renderer
            from preflight.templating.values import Missing, implied

            variables, target, is_from_ansible = self._hosts[host]
            target = copy(target)
            target.inventory = self
            from_inventory = ansible_names.of_host(target)
            del from_inventory[ansible_names.MANAGED]
            logins = from_inventory.keys() & LOGIN_NAMES if is_from_ansible else ()
            scope = Scope(
                vars={name: implied(from_inventory[name]) for name in logins} | variables,
                facts=_NoFacts(),
                ansible_facts=_NoFacts(),
                target=target,
                secret=self._refuse_secret,
            )
            names = Renderer(scope, like_ansible=like_ansible).names
            names["env"] = Missing(path="env", cause=f"env is not defined: {NO_MACHINE_DATA}")
            rendered = cast("Mapping[str, object]", names["vars"])
            keys = dict.fromkeys([*variables, *from_inventory])
            self._variables[host, like_ansible] = RoutedVars(keys, lambda _name: rendered)
        return self._variables[host, like_ansible]

    def _refuse_secret(self, name: str) -> None:
        from preflight.templating.inventory_maps import NO_SECRETS  # imports Jinja, which is slow

        if SECRET_NAME.fullmatch(name) or name in self._secrets:
            raise template_error(NO_SECRETS)


def _part_of_group(hosts: list[str], indexes: Sequence[str | int]) -> Answer:
    """Return the hosts of a group, or the one at an index."""
    if not indexes:
        return Answer("data", hosts)
    index = int(indexes[0])
    return Answer("data", hosts[index]) if -len(hosts) <= index < len(hosts) else _ABSENT


class BundledInventory:
    """The stored ``answers``, and what follows from them. Any other question is an error."""

    def __init__(self, answers: Answers, overrides: Sequence[str]) -> None:
        self.memory = Memory()
        self._answers = dict(answers)
        self._overrides = overrides
        self._complete = {
            asked.path[2] for asked, _ in answers if asked.path[1:2] == (OTHER_HOSTS,)
        }
        """The variables that are stored for every host that has them."""
        self._overridden = {name for text in overrides for name in parse_override(text)}

    def answer(self, question: Question) -> Answer:
        answer = self._answers.get(question) or self._inferred(question)
        if answer is None and question.kind == "value" and question.path[-1] in self._complete:
            answer = _ABSENT  # only -e gives this host the variable
        if answer is not None and self._overridden:
            answer = self._with_overrides(question, answer)
        if answer is None:
            message = (
                f"{written(question.path)} is not in this bundle, which has only the values that "
                "its tasks read during stage: stage it again, with the same -e as in this run"
            )
            return Answer("error", message=message)
        return answer

    def candidates(self, path: KeyPath) -> Iterable[str]:
        return ()

    def _inferred(self, question: Question) -> Answer | None:
        path, key = question.path, question.path[-1]
        if question.kind == "has":
            for like_ansible in (False, True):
                if value := self._answers.get(Question("value", path, like_ansible)):
                    return Answer("data", value.kind != "absent")
            if keys := self._answers.get(Question("keys", path[:-1], question.like_ansible)):
                return Answer("data", key in as_list(keys.value))
            if path[0] == HOSTVARS and len(path) == 2 and self._complete:
                return Answer("data", value=True)  # at worst, it has none of those variables
            is_lacking = path[0] == HOSTVARS and len(path) == 3 and key in self._complete
            return Answer("data", value=False) if is_lacking or key in MAP_METHODS else None
        group = self._answers.get(Question("value", path[:2])) if path[0] == GROUPS else None
        if group is None:
            return None
        hosts = cast("list[str]", group.value)
        if question.kind == "member":
            return Answer("data", key in hosts)
        return _part_of_group(hosts, path[2:])

    def _with_overrides(self, question: Question, answer: Answer) -> Answer | None:
        """Apply ``-e`` to a stored value. Return ``None`` if that would need rendering again."""
        if not self._overridden.isdisjoint(answer.made_from):
            return None
        if question.path[0] != HOSTVARS or len(question.path) < 3:
            return answer
        keys = [str(key) for key in question.path[2:]]
        for text in self._overrides:
            name = text.partition("=")[0].strip()
            steps = name.split(".")
            if steps[: len(keys)] != keys[: len(steps)]:
                continue
            is_same_map = answer.kind == "map" and len(steps) > len(keys)
            if question.kind == "has" and len(steps) >= len(keys):
                answer = Answer("data", value=True)
            elif question.kind == "value" and steps == keys:
                value = parse_override("value=" + text.partition("=")[2], {"value": answer.value})
                if has_template(value):
                    return None
                answer = Answer("data", value["value"])
            elif not is_same_map:
                return None
        return answer
