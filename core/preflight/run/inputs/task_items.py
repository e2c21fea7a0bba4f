"""The items of a task, with their params and templates rendered once.

A task without ``for_each`` has one item, with index 0. Nothing is rendered until it is asked for,
and the result is then kept, so the digests, the check and the apply all see the same values.
Errors are not kept: asking again raises again.

The params of a large loop may not fit in memory. Beyond a limit, values are rendered on each use.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple, cast

from preflight.errors import PreflightError, Reason
from preflight.interfaces.declarations import Command
from preflight.project.playbook.model import TaskSpec
from preflight.run.inputs.loop_items import LoopItems
from preflight.templating.scope import Scope
from preflight.templating.template import render, render_text
from preflight.warnings import NamedWarning

if TYPE_CHECKING:
    from preflight.run.inputs.blank_paths import BlankPaths

_MAX_KEPT_CHARS = 8 * 1024 * 1024
_ENTRY_CHARS = 200  # roughly the memory that an entry takes besides its values


class _RenderedTemplate(NamedTuple):
    text: str
    secrets: dict[str, None]


class TaskItems:
    """Renders the items of one task on one target. Every method may raise ``PreflightError``."""

    def __init__(self, spec: TaskSpec, scope: Scope, *, command: Command | None = None) -> None:
        self._spec = spec
        self._command = command
        self.is_loop = spec.for_each is not None
        self.secrets: dict[str, None] = {}
        """The names of the secrets that have reached the module, in params or templates."""
        self.not_due: Collection[int] = ()
        """The items that are disabled because only others of an ``on_change`` loop are due."""
        self._task_scope = scope
        self._param_scope = scope.tracking_secrets(self.secrets)
        self._enabled: dict[int, bool] = {}
        self._args: dict[int, dict[str, object]] = {}
        self._templates: dict[tuple[int, str], _RenderedTemplate] = {}
        self._kept_chars = 0

    @cached_property
    def loop(self) -> LoopItems:
        """The evaluated ``for_each`` of a task that has one."""
        return LoopItems(self._spec, self._param_scope)

    @property
    def indexes(self) -> Sequence[int]:
        return range(len(self.loop) if self.is_loop else 1)

    def is_enabled(self, index: int) -> bool:
        """Evaluate a loop's ``when`` for one item. Without a loop, it applies to the task."""
        if not self.is_loop:
            return True
        if index in self.not_due:
            return False
        if index not in self._enabled:
            self._enabled[index] = self.loop.is_enabled(index)
        return self._enabled[index]

    def args(self, index: int, params: Collection[str] | None = None) -> dict[str, object]:
        """Return an item's rendered params, or only the ones named in ``params``."""
        wanted = self._spec.params if params is None else params
        rendered = self._args.get(index, {})
        if missing := [name for name in wanted if name not in rendered]:
            new = self._render_params(index, missing)
            rendered = rendered | new
            if self._reserve(self.size_of(new)):
                self._args[index] = rendered
        return {name: rendered[name] for name in wanted}

    def expect_whole_paths(self, index: int, args: dict[str, object], paths: Sequence[str]) -> None:
        """Raise if a blank variable is a part of one of the ``paths`` at which an item deletes."""
        if paths:
            self._blank_paths.refuse(index, args, paths)

    def blank_path_in_command(
        self, index: int, args: dict[str, object], *, is_windows: bool
    ) -> NamedWarning | None:
        """Return the warning if a user's command would delete at a path with a blank part."""
        if self._command is None:
            return None
        from preflight.run.inputs.blank_paths import has_own_placeholders

        if not has_own_placeholders(self._spec):
            return None
        powershell = is_windows or self._command.runs_powershell
        return self._blank_paths.in_command(index, args, powershell=powershell)

    @cached_property
    def _blank_paths(self) -> BlankPaths:
        from preflight.run.inputs.blank_paths import BlankPaths

        return BlankPaths(self._spec, self._task_scope)

    def first_args(self) -> dict[str, object]:
        """Return the params that stand for the task: its first item's, and a loop's list."""
        if not self.is_loop:
            return self.args(0)
        values = self.loop.values
        first = self.args(0) if values else {}
        return {**first, "for_each": values}

    def runnable(
        self, params: Collection[str] | None = None
    ) -> Iterator[tuple[int, dict[str, object]]]:
        """Yield the index and :meth:`args` of each item that may run.

        Loop items that cannot be rendered are left out; they fail when their turn comes.
        """
        for index in self.indexes:
            try:
                if self._may_be_enabled(index):
                    yield index, self.args(index, params)
            except PreflightError:
                if not self.is_loop:
                    raise

    def known_args(self) -> dict[int, dict[str, object]]:
        """Return :meth:`known_args_of` for every item, or nothing if the list is not known."""
        try:
            return {index: self.known_args_of(index) for index in self.indexes}
        except PreflightError:
            return {}

    def known_args_of(self, index: int) -> dict[str, object]:
        """Return those of an item's params that can be rendered, whatever its condition."""
        with suppress(PreflightError):
            return self.args(index)
        known: dict[str, object] = {}
        for name in self._spec.params:
            with suppress(PreflightError):
                known |= self.args(index, [name])
        return known

    def render_template(self, index: int, text: str) -> str:
        """Render the text of a template file for an item."""
        return self._template(index, text).text

    def renderer_for_module(self, index: int) -> Callable[[str], str]:
        """Return :meth:`render_template` for one item, in a form that updates :attr:`secrets`."""

        def render_for_module(text: str) -> str:
            template = self._template(index, text)
            self.secrets.update(template.secrets)
            return template.text

        return render_for_module

    def size_of(self, args: dict[str, object]) -> int:
        """Estimate the characters in an item's params, without those that all items share."""
        shared: Collection[str] = self.loop.shared if self.is_loop else ()
        own = (value for name, value in args.items() if name not in shared)
        return sum(len(value if isinstance(value, str) else repr(value)) for value in own)

    def _may_be_enabled(self, index: int) -> bool:
        try:
            return self.is_enabled(index)
        except PreflightError as exc:
            if exc.reason is not Reason.UNKNOWN_VALUE:
                raise
            return True

    def _render_params(self, index: int, names: Collection[str]) -> dict[str, object]:
        if self.is_loop:
            return self.loop.args(index, names)
        params = {name: self._spec.params[name] for name in names}
        return cast("dict[str, object]", render(params, self._param_scope))

    def _template(self, index: int, text: str) -> _RenderedTemplate:
        # The key is the text and not the file's name, so an edited file is rendered again.
        if template := self._templates.get((index, text)):
            return template
        secrets: dict[str, None] = {}
        scope = self._task_scope.tracking_secrets(secrets)
        if self.is_loop:
            scope = self.loop.with_item(scope, index)
        template = _RenderedTemplate(render_text(text, scope), secrets)
        if self._reserve(len(text) + len(template.text)):
            self._templates[index, text] = template
        return template

    def _reserve(self, chars: int) -> bool:
        """Count a value against the limit, and return whether it may be kept."""
        has_room = self._kept_chars < _MAX_KEPT_CHARS
        self._kept_chars += chars + _ENTRY_CHARS
        return has_room
