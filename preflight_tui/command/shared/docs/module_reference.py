"""Build the reference of the built-in modules and of the actions' inputs from their source files.

Run this file as a module to write the generated parts of the manual. These are each module's page,
the blocks marked ``<!-- generated: NAME -->``, and the table of inputs in each action's section.
"""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import NamedTuple, get_args

import msgspec
from msgspec import inspect as types

from preflight.engine.queries import read_action
from preflight.module_support.builtin import Builtin, Category
from preflight.module_support.by_runtime import EVERYWHERE, WINDOWS
from preflight.modules import BUILTINS, reference_text
from preflight.modules.file_writes.editor import EditParams
from preflight.project.playbook.ansible import equivalents
from preflight.templating.ansible_names import NAMES
from preflight.templating.inputs import Input
from preflight_tui.command.shared.docs.docstrings import attribute_docstrings
from preflight_tui.command.shared.docs.warning_reference import warning_entries

COMMAND = "python -m preflight_tui.command.shared.docs.module_reference"
_NOTICE = f"<!-- Generated from the module's source file by: {COMMAND} -->"
_BLOCK = re.compile(r"<!-- generated: (\w+) -->.*?<!-- end -->", re.DOTALL)
_SECTION_START = re.compile(r"^(?=##? )", re.MULTILINE)
_INPUT_TABLE = re.compile(r"^\| input \| default \| description \|(\n\|.*)*", re.MULTILINE)
# linux-app has all the inputs of windows-app too.
_SHARED_TABLES = {"Inputs of linux-app and windows-app": "preflight/linux-app"}
_TYPE_NAMES: dict[type[types.Type], str] = {
    types.StrType: "string",
    types.IntType: "number",
    types.FloatType: "number",
    types.BoolType: "boolean",
    types.ListType: "list",
    types.VarTupleType: "list",
    types.DictType: "map",
    types.StructType: "map",
    types.AnyType: "any",
    types.CustomType: "any",
}


class Param(NamedTuple):
    """A param of a module. ``fields`` are the keys of its value, or of the entries of its list."""

    name: str
    type: str
    default: str
    description: str
    fields: list[Param]


def summary(module: str) -> str:
    """Return the first line of a module's reference text."""
    return reference_text(module).partition("\n")[0]


def params_of(kind: type[msgspec.Struct]) -> list[Param]:
    """Describe the fields of a params type, the required first, and those of every edit last."""
    info = types.type_info(kind)
    assert isinstance(info, types.StructType)
    descriptions = _field_descriptions(kind)
    shared = EditParams.__struct_fields__ if issubclass(kind, EditParams) else ()
    return [
        Param(
            field.encode_name,
            _type_name(field.type),
            "required" if field.required else _format_default(field.default),
            descriptions.get(field.name, ""),
            [param for nested in _structs_in(field.type) for param in params_of(nested)],
        )
        for field in sorted(info.fields, key=lambda each: (not each.required, each.name in shared))
    ]


def _field_descriptions(kind: type) -> dict[str, str]:
    docstrings: dict[str, str] = {}
    for base in reversed(kind.__mro__[: kind.__mro__.index(msgspec.Struct)]):
        for name, text in attribute_docstrings(base).items():
            docstrings[name] = " ".join(text.split())
    return docstrings


def _alternatives(info: types.Type) -> Iterator[types.Type]:
    if isinstance(info, types.Metadata):
        yield from _alternatives(info.type)
    elif isinstance(info, types.UnionType):
        for member in info.types:
            yield from _alternatives(member)
    elif not isinstance(info, types.NoneType):
        yield info


def _structs_in(info: types.Type) -> Iterator[type[msgspec.Struct]]:
    for option in _alternatives(info):
        if isinstance(option, types.StructType):
            yield option.cls
        elif isinstance(option, types.CollectionType):
            yield from _structs_in(option.item_type)


def _type_name(info: types.Type) -> str:
    names: list[str] = []
    for option in _alternatives(info):
        if isinstance(option, types.LiteralType):
            names += [f"`{value}`" for value in option.values]
        else:
            names.append(_TYPE_NAMES[type(option)])
    return ", ".join(dict.fromkeys(names))


def _format_default(value: object) -> str:
    if value in (msgspec.NODEFAULT, None, "", ()):
        return ""
    return f"`{value if isinstance(value, str) else json.dumps(value)}`"


def page(module: str) -> str:
    """Return a module's page: its purpose, its text up to the first heading, params, the rest."""
    builtin = BUILTINS[module]
    purpose, _, text = reference_text(module).strip().partition("\n\n")
    introduction, *sections = re.split(r"\n+(?=## )", text, maxsplit=1)
    opening = f"{purpose} {_requirements(builtin)}"
    tables = _param_tables("param", params_of(builtin.params))
    return "\n\n".join([_NOTICE, f"# {module}", opening, introduction, *tables, *sections]) + "\n"


