"""Find the deletions whose paths a later result will name, and the folders that they are in.

For such a deletion, the review lists the folder and compares only the names in it, or warns if the
folder is unknown. In the apply, the task fails instead of deleting or replacing anything that the
review did not list. So does a task whose path leads through a link that a command switches.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress

from preflight.errors import PreflightError
from preflight.interfaces.effects import Touch, follow_links, on_path
from preflight.interfaces.resources import Resource
from preflight.parsing.nested import texts_in
from preflight.project.playbook.scopes import Scopes
from preflight.project.playbook.task_texts import Text
from preflight.project.playbook.used_vars import mentioned_names
from preflight.run.inputs.loop_items import is_guarded
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.templating.scope import Scope
from preflight.templating.template import render
from preflight.warnings import Warn

UNLISTED = Warn.UNLISTED_DELETION.saying(
    "its path is not known yet, so a reviewed apply fails here rather than delete unlisted files: "
    "remove FOLDER/{{ item }} from a known folder, or delete with a script"
)
_FOLDER = re.compile(r"(.+)[/\\].")


def unnamed_deletions(inputs: TaskInputs, results: Collection[str], scope: Scope) -> list[Touch]:
    """Return the task's deletions, unrendered, if one of the ``results`` decides their paths."""
    spec = inputs.spec
    if not results or not (deletions := inputs.effects(spec.params).deletions):
        return []
    templates = [*texts_in(spec.for_each), *(touch.path for touch in deletions)]
    texts = (Text(text, spec.item_names) for text in templates)
    if not _mentions(inputs, texts, results) or _is_switched_off(inputs, results, scope):
        return []
    return deletions


def pruned_folders(
    inputs: TaskInputs, deletions: Iterable[Touch], links: Mapping[Resource, str]
) -> list[Touch]:
    """Return the known folder of each removal, as ``releases`` for ``releases/{{ item }}``."""
    folders = [_known_folder(inputs, each.path) for each in deletions if each.verb == "deletes"]
    return [follow_links(touch, links) for path in folders for touch in on_path("edits", path)]


def _known_folder(inputs: TaskInputs, template: str) -> object:
    while match := _FOLDER.match(template):
        template = match[1]
        if not _mentions(inputs, [Text(template)], inputs.spec.reads.values()):
            with suppress(PreflightError):  # it has the item, or ends inside an expression
                return render(template, inputs.scope)
    return None


def _is_switched_off(inputs: TaskInputs, results: Collection[str], scope: Scope) -> bool:
    """Return whether a condition is false, whatever the results turn out to be."""
    spec = inputs.spec
    conditions = [each.when for each in (*spec.actions, spec) if isinstance(each.when, str)]
    texts = (Text(when, spec.item_names, condition=True) for when in conditions)
    if not _mentions(inputs, texts, results):
        with suppress(PreflightError):
            return is_guarded(spec, inputs.scope) or not Scopes(scope).actions_enabled(spec)
    return False


def _mentions(inputs: TaskInputs, texts: Iterable[Text], results: Collection[str]) -> bool:
    names = mentioned_names(inputs.scope.vars, texts)
    return names is None or not names.isdisjoint(results)
