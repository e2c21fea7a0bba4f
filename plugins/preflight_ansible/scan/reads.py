"""Collect what the templates of a walk's tasks are certain to read."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from preflight_ansible.scan.content import (
    Place,
    as_list,
    is_template,
    literal,
    read_text,
    strings_in,
)
from preflight_ansible.scan.templates import Read, reads_of
from preflight_ansible.scan.walk import Scope, Step, Walk, action, is_unconditional, loop_keys

# Ansible renders these keys of a task only in some cases, or not as templates.
_NOT_ALWAYS_RENDERED = frozenset(
    {"name", "vars", "when", "changed_when", "failed_when", "until", "notify", "loop_control"}
)


class PlacedRead(NamedTuple):
    read: Read
    place: Place
    playbook_dir: Path
    pattern: str  # the hosts of its play


def certain_reads(walk: Walk) -> list[PlacedRead]:
    """Return the first place of each read."""
    first: dict[object, PlacedRead] = {}
    for step in walk.steps:
        for each in _reads_of_step(step):
            first.setdefault((each.read._replace(line=0), each.playbook_dir, each.pattern), each)
    return list(first.values())


def _reads_of_step(step: Step) -> Iterator[PlacedRead]:
    entry, scope = step.entry, step.scope
    if not step.outer.is_certain or "never" in str(entry.get("tags")):
        return
    keys = loop_keys(entry) if is_unconditional(entry) else []
    if not loop_keys(entry):  # each condition guards those after it
        for condition in filter(None, map(literal, as_list(entry.get("when"))[:1])):
            yield from _reads_of_text(f"{{{{ {condition} }}}}", entry.place("when"), scope)
    if step.is_task and scope.is_certain:
        keys = [key for key in entry if key not in _NOT_ALWAYS_RENDERED]
        found = action(entry, "template")
        if found and "variable_start_string" not in found[1]:
            yield from _reads_of_file(literal(found[1].get("src")), scope, ())
    for key in keys:
        for text, place in strings_in(entry[key], entry.place(key)):
            yield from _reads_of_text(text, place, scope)


def _reads_of_text(text: str, place: Place, scope: Scope) -> Iterator[PlacedRead]:
    if not is_template(text):
        return
    for read in reads_of(text):
        if read.kind == "file":
            yield from _reads_of_file(read.name, scope, ())
        else:
            yield PlacedRead(read, place, scope.playbook_dir, scope.pattern)


def _reads_of_file(name: str, scope: Scope, outer: tuple[Path, ...]) -> Iterator[PlacedRead]:
    parents = [scope.role, scope.playbook_dir] if scope.role else [scope.playbook_dir]
    files = (parent / folder / name for parent in parents for folder in ("templates", ""))
    file = next(filter(os.path.isfile, files), None)
    if file is None or file in outer:
        return
    text = read_text(file)
    if re.match(r"#jinja2:.*_string", text):  # which gives the file another syntax
        return
    for read in reads_of(text):
        if read.kind == "file":
            # The variables of an included file may be those of a loop or `set` around it.
            included = _reads_of_file(read.name, scope, (*outer, file))
            yield from (each for each in included if each.read.name not in re.findall(r"\w+", text))
        else:
            yield PlacedRead(read, Place(str(file), read.line), scope.playbook_dir, scope.pattern)
