"""Warn where a built-in name, such as ``env``, hides the user's variable of the same name.

The user may define the variable for a target, in a role, or as an action's input. The template
may be in a task, in the call of an action, in a template file, or in the value of another variable
that one of those reads. The warning is always located at the task, which can then ignore it.

A template means the user's variable if it reads the bare name, or a key of the user's value. With
``env: prod``, therefore, ``env == 'prod'`` gets a warning and ``env.HOME`` does not.

Most projects have no such variable, and then no template is parsed here.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple, cast

from msgspec.structs import replace

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.errors import PreflightError
from preflight.parsing.nested import as_dict, texts_in
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Action, Playbook, TaskSpec, action_chain, actions_of
from preflight.project.playbook.roles import roles_around
from preflight.project.playbook.task_texts import read_template
from preflight.project.playbook.used_vars import Text, texts_of
from preflight.templating.scope import WITH_TAGS
from preflight.templating.template import has_template, mentioned_vars
from preflight.validation.template_files import TemplateFiles
from preflight.warnings import NamedWarning, Warn

if TYPE_CHECKING:
    from preflight.templating.builtin_reads import Read

_MEANINGS = {
    "env": "the target's environment",
    "facts": "what the target reports",
    "target": "the inventory entry",
    "vars": "the map of all variables",
    "item": "the loop's current item",
    "index": "the position of the loop's item",
    "result": "the task's own result",
    "loop": "the state of the {% for %} loop",
    "self": "the template itself",
    **dict.fromkeys(("range", "secret"), "a built-in function"),
    **dict.fromkeys(("caller", "kwargs", "varargs"), "part of the macro's call"),
    **dict.fromkeys(("true", "false", "none", "True", "False", "None"), "a constant"),
}
_WITHOUT_KEYS = ("index", "range", "secret")
_METADATA = "preflight"  # a variable that replaces the inventory's, so `vars.` does not help
_METADATA_KEYS = ("project", "environment")

_Chain = tuple[str, ...]


class _Template(NamedTuple):
    """A template, the action in which it is rendered, and its place in words."""

    text: Text
    action: Action | None
    place: str = ""
    sees_inputs: bool = True  # a target's variable does not


def hidden_by_builtins(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], files: TemplateFiles
) -> Iterator[NamedWarning]:
    """Warn about each task that seems to mean the user's variable, but gets a built-in value."""
    of_inventory = [project.vars]
    of_inventory += (
        each.values for plan in plans for each in project.variables.layers_of(plan.host)
    )
    own_metadata = [layer[_METADATA] for layer in of_inventory if _METADATA in layer]

    layers = [plan.vars for plan in plans]
    for action in actions_of(playbook.tasks):
        if not _is_builtin(action):
            layers += [*_role_layers(action), *_input_layers(action)]
    if not own_metadata and not any(_MEANINGS.keys() & layer.keys() for layer in layers):
        return

    # An import with `targets` gives some targets other tasks than the rest.
    by_tasks: dict[tuple[str, ...], list[TargetPlan]] = {}
    for plan in plans:
        by_tasks.setdefault(tuple(task.key for task in plan.all_tasks), []).append(plan)
    for group in by_tasks.values():
        finder = _Finder(playbook, group, files, own_metadata)
        for task in group[0].all_tasks:
            for message in sorted(set(finder.messages(task))):
                yield task.warning(Warn.HIDDEN_BY_BUILTIN.saying(message))