def _param_tables(heading: str, params: list[Param]) -> Iterator[str]:
    rows = ((f"`{param.name}`", param.type, param.default, param.description) for param in params)
    yield _table((heading, "type", "default", "description"), rows)
    for param in params:
        if param.fields:
            yield from _param_tables(f"field of `{param.name}`", param.fields)


def _platforms(builtin: Builtin) -> list[str]:
    runtimes = builtin.requires.runtimes
    if runtimes > EVERYWHERE:
        return ["POSIX", "Windows", "devices"]
    if runtimes == EVERYWHERE:
        return ["POSIX", "Windows"]
    return ["Windows"] if WINDOWS in runtimes else ["POSIX"]


def _requirements(builtin: Builtin) -> str:
    """Return a sentence that says where a module works."""
    names = _platforms(builtin)
    if builtin.requires.root:
        names[names.index("POSIX")] += (
            " (as [root](../playbooks.md#run-tasks-as-root-with-sudo-become))"
        )
    *others, last = names
    return f"Works on {', '.join(others)} and {last}." if others else f"Works on {last}."


def _table(headings: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    return "\n".join(
        "| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |"
        for row in (headings, ("---",) * len(headings), *rows)
    )


def _link(module: str) -> str:
    return f"[{module}](../reference/modules/{module}.md)"


def _index() -> str:
    return "\n\n".join(map(_category_table, get_args(Category)))


def _category_table(category: str) -> str:
    rows = (
        (_link(name), ", ".join(_platforms(BUILTINS[name])), summary(name))
        for name in sorted(BUILTINS)
        if BUILTINS[name].category == category
    )
    return _table((category, "targets", "purpose"), rows)


def _links(include: Callable[[Builtin], bool]) -> str:
    return ",\n".join(_link(name) for name in sorted(BUILTINS) if include(BUILTINS[name])) + "."


def _grouped(heading: str, describe: Callable[[Builtin], str | None]) -> str:
    """Return a table with one row for the modules that have the same description."""
    groups: dict[str, list[str]] = {}
    for name in sorted(BUILTINS):
        if description := describe(BUILTINS[name]):
            groups.setdefault(" ".join(description.split()), []).append(_link(name))
    return _table(("module", heading), ((", ".join(links), text) for text, links in groups.items()))


def _ansible_modules() -> str:
    choices: dict[str, list[str]] = {}
    for name, builtins in sorted(equivalents(BUILTINS).items()):
        cell = ", or ".join(f"{_link(module)}: `{params}`" for module, params in builtins.items())
        choices.setdefault(cell, []).append(f"`{name}`")
    return _table(
        ("Ansible", "what to use in preflight"),
        ((", ".join(names), cell) for cell, names in choices.items()),
    )


_BLOCKS: dict[str, Callable[[], str]] = {
    "modules": _index,
    "batched": lambda: _links(lambda builtin: bool(builtin.requires.batchable)),
    "elevation": lambda: _grouped("needs elevation", lambda it: it.elevation and it.elevation.when),
    "ansible": _ansible_modules,
    "warnings": warning_entries,
    "names": lambda: _table(
        ("name", "value"), ((f"`{name}`", entry.meaning) for name, entry in NAMES.items())
    ),
}


def _fill_block(block: re.Match[str]) -> str:
    return f"<!-- generated: {block[1]} -->\n\n{_BLOCKS[block[1]]()}\n\n<!-- end -->"


def input_table(action: str) -> str:
    """Return the table of a built-in action's inputs, in the order of its ``action.yml``."""
    inputs = read_action(action, Path()).inputs
    rows = (_input_row(name, spec) for name, spec in inputs.items())
    return _table(("input", "default", "description"), rows)


def _input_row(name: str, spec: Input) -> tuple[str, str, str]:
    default = "required" if spec.required else _format_default(spec.default)
    return f"`{name}`", default, " ".join(spec.description.split())


def _fill_input_table(section: str) -> str:
    """Rewrite a section's table of inputs, if it has one. The heading names the action."""
    heading = section.partition("\n")[0].lstrip("# ")
    action = _SHARED_TABLES.get(heading, heading)
    return _INPUT_TABLE.sub(lambda _: input_table(action), section)


def generated_pages(docs: Path) -> dict[Path, str]:
    """Return the correct text of each page in ``docs`` that is generated, wholly or in part."""
    pages = {docs / "reference/modules" / f"{name}.md": page(name) for name in BUILTINS}
    for path in docs.glob("*/*.md"):
        text = path.read_text(encoding="utf-8")
        if _BLOCK.search(text) or _INPUT_TABLE.search(text):
            sections = _SECTION_START.split(_BLOCK.sub(_fill_block, text))
            pages[path] = "".join(map(_fill_input_table, sections))
    return pages


def main() -> int:
    """Update the manual of this checkout."""
    for path, text in generated_pages(Path(__file__).parents[4] / "docs").items():
        path.write_text(text, encoding="utf-8", newline="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
