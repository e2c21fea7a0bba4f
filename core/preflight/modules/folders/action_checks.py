"""Let a built-in action judge the files of a folder that it fills.

A bad file is *rejected*: the folder keeps what it has under that name, the rest of the task is
done, and the run fails at its end. If the user allows the trial's warning, the file is copied.

A rejected upload stays in the staging folder, under a name that holds the verdict. So the listing
tells any later check, from any controller, that this content need not be sent again. Once the
source lacks the content, the upload is cleared away like any unfinished one.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Mapping
from functools import partial

from preflight.action_rules import FileTrial, Folder
from preflight.builtin_actions import folder_rules
from preflight.events import RejectedFile
from preflight.interfaces.module import TaskContext
from preflight.modules.folders.undoing import is_forbidden
from preflight.transfers.deletion import folder_emptied, is_content, is_placeholder
from preflight.transfers.goal import Goal, Item
from preflight.transfers.posix import PosixFolders
from preflight.transfers.reconnecting import reconnecting
from preflight.transfers.staged_names import StagedNames, rejected_name, verdicts_among
from preflight.transfers.staging import staged_name
from preflight.transfers.tree import Tree


def without_litter(goal: Goal, ctx: TaskContext) -> Goal:
    """Have litter deleted on the target. A user's own task for that folder keeps its excludes."""
    if folder_rules(goal.path).excludes_litter and ctx.builtin_inputs is not None:
        return goal._replace(exclude=(), skips_finder_files=False)
    return goal


def judge_names(goal: Goal, dest: Tree, ctx: TaskContext) -> None:
    """Warn of what the source's names already show, unless :func:`reject_known_files` has."""
    rules = folder_rules(goal.path)
    if rules.judge_names:
        trial = rules.trial
        named = trial.warning if trial and is_forbidden(trial.warning, ctx) else None
        for warning in rules.judge_names(_folder(goal, dest, ctx)):
            if warning.name != named:
                ctx.warn(warning)


def check_content_remains(
    goal: Goal, dest: Tree, removals: Iterable[str], ctx: TaskContext
) -> None:
    """Object to deleting the last files that show, for a source with only notes or the like."""
    if not (trial := folder_rules(goal.path).trial):
        return
    folder = _folder(goal, dest, ctx)
    content = (name for name in folder.names if is_content(name, "file"))
    if all(map(is_placeholder, content)) or trial.refused_names(folder):
        return  # check_emptying or the trial's own warning speaks of these
    lost = folder._replace(names=[name for name in removals if dest.entries[name].kind == "file"])
    left = folder._replace(names=[*folder.names, *(goal.kept & dest.entries.keys())])
    if trial.candidates(lost) and not trial.candidates(left):
        source_has, loss = "nothing that the player can show", "leave nothing to show in"
        ctx.warn(folder_emptied(goal, source_has, loss, "add the videos or images to the source"))


async def reject_known_files(goal: Goal, dest: Tree, ctx: TaskContext) -> Goal:
    """Return the goal without the files that their name, or an earlier trial, rules out."""
    trial = folder_rules(goal.path).trial
    if not (trial and is_forbidden(trial.warning, ctx)):
        return goal
    folder = _folder(goal, dest, ctx)
    reasons, uploads = trial.refused_names(folder), set[str]()
    if verdicts := verdicts_among(StagedNames(dest=dest).listed):
        lapsed = await trial.lapsed(verdicts.values(), partial(_run, ctx))
        items = goal.select(dest)
        for name in trial.candidates(folder):
            verdict = verdicts.get(key := _content_key(name, items[name]), "")
            if verdict in trial.verdicts and verdict not in lapsed:
                reasons[name] = trial.explain(name, verdict)
                uploads.add(rejected_name(key, verdict))
    ctx.run.warning_gate.rejected(ctx.target.name, ctx.task).clear()  # the latest check counts
    return _reject(trial, goal._replace(postponed=goal.postponed | uploads), dest, reasons, ctx)


async def try_new_files(
    goal: Goal, dest: Tree, moves: Mapping[str, str], staged: Tree, ctx: TaskContext
) -> Goal:
    """Try the staged files, and return the goal without the rejected ones, or raise."""
    if not (trial := folder_rules(goal.path).trial):
        return goal
    folder = _folder(goal, dest, ctx)
    places = {n: staged.place_of(moves[n]) for n in trial.candidates(folder) if n in moves}
    paths = {name: f"{staged.root}/{place}" for name, place in places.items()}
    verdicts = await trial.run(paths, partial(_run, ctx)) if paths else {}
    reasons = {name: trial.explain(name, verdict) for name, verdict in verdicts.items()}
    if is_forbidden(trial.warning, ctx):
        items = goal.select(dest)
        renames = {
            places[name]: rejected_name(_content_key(name, items[name]), verdict)
            for name, verdict in verdicts.items()
        }
        if renames:
            await reconnecting(lambda ctx: PosixFolders(ctx).rename(staged.root, renames), ctx)
            staged.entries |= {new: staged.entries.pop(old) for old, new in renames.items()}
            goal = goal._replace(postponed=goal.postponed.union(renames.values()))
        # A source that was read again during the upload may have gained such names.
        reasons |= {name: why for name, why in trial.refused_names(folder).items() if name in moves}
        goal = _reject(trial, goal, dest, reasons, ctx)
    elif reasons:
        ctx.warn(trial.describe(folder, reasons))
    if error := ctx.run.warning_gate.item_error(ctx.target.name, ctx.task, ctx.item_index):
        raise error
    return goal


def _reject(
    trial: FileTrial, goal: Goal, dest: Tree, reasons: Mapping[str, str], ctx: TaskContext
) -> Goal:
    """Report the files, and leave them out. That stops the task only if nothing else would show."""
    if not reasons:
        return goal
    goal, folder = goal._replace(kept=goal.kept.union(reasons)), _folder(goal, dest, ctx)
    old = {name for name in goal.kept & dest.entries.keys() if dest.entries[name].kind == "file"}
    candidates = trial.candidates(folder._replace(names=[*folder.names, *old]))
    has_content = any(name in old or name not in goal.kept for name in candidates)
    rejected = ctx.run.warning_gate.rejected(ctx.target.name, ctx.task)
    for name, reason in reasons.items():
        rejected[name] = RejectedFile(path=name, reason=reason, has_earlier_version=name in old)
    ctx.warn(trial.describe(folder, reasons), stops=not has_content)
    return goal


def _content_key(name: str, item: Item) -> str:
    """A verdict survives a rename, but not a new suffix, by which a decoder may be chosen."""
    return staged_name(posixpath.splitext(name)[1].lower(), item.entry.sha256)


async def _run(ctx: TaskContext, script: str) -> str:
    return (await reconnecting(lambda connected: connected.exec(script), ctx)).text


def _folder(goal: Goal, dest: Tree, ctx: TaskContext) -> Folder:
    names = [name for name, item in goal.select(dest).items() if item.entry.kind == "file"]
    # In an older bundle's action, the name of a later input could be the user's own variable.
    declared = set(folder_rules(goal.path).switches).intersection(ctx.builtin_inputs or ())
    on = (name for name in declared if ctx.render and ctx.render(f"{{{{ {name} }}}}") == "true")
    return Folder(goal.origin, names, frozenset(on))