class _Finder:
    """Searches the tasks that some targets have in common."""

    def __init__(
        self,
        playbook: Playbook,
        plans: Sequence[TargetPlan],
        files: TemplateFiles,
        own_metadata: Sequence[object],
    ) -> None:
        self._playbook = playbook
        self._plans = plans
        self._files = files
        self._own_metadata = own_metadata
        self._values: dict[str, list[object]] = {}
        self._templates: dict[_Chain, set[str]] = {}

    def messages(self, task: TaskSpec) -> Iterator[str]:
        """Yield a message for each hidden variable in the templates that a task renders."""
        pending = list(self._own_texts(task))
        seen: set[tuple[Text, str, bool]] = set()
        while pending:
            text, action, place, sees_inputs = pending.pop()
            identity = (text, action.key if action else "", sees_inputs)
            if identity in seen or not (text.condition or text.file or "{{" in text.text):
                continue
            seen.add(identity)
            of_roles = _role_layers(action)
            layers = [*of_roles, *_input_layers(action)] if sees_inputs else of_roles

            for read in _builtin_reads(text, task):
                if self._is_hidden(read, task, action, layers):
                    fix = f"write vars.{read.name} for your variable, or rename the variable"
                    yield f"{place}{read.name} is {_MEANINGS[read.name]}: {fix}"

            for chain in _variables_read(text):
                if self._hides_metadata(chain):
                    yield f"{place}{_METADATA} is a built-in variable: rename your variable"
                inner_place = f"in the variable {chain[0]}, " if chain else "in a variable, "
                pending += (
                    _Template(_value_text(value), action, inner_place, sees_inputs=False)
                    for value in self._target_templates(chain)
                )
                pending += (
                    _Template(_value_text(value), action, inner_place)
                    for value in _templates_at(of_roles, chain)
                )

    def _own_texts(self, task: TaskSpec) -> Iterator[_Template]:
        """Yield the templates of a task, except those that are part of a built-in action."""
        actions = [*task.actions, None]
        for text in texts_of(task):
            if not _is_builtin(actions[text.levels_out]):
                yield _Template(text, actions[text.levels_out])
        for value in texts_in(self._playbook.plugins.get(task.module)):
            yield _Template(Text(value), None, "in the plugin's configuration, ")

        contents = {file.path: file.text for file in self._files.get(task.key, ())}
        if not contents and has_template(task.params.get("content_template")):
            for name in self._file_names(task):
                named = replace(task, params={**task.params, "content_template": name})
                if template := read_template(named, self._playbook):
                    contents[template[0]] = template[1]
        for path, content in contents.items():
            if not any(map(path.is_relative_to, BUILTIN_FOLDERS)):
                text = Text(content, task.item_names, file=True)
                yield _Template(text, task.action, f"in {path.name}, ")

    def _file_names(self, task: TaskSpec) -> set[str]:
        """Return the names of a task's template files, where they differ between targets."""
        names: set[str] = set()
        if task.builtin_action:
            return names
        for plan in self._plans:
            renderer = OfflineRenderer(plan.vars, plan.names())
            for scope in renderer.item_scopes(task, renderer.for_each(task).value):
                name = renderer.value(task.params["content_template"], scope)
                if name.is_known:
                    names.add(str(name.value))
        return names

    def _is_hidden(
        self,
        read: Read,
        task: TaskSpec,
        action: Action | None,
        layers: Sequence[Mapping[str, object]],
    ) -> bool:
        """Return whether the user has a variable that ``read`` seems to mean."""
        values = [layer[read.name] for layer in layers if read.name in layer]
        values += self._target_values(read.name)
        if not values:
            return False
        if read.name in _WITHOUT_KEYS or (read.key is None and not read.has_computed_key):
            return True
        if read.name == "vars":  # `vars.port` is right if there is a variable `port`
            is_input = any(read.key in layer for layer in layers)
            if read.key is None or is_input or self._target_values(read.key):
                return False

        if any(isinstance(value, str) and "{{" in value for value in values):
            values.append(self._rendered(read.name, replace(task, action=action)))
        if read.has_computed_key:
            return any(isinstance(value, dict | list) for value in values)
        return any(read.key in as_dict(value) for value in values)

    def _rendered(self, name: str, task: TaskSpec) -> object:
        """Return a variable's value on the first target that has it, for the keys of a map."""
        plan = next((plan for plan in self._plans if name in plan.vars), self._plans[0])
        renderer = OfflineRenderer(plan.vars, plan.names())
        return renderer.value(f"{{{{ vars['{name}'] }}}}", renderer.scopes.of(task)).value

    def _hides_metadata(self, chain: _Chain) -> bool:
        """Return whether ``chain`` reads a part of the user's ``preflight`` that ours replaces."""
        if chain[:1] != (_METADATA,) or _METADATA in self._playbook.vars:
            return False
        for value in self._own_metadata:
            replaced_keys = set(as_dict(value)).intersection(_METADATA_KEYS)
            if len(chain) == 1 and (replaced_keys or not isinstance(value, dict)):
                return True
            if replaced_keys.intersection(chain[1:2]):
                return True
        return False

    def _target_values(self, name: str) -> list[object]:
        """Return the values that a variable has on the targets, most of which share one."""
        if name not in self._values:
            values = (plan.vars[name] for plan in self._plans if name in plan.vars)
            self._values[name] = list({id(value): value for value in values}.values())
        return self._values[name]

    def _target_templates(self, chain: _Chain) -> set[str]:
        """Return the templates in the values that ``chain`` leads to, on any target."""
        if chain not in self._templates:
            if chain:
                found = _templates_at(self._target_values(chain[0]), chain[1:])
            else:
                found = _templates_at([plan.vars for plan in self._plans], chain)
            self._templates[chain] = found
        return self._templates[chain]


def _is_builtin(action: Action | None) -> bool:
    return any(level.ref.startswith("preflight/") for level in action_chain(action))


def _role_layers(action: Action | None) -> list[dict[str, object]]:
    """Return the variables of the roles around an action."""
    return [layer for role in roles_around(action) for layer in role.layers]


def _input_layers(action: Action | None) -> list[dict[str, object]]:
    """Return the inputs of an action and of its callers."""
    levels = (level.inputs for level in action_chain(action))
    return [{**dict.fromkeys(each.known), **each.defaults, **each.given} for each in levels]


def _templates_at(values: Sequence[object], chain: _Chain) -> set[str]:
    """Return the templates below ``chain`` in each value. The chain ends early at a non-map."""
    templates: set[str] = set()
    for value in values:
        reached = value
        for key in chain:
            if isinstance(reached, dict):
                reached = cast("dict[str, object]", reached).get(key)
        templates.update(text for text in texts_in(reached) if "{{" in text)
    return templates


def _value_text(value: str) -> Text:
    return Text(value, file=value.startswith(WITH_TAGS))


def _builtin_reads(text: Text, task: TaskSpec) -> frozenset[Read]:
    from preflight.templating.builtin_reads import builtin_reads  # imports Jinja, which is slow

    # A name that the user has chosen with loop_var or register hides a variable on purpose.
    given = tuple(n for n in text.names if n in ("item", "index", "result") and n != task.register)
    return builtin_reads(text.text, text.names, given, condition=text.condition, file=text.file)


def _variables_read(text: Text) -> list[_Chain]:
    with suppress(PreflightError):  # reported as an error
        chains = mentioned_vars(
            text.text, condition=text.condition, names=text.names, file=text.file
        )
        return sorted(chain for chain in chains if not chain or chain[0] not in text.inputs)
    return []
