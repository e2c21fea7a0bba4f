"""Say what a task will do where no diff shows it: in one line, and in full.

A review is often posted in a pull request, so whatever looks like a credential is masked.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator
from textwrap import indent

from preflight.events import NO_FACTS, MessageFacts
from preflight.events.masking import truncate
from preflight.events.masking.credentials import without_credentials
from preflight.interfaces.module import Args
from preflight.parsing.nested import texts_in
from preflight.run.inputs.displayed_params import whole_params
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.templating.template import has_template

_MAX_CHARS = 300
_URL_PARAM = re.compile(r"(^|_)urls?$")

_Mask = Callable[[str], str]


def describe_intent(inputs: TaskInputs, mask: _Mask) -> tuple[str, MessageFacts]:
    """Describe the first item in one line. A param that is not known appears as its template."""
    spec, items = inputs.spec, inputs.items.known_args()
    whole = " ".join(_intent(inputs, {**spec.params, **items.get(0, {})}, mask).split())
    if inputs.module.is_command and inputs.module.intent is not None:  # which is the command line
        command = truncate(whole, _MAX_CHARS - len("run "))
        text = f"run {command}"
        facts = MessageFacts(outcome="would_run", command=command, is_cut=command != whole)
    else:
        text = truncate(whole, _MAX_CHARS)
        facts = NO_FACTS if text == whole else MessageFacts(is_cut=True)
    if not inputs.items.is_loop or len(items) == 1:
        return text, facts
    if not items:
        return f"{text}, for each of {spec.for_each}", facts
    return f"{text}, and likewise for {len(items) - 1} more", facts


def describe_in_full(
    inputs: TaskInputs,
    items: Collection[int],
    mask: _Mask,
    *,
    intent: str,
    message: str,
    is_cut: bool,
) -> list[str]:
    """Return what the ``intent`` of a waiting task, or else its ``message``, leaves out.

    That is the params of a command, the URLs and commands of another task, and each item of a
    waiting loop. ``is_cut`` says that the intent or message has only the start of the command.
    """
    known, details = inputs.items.known_args(), list[str]()
    summary = "" if inputs.items.is_loop else intent or message
    for index in sorted(items):
        args = {**inputs.spec.params, **known.get(index, {})}
        if inputs.module.is_command:
            if is_cut or not all(text.strip() in summary for text in texts_in(args)):
                details.append("\n".join(_param_lines(args, mask)))
            continue
        if intent and (whole := _intent(inputs, args, mask)) != intent:
            details.append(whole)
        names = [name for name in args if _URL_PARAM.search(name) or name in inputs.module.commands]
        lines = _param_lines({name: args[name] for name in names}, mask)
        details += [line for line in lines if line not in intent]
    return details


def as_written(inputs: TaskInputs, mask: _Mask) -> list[str]:
    """Return the conditions and content of a task that has no diff yet, unrendered."""
    spec = inputs.spec
    conditions = [each.when for each in (*spec.actions, spec) if spec.reads]
    texts: list[Args] = [{"when": when} for when in conditions if isinstance(when, str)]
    if inputs.module.public_content is not None:
        content = inputs.module.public_content(spec.params)
        files = [
            str(content[param]) for param in inputs.module.sources.templates if param in content
        ]
        if spec.builtin_action and not files and not has_template(content):
            content = {}  # our own text, such as the launcher, holds nothing of the user's
        texts += [content, {name: text for name in files if (text := inputs.template_text(name))}]
    return [line for text in texts for line in _param_lines(text, mask)]


def _intent(inputs: TaskInputs, args: Args, mask: _Mask) -> str:
    if inputs.module.intent is not None:
        return without_credentials(mask(inputs.module.intent(args)))
    params = ", ".join(_param_lines(args, mask))
    return f"{inputs.spec.module} with {params}" if params else inputs.spec.module


def _param_lines(args: Args, mask: _Mask) -> Iterator[str]:
    for name, value in whole_params(args, mask).items():
        text = without_credentials(value).rstrip("\n")
        yield f"{name}:\n{indent(text, '  ')}" if "\n" in text else f"{name}: {text}"
