"""Let a built-in action judge the files of a folder that it fills."""

from __future__ import annotations

from collections.abc import Mapping

from preflight.action_rules import Folder
from preflight.builtin_actions import folder_rules
from preflight.interfaces.module import TaskContext
from preflight.transfers.goal import Goal
from preflight.transfers.reconnecting import reconnecting
from preflight.transfers.tree import Tree


def judge_names(goal: Goal, dest: Tree, ctx: TaskContext) -> None:
    """Warn of what the source's names already show."""
    if judge := folder_rules(goal.path).judge_names:
        for warning in judge(_folder(goal, dest, ctx)):
            ctx.warn(warning)


async def try_new_files(
    goal: Goal, dest: Tree, moves: Mapping[str, str], staged: Tree, ctx: TaskContext
) -> None:
    """Warn of the staged files that fail their trial. Raise if that is an error."""
    if not (try_files := folder_rules(goal.path).try_files):
        return

    async def run(script: str) -> str:
        return (await reconnecting(lambda connected: connected.exec(script), ctx)).text

    paths = {name: f"{staged.root}/{staged.place_of(part)}" for name, part in moves.items()}
    for warning in await try_files(_folder(goal, dest, ctx), paths, run):
        ctx.warn(warning)
    if error := ctx.run.warning_gate.item_error(ctx.target.name, ctx.task, ctx.item_index):
        raise error


def _folder(goal: Goal, dest: Tree, ctx: TaskContext) -> Folder:
    names = [name for name, item in goal.select(dest).items() if item.entry.kind == "file"]
    # In an older bundle's action, the name of a later input could be the user's own variable.
    declared = set(folder_rules(goal.path).switches).intersection(ctx.builtin_inputs or ())
    on = (name for name in declared if ctx.render and ctx.render(f"{{{{ {name} }}}}") == "true")
    return Folder(goal.origin, names, frozenset(on))
