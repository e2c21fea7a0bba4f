"""Text that shows a task's rendered params and its location in the playbook."""

from __future__ import annotations

import contextlib
import json
import os
from collections.abc import Iterator
from typing import cast

from preflight.events import TaskSource, TaskStarted
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.task_keys import builtin_action_of
from preflight_tui.views.text.parts import Parts, label
from preflight_tui.views.text.sanitize import one_line, plain, plain_lines

_SUMMARY_CHARS = 160  # maximum length of the one-line params summary
_SUMMARY_LINES = 6  # of a param that has several
_SCANNED_CHARS = 4000


def source_of(store: Store, column: int) -> TaskSource | None:
    """Return a task's source location, or None for older records that lack it."""
    columns = store.grid.columns
    return store.grid.sources.get(columns[column].key) if 0 <= column < len(columns) else None


def own_source_of(store: Store, column: int) -> TaskSource | None:
    """Return the place that the user can edit: in another's action, where that is used."""
    source = source_of(store, column)
    if source is not None and source.used_in:
        return TaskSource(key=source.key, file=source.used_in, line=source.used_at)
    if source is None or not builtin_action_of(source.key, store.grid.actions):
        return source
    run = store.grid.run  # of a release that did not record the place
    return TaskSource(key=source.key, file=run.path, line=0) if run else None


def format_location(source: TaskSource) -> str:
    """Format a source location as ``file:line``."""
    return plain(f"{source.file}:{source.line}" if source.line else source.file)


def brief_lines(store: Store, column: int, started: TaskStarted | None) -> list[Parts]:
    """Return a summary of a task's params and location. A script keeps its line breaks."""
    lines: list[Parts] = []
    params = started.params if started is not None else {}
    texts = {name: _lines(value[:_SCANNED_CHARS]) for name, value in params.items()}
    if short := [f"{name}={text[0]}" for name, text in texts.items() if len(text) == 1]:
        text = plain("  ".join(short)[: _SUMMARY_CHARS + 1])
        lines.append(label("params", [(text if len(text) <= _SUMMARY_CHARS else f"{text}…", "")]))
    if store.script is None and (source := source_of(store, column)) is not None:
        folder, name = os.path.split(format_location(source))
        if name.startswith("action.yml"):  # all actions share this file name
            name = os.path.join(os.path.basename(folder), name)
        lines.append(label("defined in", [(name, "")]))
    for name, text in texts.items():
        if len(text) > 1:
            shown = [*text[:_SUMMARY_LINES], "…"] if len(text) > _SUMMARY_LINES else text
            names = [plain(name), *[""] * len(shown)]
            lines += [label(name, [(line, "")]) for name, line in zip(names, shown, strict=False)]
    return lines


def param_lines(
    store: Store, column: int, started: TaskStarted | None, warning: str
) -> list[Parts]:
    """Return a task's full params and location, with an optional warning about its file."""
    task = store.grid.columns[column]
    lines = [label("module", [(task.module or "unknown", "")])]
    source = source_of(store, column)
    if source is None:
        lines.append(label("defined in", [("not recorded for this run", "muted")]))
    elif store.script is None:  # a command's playbook is ours
        lines.append(label("defined in", [(format_location(source), "")]))
        if warning:
            lines.append(label("", [(warning, "warning")]))
        lines += [label("when", [(one_line(condition), "")]) for condition in source.when]
        if source.tags:
            lines.append(label("tags", [(plain(", ".join(source.tags)), "")]))
    return [*lines, [], *_params(started, is_recorded=source is not None)]


def _params(started: TaskStarted | None, *, is_recorded: bool) -> Iterator[Parts]:
    if started is None:
        yield [("Not started on this machine, so its params are not rendered yet.", "muted")]
        return
    if not started.params:
        yield [("no params" if is_recorded else "params were not recorded", "muted")]
        return
    is_loop = "for_each" in started.params
    yield [("params of the first item" if is_loop else "params", "title")]
    width = max(10, *(len(plain(name)) for name in started.params))  # align with the lines above
    for name, value in started.params.items():
        for number, text in enumerate(_lines(value)):
            yield label(plain(name) if not number else "", [(plain(text), "")], width)


def _lines(value: str) -> list[str]:
    """Split a value into lines. A list with multi-line items gets a dash per item."""
    items: object = None
    if value.startswith("[") and "\\n" in value:
        with contextlib.suppress(ValueError):  # not JSON after all
            items = json.loads(value)
    if not isinstance(items, list):
        return plain_lines(value) or [""]
    return [
        f"{'  ' if number else '- '}{line}"
        for item in cast("list[object]", items)
        for number, line in enumerate(plain_lines(str(item)) or [""])
    ]
