"""Find what a task reads through ``groups`` and ``hostvars``, without contacting a target.

Each template is rendered offline, and the inventory's answers are recorded. If the template turns
out to need a fact or a result, its answers are replaced by the groups and variables that it
mentions, for every host. A task that is certain to be skipped reads only its conditions.

Only these values count for the task's status, its rollout and a bundle. Among the mentions, a
computed name stands for all groups or all variables, and ``stage`` refuses the latter.

Stored digests depend on :meth:`InventoryReads.values`, so its form must not change.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from copy import copy
from functools import partial
from typing import TYPE_CHECKING, cast

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.parsing.nested import as_list, texts_in
from preflight.plan.offline import OfflineRenderer, Rendered
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.task_texts import Text, texts_of
from preflight.templating.inventory import (
    GROUPS,
    HOSTVARS,
    INVENTORY_NAMES,
    INVENTORY_WORD,
    MAP_METHODS,
    OTHER_HOSTS,
    Answer,
    Answers,
    KeyPath,
    Question,
    Recorder,
)
from preflight.templating.results import Result
from preflight.templating.scope import Scope, TargetNames, has_template
from preflight.templating.template import mentioned_vars

if TYPE_CHECKING:
    from preflight.templating.inventory_mentions import Mentions

_TEMPLATE_PARAM = "content_template"


def may_read_inventory(texts: Iterable[Text], variables: object) -> bool:
    """Return whether ``texts``, or the ``variables`` that they use, have one of the two names."""
    for text in (*texts, *map(Text, texts_in(variables))):
        if not INVENTORY_WORD.search(text.text):
            continue
        try:
            paths = mentioned_vars(
                text.text, condition=text.condition, names=text.names, file=text.file
            )
        except PreflightError:  # reported by validation
            continue
        if any(not path or path[0] in INVENTORY_NAMES for path in paths):
            return True
    return False


class InventoryReads:
    """Collects what tasks read on one target. ``os`` is as in :class:`OfflineRenderer`.

    ``computed`` lists the tasks in which the name of a host's variable is known only in the run.
    ``failures`` lists the templates that read the inventory, and that fail if their task runs.
    """

    def __init__(
        self,
        variables: dict[str, object],
        target: dict[str, object],
        os: Mapping[str, object] | None = None,
    ) -> None:
        self.computed: list[TaskSpec] = []
        self.failures: list[tuple[TaskSpec, PreflightError]] = []
        self._inventory = target.inventory if isinstance(target, TargetNames) else None
        self._answers: dict[Question, Answer] = {}
        self._searched: set[tuple[str, Text]] = set()
        if self._inventory is not None:
            self._recorder = Recorder(self._inventory)
            target = copy(cast("TargetNames", target))
            target.inventory = self._recorder
        self._renderer = OfflineRenderer(variables, target, os=os)

    def answers(self) -> Answers:
        """Return the answers in a fixed order, without those that follow from others."""
        with_value = {question.path for question in self._answers if question.kind == "value"}

        def is_implied(question: Question, answer: Answer) -> bool:
            if question.kind != "has" or answer.kind == "error":
                return False
            is_method = question.path[-1] in MAP_METHODS and not answer.value
            return is_method or question.path in with_value

        needed = [pair for pair in self._answers.items() if not is_implied(*pair)]
        return sorted(needed, key=lambda pair: repr(_as_data(pair[0])))

    def values(self) -> list[list[object]]:
        """Return the answers for a digest. Messages are left out, since their wording changes.

        Targets with the same answers get the same list, which must not be changed.
        """
        if self._inventory is None or not self._answers:
            return []
        earlier = self._inventory.memory.recent((InventoryReads, len(self._answers)))
        for answers, values in cast("tuple[tuple[object, list[list[object]]]]", tuple(earlier)):
            if answers == self._answers:
                return values
        values = [[*_as_data(asked), answer.kind, answer.value] for asked, answer in self.answers()]
        earlier.appendleft((dict(self._answers), values))
        return values

    def add_conditions(self, task: TaskSpec) -> list[tuple[Scope, bool]]:
        """Add what decides whether a task runs.

        Return the scope of each item that may run, and whether that item is known.
        """
        if self._inventory is None:
            return []
        renderer = self._renderer
        for action in reversed(list(task.actions)):
            if not self._may_hold(task, action.when, renderer.scopes.of_condition(task, action)):
                return []
        scope = renderer.scopes.of(task)
        if task.for_each is None:
            return [(scope, True)] if self._may_hold(task, task.when, scope) else []

        for text in texts_in(task.for_each):
            self._add(task, Text(text), scope)
        items = renderer.for_each(task)
        values = None if items.depends_on_target else items.value
        scopes = renderer.item_scopes(task, values)
        is_known = isinstance(values, list)
        return [
            (each, is_known) for each in scopes if self._may_hold(task, task.when, each, is_known)
        ]

    def add_task(self, task: TaskSpec, files: Mapping[str, str], config: object = None) -> None:
        """Add what a task reads. ``files`` has the texts of its template files by name."""
        item_scopes = self.add_conditions(task)
        if not item_scopes:
            return
        for text in texts_in(config):
            self._add(task, Text(text), self._renderer.root)
        for scope, is_known in item_scopes:
            names = task.item_names
            texts = [Text(text, names) for text in texts_in([task.params, task.become])]
            texts += [Text(text, names, file=True) for text in self._files_of(task, scope, files)]
            for text in texts:
                self._add(task, text, scope, is_item_known=is_known)
            item = {**scope.item, task.result_name: Result.unknown(task.result_name)}
            for condition in task.result_conditions:
                text = Text(condition, (*names, task.result_name), condition=True)
                self._add(task, text, replace(scope, item=item), is_item_known=is_known)

    def add_labels(self, task: TaskSpec) -> None:
        """Add the names of a task and of its actions, which are rendered even if it is skipped."""
        if not self._inventory:
            return
        for step in (task, *task.actions):
            self._add(task, Text(step.name), self._renderer.scopes.of(step))

    def is_mentioned_by(self, task: TaskSpec, files: Iterable[str]) -> bool:
        """Return whether a task could read the inventory if it had other variables."""
        from preflight.templating.inventory_mentions import Mentions  # imports Jinja

        mentions, scopes = Mentions(), self._renderer.scopes
        levels = [scopes.of(step) for step in (task, *task.actions)]
        for text in (*texts_of(task), *(Text(each, task.item_names, file=True) for each in files)):
            scope = levels[text.levels_out]
            mentions.add(text.text, scope, text.names, condition=text.condition, file=text.file)
        return bool(mentions)

    def _files_of(self, task: TaskSpec, scope: Scope, files: Mapping[str, str]) -> Sequence[str]:
        name = self._renderer.value(task.params.get(_TEMPLATE_PARAM), scope)
        if name.is_known and isinstance(name.value, str) and name.value in files:
            return [files[name.value]]
        return list(files.values())

    def _may_hold(
        self, task: TaskSpec, when: str | bool | None, scope: Scope, is_item_known: bool = True
    ) -> bool:
        if not isinstance(when, str):
            return when is not False
        text = Text(when, tuple(scope.item), condition=True)
        outcome = self._add(task, text, scope, is_item_known=is_item_known)
        return outcome is None or not outcome.is_known or bool(outcome.value)

    def _add(
        self, task: TaskSpec, text: Text, scope: Scope, *, is_item_known: bool = True
    ) -> Rendered | None:
        """Add what one template reads. Return its outcome, unless that needs the machine."""
        if not (text.condition or text.file or has_template(text.text)):
            return None
        self._recorder.answers = {}
        if text.condition:
            outcome = self._renderer.condition(text.text, scope)
        elif text.file:
            outcome = self._renderer.file(text.text, scope)
        else:
            outcome = self._renderer.value(text.text, scope)
        # The renderer is part of a reference cycle, and would keep each host's answers for long.
        answers, self._recorder.answers = self._recorder.answers, {}

        words = () if is_item_known else re.findall(r"\w+", text.text)
        reads_unknown_item = any(name in words for name in task.item_names)
        rejects_secret = outcome.error and outcome.secrets  # a filter got its placeholder
        if outcome.depends_on_target or reads_unknown_item or rejects_secret:
            self._add_mentioned(task, text, scope)
            return None
        self._answers |= answers
        if outcome.error is not None and answers:
            self.failures.append((task, outcome.error))
        return outcome

    def _add_mentioned(self, task: TaskSpec, text: Text, scope: Scope) -> None:
        from preflight.templating.inventory_mentions import Mentions  # imports Jinja

        if (task.key, text) in self._searched:  # for an earlier item
            return
        self._searched.add((task.key, text))
        like_ansible = text.file and scope.in_roles
        mentions = Mentions(partial(self._add_variable, like_ansible=like_ansible))
        mentions.add(text.text, scope, text.names, condition=text.condition, file=text.file)
        if mentions.has_any_variable:
            self.computed.append(task)
        self._add_groups(mentions)
        self._add_variables(mentions, like_ansible=like_ansible)
        self._recorder.answers = {}

    def _add_variable(self, name: str, scope: Scope, *, like_ansible: bool) -> bool:
        """Add what a variable or input reads, and return true, if it needs no machine."""
        if like_ansible and not scope.in_roles:
            return False
        self._recorder.answers = {}
        render = self._renderer.file if like_ansible else self._renderer.value
        outcome = render(f"{{{{ vars[{name!r}] }}}}", scope)
        if outcome.error or outcome.depends_on_target:
            return False
        self._answers |= self._recorder.answers
        return True

    def _add_groups(self, mentions: Mentions) -> None:
        every = self._keep(Question("keys", (GROUPS,))).value if mentions.has_any_group else None
        for group in (*mentions.groups, *as_list(every)):
            self._keep(Question("value", (GROUPS, str(group))))

    def _add_variables(self, mentions: Mentions, *, like_ansible: bool) -> None:
        """Add the mentioned variables of the hosts that have them."""
        all_hosts = Question("keys", (HOSTVARS,))
        if mentions.has_host_names:
            self._keep(all_hosts)
        if not (mentions.variables or mentions.has_any_variable):
            return
        for name in mentions.variables:
            self._answers[Question("value", (HOSTVARS, OTHER_HOSTS, name))] = Answer("absent")
        for host in as_list(self._recorder.answer(all_hosts).value):
            path, names = (HOSTVARS, str(host)), mentions.variables
            if mentions.has_any_variable:
                names = as_list(self._keep(Question("keys", path)).value)
            for name in names:
                self._keep_whole((*path, str(name)), like_ansible=like_ansible)

    def _keep_whole(self, path: KeyPath, *, like_ansible: bool) -> None:
        question = Question("value", path, like_ansible)
        answer = self._recorder.answer(question)
        if answer.kind == "absent":
            return
        self._answers[question] = answer
        keys: Iterable[object] = ()
        if answer.kind == "map":
            keys = as_list(self._keep(Question("keys", path, like_ansible)).value)
        elif answer.kind == "list":
            keys = range(cast("int", answer.value))
        for key in keys:
            self._keep_whole((*path, cast("str | int", key)), like_ansible=like_ansible)

    def _keep(self, question: Question) -> Answer:
        answer = self._answers[question] = self._recorder.answer(question)
        return answer


def _as_data(question: Question) -> list[object]:
    return [question.kind, list(question.path), question.like_ansible]
