"""Render tasks without contacting a target, for validation, secrets and bundles.

Variables are known offline. Facts, the environment, registered results and the values of secrets
are not. A template that reads one of these gets the text :data:`UNKNOWN` and carries on, and the
:class:`Rendered` outcome says what was read. Each caller decides what an unknown outcome means:
validation says nothing about it, and a bundle takes everything that it might need.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NamedTuple, cast

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.templating.inventory import Inventory
from preflight.templating.scope import UNKNOWN, FindSecret, Scope
from preflight.templating.template import evaluate_condition, render, render_text

_READS_THE_TARGET = "{{ target['?'] }}"  # replaces a variable that differs between targets
_ANSIBLE_FACTS = {  # those that follow from facts.os.family
    "linux": {"system": "Linux"},
    "darwin": {"system": "Darwin", "os_family": "Darwin"},
    "windows": {"system": "Win32NT", "os_family": "Windows"},
}


class Rendered(NamedTuple):
    """The outcome of rendering. ``value`` is ``None`` if there is an ``error``."""

    value: object
    error: PreflightError | None
    depends_on_target: bool  # the value, or the error, may be different in a run
    secrets: list[str]  # the names of those that were read

    @property
    def is_exact(self) -> bool:
        """Whether a run would get the same value, or the same error."""
        return not self.depends_on_target and not self.secrets

    @property
    def is_known(self) -> bool:
        """Whether ``value`` is what a run would get."""
        return self.is_exact and self.error is None


class OfflineRenderer:
    """Renders the templates of tasks as far as ``variables`` and ``target`` allow.

    ``target`` holds the names below ``target.``, and ``os`` those below ``facts.os.`` that are
    known. With ``use_defaults``, everything else is undefined instead of unknown, so that a
    template takes its ``default`` or fails. ``find_secret`` replaces the unknown value of secrets;
    it and ``on_derived`` are those of :class:`Scope`.
    """

    def __init__(
        self,
        variables: dict[str, object],
        target: dict[str, object] | None = None,
        *,
        os: Mapping[str, object] | None = None,
        use_defaults: bool = False,
        find_secret: FindSecret = lambda _name: UNKNOWN,
        on_derived: Callable[[object, object], None] = lambda _source, _result: None,
    ) -> None:
        self._use_defaults = use_defaults
        self._find_secret = find_secret
        self._depends_on_target = False
        self._secrets: list[str] = []
        facts: dict[str, object] = {"os": self._partly_known(os)} if os else {}
        if not use_defaults:
            facts |= {"own": self._partly_known({}), "env": self._partly_known({})}
        self.root = Scope(
            vars=variables,
            target=self._partly_known({}) if target is None else target,
            facts=self._partly_known(facts),
            ansible_facts=self._partly_known(_ANSIBLE_FACTS.get(str((os or {}).get("family")), {})),
            env=self._partly_known({}),
            secret=self._read_secret,
            on_derived=on_derived,
        )
        self.scopes = Scopes(self.root)

    @classmethod
    def shared_by(cls, plans: Sequence[TargetPlan]) -> OfflineRenderer:
        """Return a renderer that knows only the variables that are equal in all ``plans``."""
        variables: dict[str, object] = {}
        for name in {name for plan in plans for name in plan.vars}:
            first, *others = (plan.vars.get(name, _READS_THE_TARGET) for plan in plans)
            is_shared = all(other == first for other in others)
            variables[name] = first if is_shared else _READS_THE_TARGET
        renderer = cls(variables)
        cast("_PartlyKnown", renderer.root.target).inventory = plans[0].inventory if plans else None
        return renderer

    def value(self, value: object, scope: Scope) -> Rendered:
        """Render a param, or any other value that may contain templates."""
        return self._attempt(lambda: render(value, scope))

    def file(self, text: str, scope: Scope) -> Rendered:
        """Render the text of a template file."""
        return self._attempt(lambda: render_text(text, scope))

    def condition(self, when: str | bool | None, scope: Scope) -> Rendered:
        """Evaluate one condition."""
        return self._attempt(lambda: evaluate_condition(when, scope))

    def runs(self, task: TaskSpec, scope: Scope) -> Rendered:
        """Evaluate the conditions of a task and of the actions around it."""
        return self._attempt(
            lambda: self.scopes.actions_enabled(task) and evaluate_condition(task.when, scope)
        )

    def is_disabled(self, task: TaskSpec) -> bool:
        """Return whether the variables alone keep every item of a task from running."""
        items = self.for_each(task)
        scopes = self.item_scopes(task, items.value if items.is_known else None)
        outcomes = (self.runs(task, scope) for scope in scopes)
        return all(runs.is_known and not runs.value for runs in outcomes)

    def for_each(self, task: TaskSpec) -> Rendered:
        """Render a task's ``for_each``, which is ``None`` without a loop."""
        return self.value(task.for_each, self.scopes.of(task))

    def each_item(self, task: TaskSpec) -> Iterator[Scope]:
        """Render a task's ``for_each``, and return its :meth:`item_scopes`."""
        return self.item_scopes(task, self.for_each(task).value)

    def item_scopes(self, task: TaskSpec, items: object) -> Iterator[Scope]:
        """Yield a scope for each of ``items``, the rendered ``for_each``.

        A task without a loop has one scope. So has a loop without a list, whose item is unknown.
        """
        scope = self.scopes.of(task)
        if isinstance(items, list):
            for index, item in enumerate(cast("list[object]", items)):
                yield replace(scope, item={task.loop_var: item, "index": index})
        elif task.for_each is None or self._use_defaults:
            yield scope
        else:
            yield replace(scope, item=dict.fromkeys(task.item_names, self._partly_known({})))

    def _attempt(self, evaluate: Callable[[], object]) -> Rendered:
        self._depends_on_target = False
        self._secrets = []
        try:
            value = evaluate()
        except PreflightError as exc:
            reads_result = exc.reason is Reason.UNKNOWN_VALUE
            return Rendered(None, exc, self._depends_on_target or reads_result, self._secrets)
        return Rendered(value, None, self._depends_on_target, self._secrets)

    def _partly_known(self, known: Mapping[str, object]) -> dict[str, object]:
        return dict(known) if self._use_defaults else _PartlyKnown(known, self._record_unknown)

    def _record_unknown(self) -> None:
        self._depends_on_target = True

    def _read_secret(self, name: str) -> str | bytes | None:
        value = self._find_secret(name)
        if value is not None:
            self._secrets.append(name)
        return value


class _PartlyKnown(dict[str, object]):
    """A mapping that calls ``on_unknown`` when a template reads more than its known keys."""

    inventory: Inventory | None = None  # as in TargetNames

    def __init__(self, known: Mapping[str, object], on_unknown: Callable[[], None]) -> None:
        super().__init__(known)
        self._on_unknown = on_unknown

    def __missing__(self, key: str) -> str:
        self._on_unknown()
        return UNKNOWN

    def __contains__(self, key: object) -> bool:
        if not super().__contains__(key):
            self._on_unknown()
        return True

    def __iter__(self) -> Iterator[str]:
        self._on_unknown()
        return super().__iter__()

    def __len__(self) -> int:
        self._on_unknown()
        return super().__len__()
