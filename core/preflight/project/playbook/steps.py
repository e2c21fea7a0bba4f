"""Parse and validate the task list of a single playbook or action file.

``loader.py`` uses one :class:`StepReader` for each file. A *step* is one entry of the list: a task
with a module, or one use of an action. ``expansion.py`` later replaces the latter with its tasks.

The reader never stops at a mistake. It records a problem and carries on with a default, so that
one run reports all mistakes. It also avoids a second error that only follows from the first.

A module is written *inline*, as in ``file: {dest: …}``, or with the keys ``module`` and ``params``.
``base`` is the path of a step in its file, such as ``("tasks", 3)``.
"""

from __future__ import annotations

import glob
import re
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

import msgspec

from preflight.errors import Problem
from preflight.parsing.nested import KeyPath, as_dict, as_list, as_str, texts_with_paths
from preflight.parsing.source import Source
from preflight.project.playbook.ansible import module_hint
from preflight.project.playbook.key_errors import (
    as_unknown_module,
    is_mistyped_module,
    param_violations,
    task_violations,
)
from preflight.project.playbook.model import Builtins, TaskSpec, is_builtin_action
from preflight.project.playbook.raw import TASK_KEYS, BecomeFields, Conditions, RawTask, split_names
from preflight.project.schema import Violation, convert, violations
from preflight.project.settings import parse_duration
from preflight.templating.tags import is_template
from preflight.templating.template import check_template
from preflight.warnings import with_successors

_TEMPLATE = "content_template"  # in Preflight 1.0, the template text rather than a file name
_NOT_A_PATH = re.compile(r"[\n=\"'<>|*?]|..:|^[^./\\]*\s[^./\\]*$")  # ignoring placeholders
_BOOLEAN_WORDS = ("yes", "no", "on", "off")  # inside an expression they would be variables
_COMMAND_KEYS = ("changed_when", "failed_when", "read_only")
_MODULE_ONLY_KEYS = (
    *("timeout", "retries", "for_each", "loop_var", "concurrency", "barrier"),
    *("throttle", "always", "register", *_COMMAND_KEYS),
)


class Step(NamedTuple):
    """A task before expansion: ``spec`` has no key yet, and its references are unresolved.

    A step that ``uses`` an action has no module. ``path`` locates it in ``source``.
    ``file_become`` holds the ``become`` values of the imports with ``targets`` that contain it.
    """

    spec: TaskSpec
    become: object
    uses: str
    arguments: dict[str, object]
    source: Source
    path: KeyPath
    file_become: tuple[object, ...] = ()

    def problem(self, message: str, *path: str | int, key: bool = False) -> Problem:
        """Return a problem located at ``path``, relative to the task."""
        return self.source.problem(message, (*self.path, *path), key=key)


