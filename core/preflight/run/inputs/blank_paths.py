"""Refuse a task that would delete in the wrong folder because a variable in its path is blank."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress
from functools import cached_property
from typing import cast

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.interfaces.module import Args
from preflight.parsing.nested import as_dict, as_list
from preflight.project.playbook.model import TaskSpec, is_builtin_action
from preflight.run.inputs.loop_items import loop_values
from preflight.templating.scope import Scope, has_template
from preflight.warnings import NamedWarning, Warn

_FIX = (
    "give it a value, or skip the task with 'when'. Add | default('') only if a blank value"
    " is meant to affect the whole parent folder"
)


def has_own_placeholders(spec: TaskSpec) -> bool:
    """Return whether a task has placeholders that the user has written."""
    return has_template(spec.params) and not is_builtin_action(spec.file.parent)


def _marked(template: object, value: object, scope: Scope) -> object:
    """Return ``value``, the rendered ``template``, with marks in its strings."""
    from preflight.templating.blank_parts import marked_text, with_marks

    if not has_template(template):
        return value
    if entries := as_dict(template):
        return {key: _marked(entries.get(key), each, scope) for key, each in as_dict(value).items()}
    if not isinstance(template, str):
        pairs = zip(as_list(template), as_list(value), strict=False)
        return [_marked(written, each, scope) for written, each in pairs]
    if value is None or isinstance(value, str):
        return marked_text(template, value or "", scope)
    with suppress(PreflightError):  # one placeholder has given a whole list or map
        return with_marks(template, scope)
    return value


class BlankPaths:
    """Tests the items of one task. ``scope`` is the task's, without loop variables."""

    def __init__(self, spec: TaskSpec, scope: Scope) -> None:
        self._spec = spec
        self._scope = scope

    def refuse(self, index: int, args: Args, paths: Collection[str]) -> None:
        """Raise if a blank value is a whole part of one of the ``paths`` in an item's ``args``."""
        for param, template in self._spec.params.items():
            path = args.get(param)
            if not (isinstance(path, str) and path in paths and has_template(template)):
                continue
            from preflight.templating.blank_parts import blank_part  # it imports Jinja

            name = blank_part(str(template), path, self._item_scope(index))
            if name is not None:
                problem = f"{name or 'a placeholder'} is blank, so {param} is {path}"
                message = f"{problem}, and the task would delete the wrong files: {_FIX}"
                raise PreflightError(Reason.TEMPLATE_ERROR, message)

    def in_command(self, index: int, args: Args, *, powershell: bool) -> NamedWarning | None:
        """Return the warning if an item of ``shell`` or ``powershell`` has such a path."""
        from preflight.scripting.blank_commands import blank_path_in  # it imports Jinja

        scope = self._item_scope(index)
        marked = {name: _marked(self._spec.params.get(name), args[name], scope) for name in args}
        if marked == args:
            return None
        found = blank_path_in(marked, powershell=powershell)
        if found is None:
            return None
        problem = f"{found.name or 'a placeholder'} is blank in a path for {found.program}"
        return Warn.BLANK_PATH.saying(f"{problem}, which would harm the wrong files: {_FIX}")

    def _item_scope(self, index: int) -> Scope:
        if index >= len(self._items):
            return self._scope
        return replace(self._scope, item={self._spec.loop_var: self._items[index], "index": index})

    @cached_property
    def _items(self) -> list[object]:
        """The loop's items, with marks unless these change the list."""
        from preflight.templating.blank_parts import with_marks

        if self._spec.for_each is None:
            return []
        items = loop_values(self._spec, self._scope)
        with suppress(PreflightError):
            marked = cast("list[object]", with_marks(self._spec.for_each, self._scope))
            if len(marked) == len(items):
                return marked
        return items
