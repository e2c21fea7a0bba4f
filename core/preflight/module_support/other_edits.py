"""Judge a ``file_line`` edit by the other tasks that edit the same file."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import takewhile

from preflight.interfaces.effects import reaches
from preflight.interfaces.module import Args, TaskContext
from preflight.interfaces.neighbours import AppliedItem, Neighbour
from preflight.interfaces.resources import path_resource
from preflight.module_support.effects import is_absent
from preflight.module_support.line_edit import DEFAULT_MARKER, Preceding, normal_block
from preflight.module_support.sections import Format, has_effect
from preflight.warnings import NamedWarning, Warn

OWN_MARKER = 'give each additional block its own marker, as in marker: "# {mark} media servers"'
_SAME_NAME = "If a task is to replace the block of an earlier apply, give both tasks the same name"
_MODULE = "file_line"


def preceding(path: str, ctx: TaskContext, file_format: Format) -> Preceding:
    """Return what the playbook's earlier edits of a file say about the section of a new line."""
    found = Preceding()
    plain_lines: set[str] = set()
    for spec, args, _ in ctx.run.neighbours.around(_MODULE, path, ctx.item_index)[0]:
        lines = list(filter(has_effect, _text(args).splitlines()))
        if is_absent(args) or not lines:
            continue
        if headings := [line.strip() for line in lines if file_format.heading.match(line)]:
            is_bare = lines[-1].strip() == headings[-1] and not file_format.general.match(lines[-1])
            plain_lines.clear()
            found = Preceding(headings[-1], is_in_loop=spec.key == ctx.task, is_bare=is_bare)
        else:
            found = found._replace(is_bare=False)
            if spec.key == ctx.task and not any(
                map(args.get, ("like", "regex", "after", "before"))
            ):
                plain_lines.update(line.strip() for line in lines)
    return found._replace(loop_lines=plain_lines)


def preceding_removal(path: str, own: Args, ctx: TaskContext, file_format: Format) -> Preceding:
    """Add the heading that a removal's loop removes before it, or else as its last item."""

    def heading_of(args: Args) -> str:
        text = str(args.get("line") or args.get("like") or args.get("regex") or "")
        text = text.removeprefix("^").strip()
        is_character_class = args.get("regex") and text.startswith("[")  # as in [ \t]*
        is_heading = is_absent(args) and file_format.heading.match(text) and not is_character_class
        return text if is_heading else ""

    earlier, later = (
        [heading_of(args) for spec, args, _ in items if spec.key == ctx.task]
        for items in ctx.run.neighbours.around(_MODULE, path, ctx.item_index)
    )
    if heading_of(own):
        return Preceding()
    heading = next(filter(None, [*reversed(earlier), *later[-1:]]), "")
    return preceding(path, ctx, file_format)._replace(removed_heading=heading)


def other_args(path: str, ctx: TaskContext) -> list[Args]:
    """Return the params of the playbook's other edits of a file."""
    earlier, later = ctx.run.neighbours.around(_MODULE, path, ctx.item_index)
    return [item.args for item in (*earlier, *later)]


async def erased_block(
    path: str, args: Args, in_file: str | None, ctx: TaskContext
) -> list[NamedWarning]:
    """Refuse to replace or remove another task's block that has the same marker only by default.

    ``in_file`` is the text that the file has between the markers, if it has them.
    """
    block = normal_block(_text(args))
    earlier, later = ctx.run.neighbours.around(_MODULE, path, ctx.item_index)
    earlier, later = _until_removal(reversed(earlier)), _until_removal(later)
    # In a dry run, the earlier blocks have not reached the file.
    is_pending = any(reaches(touch, path_resource(path)) for touch in ctx.unapplied)
    # Within one playbook, a removal frees the marker on purpose.
    for items, is_certain in () if is_absent(args) else ((earlier, is_pending), (later, False)):
        for spec, other, is_alternative in items:
            theirs = normal_block(_text(other))
            is_rival = _shares_marker(args, other) and not spec.builtin_action and theirs != block
            if is_rival and not is_alternative and (is_certain or theirs == in_file):
                return [_refusal(path, "another item" if spec.key == ctx.task else repr(spec.name))]
    if in_file in (None, block):
        return []
    for item in await ctx.run.neighbours.in_other_playbooks():
        if _owns_block(item, path, args, in_file):
            return [_refusal(path, f"{item.name!r} in {item.playbook}")]
    return []


def _until_removal(items: Iterable[Neighbour]) -> list[Neighbour]:
    """Return the items up to one that removes the block, which frees the marker on purpose."""
    return list(
        takewhile(lambda item: not (is_absent(item.args) and has_default_marker(item.args)), items)
    )


def _owns_block(item: AppliedItem, path: str, args: Args, in_file: str) -> bool:
    other = {name: "?" if value is None else value for name, value in item.args.items()}
    is_same_file = path_resource(other.get("path", "")) == path_resource(path)
    if item.has_same_name or not (is_same_file and _shares_marker(args, other)):
        return False
    if (theirs := item.args["block"]) is None:
        return item.is_latest and not item.is_written_alike
    theirs = normal_block(theirs)
    return theirs != normal_block(_text(args)) and (item.is_latest or theirs == in_file)


def has_default_marker(args: Args) -> bool:
    is_block = args.get("block") is not None or args.get("marker") is not None
    return is_block and args.get("marker") in (None, DEFAULT_MARKER)


def _shares_marker(args: Args, other: Args) -> bool:
    """Return whether ``other`` writes a block with the marker, unless both tasks spell that out."""
    writes = bool(other.get("block")) and other.get("ensure") in (None, "present")
    return writes and has_default_marker(other) and not (args.get("marker") and other.get("marker"))


def _refusal(path: str, owner: str) -> NamedWarning:
    problem = f"{path}: the task would erase the block of {owner}, as both have the default marker"
    return Warn.SHARED_BLOCK_MARKER.saying(f"{problem}: {OWN_MARKER}. {_SAME_NAME}")


def _text(args: Args) -> str:
    return str(args.get("line") or args.get("block") or "")