class StepReader:
    """Parses tasks. Invalid values go to :attr:`problems` and are replaced by defaults."""

    def __init__(self, source: Source, builtins: Builtins) -> None:
        self.problems: list[Problem] = []
        self._source = source
        self._builtins = builtins

    def steps(self, entries: object, section: str = "tasks") -> list[Step]:
        """Read the list of tasks that is the value of the top-level key ``section``."""
        tasks = enumerate(as_list(entries))
        return [self._step((section, index), as_dict(raw)) for index, raw in tasks if _is_map(raw)]

    def add_error(self, path: KeyPath, message: str, *, key: bool = False) -> None:
        """Record a problem at ``path``, unless ``message`` is empty."""
        if message:
            self.problems.append(self._source.problem(message, path, key=key))

    def report(self, base: KeyPath, errors: Iterable[Violation]) -> None:
        """Record violations whose paths are relative to ``base``."""
        for violation in errors:
            self.add_error((*base, *violation.path), violation.message, key=violation.key)

    def check_templates(self, path: KeyPath, value: object, names: tuple[str, ...] = ()) -> None:
        """Validate every template in ``value``, which is located at ``path``."""
        for text_path, text in texts_with_paths(path, value):
            self.add_error(text_path, check_template(text, names=names))

    def reject_templates(self, path: KeyPath, value: object) -> None:
        """Reject templates in a value that is never rendered."""
        for text_path, text in texts_with_paths(path, value):
            if is_template(text):
                self.add_error(text_path, "templates are not allowed here: use a literal value")

    def become(self, path: KeyPath, value: object) -> object:
        """Validate a ``become`` value, and return it with quoted booleans converted."""
        if not _is_map(value):
            return _unquote_boolean(value)
        self.report(path, violations(value, BecomeFields, templates=True))
        self.check_templates(path, value)
        return {
            name: _unquote_boolean(setting) if name in ("enabled", "load_profile") else setting
            for name, setting in as_dict(value).items()
        }

    def _step(self, base: KeyPath, raw: dict[str, object]) -> Step:
        """Validate one entry of a task list, and return it as a step even if it is invalid."""
        # Separate an inline module from the task's own keys.
        inline = self._module_keys(raw)
        fields = {key: value for key, value in raw.items() if key not in inline}
        file = Path(self._source.file)
        # A user's copy of a built-in action still loads, but its guards wait for their turn.
        check_ahead = fields.pop("_check_ahead", None) is True and is_builtin_action(file.parent)
        params_key = inline[0] if inline else "params"
        builtin = self._builtins.get(inline[0] if inline else as_str(fields.get("module")))
        if base[0] == "health" and builtin is not None and builtin.is_command:
            fields.setdefault("read_only", True)
        param_names = builtin.params.__struct_fields__ if builtin is not None else ()

        # Validate the task's own keys. An unknown key that was meant as the module must not also
        # give the error that the task has no module.
        errors = task_violations(fields, self._builtins, params=param_names, params_key=params_key)
        mistyped = any(is_mistyped_module(error, self._builtins) for error in errors)
        has_module = mistyped or inline or "module" in raw or "uses" in raw
        if not has_module and (reworded := as_unknown_module(errors, fields, self._builtins)):
            errors, mistyped = reworded, True
        self.report(base, errors)
        module = "" if mistyped and not inline else self._module(base, raw, inline)

        # Validate the params, unless their mistake has been reported with the task's keys: they are
        # not indented under the module, or `params` is not a map.
        params, params_path = raw.get(params_key, {}), (*base, params_key)
        unindented = params is None and not fields.keys().isdisjoint(set(param_names) - TASK_KEYS)
        already_reported = unindented or not (inline or _is_map(params))
        if builtin is not None and not already_reported:
            self.report(params_path, param_violations(params, builtin, params_key=params_key))

        # Validate the templates. `item` is allowed in a loop, and in a task with an unknown key.
        parsed = RawTask() if errors else convert(fields, RawTask)
        looping = fields.get("for_each") is not None or any(error.key for error in errors)
        names = (parsed.loop_var, "index") if looping else ()
        self.check_templates(params_path, params, names)
        # An action cannot have a loop, but _module reports that.
        self.check_templates((*base, "with"), fields.get("with"), names)
        self._check_field_templates(base, fields, names)
        expressions = builtin.expressions if builtin is not None else ()
        for name in expressions:
            value = as_dict(params).get(name)
            if value is not None:
                templates = self._expression_templates((*params_path, name), value, names)
                params = as_dict(params) | {name: templates}
        if _TEMPLATE in param_names:
            params = self._inline_template(as_dict(params))

        uses = as_str(fields.get("uses")).replace("\\", "/")  # accept Windows separators
        spec = TaskSpec(
            key="",
            name=as_str(fields.get("name")) or module or uses.rpartition("/")[2],
            module=module,
            params=as_dict(params),
            id=as_str(fields.get("id")),
            when=None if parsed.when == "" else _join_conditions(parsed.when),
            depends_on=_references(parsed.depends_on),
            on_change=_references(parsed.on_change),
            tags=split_names(parsed.tags),
            ignore_errors=parsed.ignore_errors,
            ignored_warnings=with_successors(split_names(parsed.ignore_warnings)),
            always=parsed.always,
            timeout=parse_duration(parsed.timeout) if parsed.timeout else None,
            retries=parsed.retries,
            for_each=parsed.for_each,
            loop_var=parsed.loop_var,
            concurrency=parsed.concurrency,
            barrier=parsed.barrier,
            background=parsed.background,
            throttle=parsed.throttle,
            register=as_str(fields.get("register")),
            changed_when=_join_conditions(parsed.changed_when),
            failed_when=_join_conditions(parsed.failed_when),
            read_only=parsed.read_only or (builtin is not None and builtin.read_only),
            check_ahead=check_ahead or msgspec.UNSET,
            file=file,
            line=self._source.position(base)[0],
        )
        if spec.handles_result and module:
            self._check_result_keys(base, fields, spec)
        become = self.become((*base, "become"), fields.get("become"))
        arguments = parsed.arguments or (spec.params if uses else {})  # 'params' instead of 'with'
        return Step(spec, become, uses, arguments, self._source, base)

    def _module_keys(self, raw: dict[str, object]) -> list[str]:
        """Return the keys that name a built-in module.

        Beside another module or an action, ``environment`` is Ansible's keyword instead.
        """
        keys = [key for key in raw if key in self._builtins]
        if "environment" in keys and any(
            key in ("uses", "module", *keys) or module_hint(key, self._builtins)
            for key in raw.keys() - {"environment"}
        ):
            keys.remove("environment")
        return keys

    def _module(self, base: KeyPath, raw: dict[str, object], inline: list[str]) -> str:
        """Return a task's module, and report the first conflict among the keys that choose one."""
        message, path = "", base
        if "uses" in raw:
            other = next((name for name in (*inline, "module", "params") if name in raw), "")
            module_only = next((key for key in _MODULE_ONLY_KEYS if key in raw), "")
            if other == "params":
                message = "'params' is only for modules: put an action's inputs under 'with'"
                path = (*base, "params")
            elif other:
                message = f"has both 'uses' and {other!r}: a task is an action or a module"
            elif module_only:
                message = f"{module_only!r} is only for modules: set it on the action's tasks"
                path = (*base, module_only)
            elif not raw["uses"]:
                message = "'uses' is empty: specify an action"
        elif "module" in raw and inline:
            message = f"has both 'module' and {inline[0]!r}: a task has one module"
        elif len(inline) > 1:
            message = f"has several modules ({', '.join(inline)}): use a separate task for each"
        elif inline and "params" in raw:
            message = f"'params' requires 'module': put the params under {inline[0]!r}"
            path = (*base, "params")
        elif "with" in raw:
            message, path = "'with' is only for actions: add 'uses'", (*base, "with")
        elif not inline and not as_str(raw.get("module")):
            known = ", ".join(sorted(self._builtins))
            message = f"has no module: use one of {known}, or 'module: NAME' and 'params: …'"
        self.add_error(path, message)
        return inline[0] if inline else as_str(raw.get("module"))

    def _check_field_templates(
        self, base: KeyPath, fields: dict[str, object], names: tuple[str, ...]
    ) -> None:
        self.check_templates((*base, "name"), fields.get("name"))
        self.reject_templates((*base, "tags"), fields.get("tags"))
        self.reject_templates((*base, "uses"), fields.get("uses"))
        self.check_templates((*base, "for_each"), fields.get("for_each"))
        self._check_conditions((*base, "when"), fields.get("when") or None, names)

    def _check_conditions(self, path: KeyPath, value: object, names: tuple[str, ...]) -> None:
        known = len(self.problems)
        texts = [entry for entry in texts_with_paths(path, value) if not _is_map(value)]
        for text_path, text in texts:
            self.add_error(text_path, check_template(text, condition=True, names=names))
        if len(texts) > 1 and len(self.problems) == known:
            joined = str(_join_conditions([text for _, text in texts]))
            if check_template(joined, condition=True, names=names):
                hint = "write all of them in Jinja's syntax, with 'and', 'or' and 'not'"
                self.add_error(path, f"these conditions cannot be combined: {hint}")

    def _check_result_keys(self, base: KeyPath, fields: dict[str, object], spec: TaskSpec) -> None:
        """Validate ``changed_when``, ``failed_when``, ``read_only`` and the result's name."""
        builtin = self._builtins.get(spec.module)
        for key in (key for key in _COMMAND_KEYS if key in fields):
            value, message = fields[key], ""
            if builtin is None or not builtin.is_command:
                message = f"{key!r} is only for shell and powershell: " + (
                    "use 'ignore_errors: true' to continue after a failure"
                    if key == "failed_when"
                    else f"{spec.module} detects changes itself"
                )
            elif key == "changed_when" and spec.read_only:
                message = "a read_only task never changes anything: remove one of the two keys"
            elif key != "read_only":
                self._check_conditions((*base, key), value, (*spec.item_names, spec.result_name))
            self.add_error((*base, key), message)
        if spec.result_name in spec.item_names:
            message = f"{spec.loop_var!r} also names the task's result: choose another name"
            self.add_error((*base, "loop_var"), message)

    def _expression_templates(
        self, path: KeyPath, value: object, names: tuple[str, ...]
    ) -> dict[str, object]:
        """Map each expression in a param to a template, which is then rendered like any param.

        An expression is evaluated only if the earlier ones are true, so they can guard it.
        """
        for text_path, text in texts_with_paths(path, value):
            if not text.strip():
                self.add_error(text_path, "is empty: write an expression")
            elif not text.lstrip().startswith("{{") or not check_template(text, names=names):
                self.add_error(text_path, check_template(text, condition=True, names=names))

        # [a, b] becomes {a: "{{ a }}", b: "{{ (b) if (a) else true }}"}.
        templates: dict[str, object] = {}
        earlier: list[str] = []
        entries = [value] if isinstance(value, str | bool) else as_list(value)
        for entry in entries:
            text = str(entry).strip() if isinstance(entry, str) else str(entry).lower()
            if text.startswith("{{"):
                text = text.removeprefix("{{").removesuffix("}}").strip()
            # Before `and`, an `or` is a condition instead of a value with a fallback.
            test = f"({text}) and true" if "or" in text.split() else text
            guarded = f"({test}) if {' and '.join(earlier)} else true" if earlier else test
            if not check_template(text, condition=True, names=names):
                templates.setdefault(text, f"{{{{ {guarded} }}}}")
                earlier.append(f"({text})")
        return templates

    def _inline_template(self, params: dict[str, object]) -> dict[str, object]:
        """Rename ``content_template`` to ``content`` if it holds template text, not a path."""
        text = as_str(params.get(_TEMPLATE))
        literals = re.split(r"\{\{.*?\}\}|\{%.*?%\}", text)
        is_inline = "\n" in text or (len(literals) > 1 and "secret(" in text)
        if not is_inline and len(literals) > 1 and _NOT_A_PATH.search("".join(literals)):
            # The text does not look like a path, but a file that matches it still wins.
            name = "*".join(map(glob.escape, literals))
            is_inline = not glob.glob(name, root_dir=Path(self._source.file).parent)
        if not is_inline or "content" in params:
            return params
        return {"content" if name == _TEMPLATE else name: value for name, value in params.items()}


def _references(value: list[str] | str) -> list[str]:
    return [value] if isinstance(value, str) else value  # a task's name may contain a comma


def _join_conditions(value: Conditions) -> str | bool | None:
    """Turn a list of conditions into one that evaluates them in order until one is false."""
    if not isinstance(value, list):
        return value
    return value[0] if len(value) == 1 else " and ".join(map(_operand, value))


def _operand(condition: str | bool) -> str:
    text = condition.strip() if isinstance(condition, str) else str(condition).lower()
    if text.startswith("{{"):
        return f"({text[2:-2].strip()})"
    return repr(text) if text.lower() in _BOOLEAN_WORDS else f"({text})"


def _unquote_boolean(value: object) -> object:
    """Convert whatever validation accepts as a boolean, and return other values unchanged."""
    try:
        return convert(value, bool)
    except msgspec.ValidationError:
        return value


def _is_map(value: object) -> bool:
    return isinstance(value, dict)
