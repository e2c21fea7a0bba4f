"""Warn about valid but probably unintended playbooks and inventories.

``engine/preparation.py`` calls :func:`lint_playbook`. The checks here are independent of each
other, and read the text as it was written, without rendering it for a target. A *step* is a task,
or one use of an action.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from preflight.modules import BUILTINS
from preflight.parsing.nested import as_dict, texts_in
from preflight.parsing.suggest import did_you_mean, typo_of
from preflight.parsing.text_file import BACKSLASH_HINT
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.inventory.hosts import PROCESSORS, Host
from preflight.project.playbook.model import Action, Playbook, TaskSpec, actions_of
from preflight.project.playbook.task_texts import Text
from preflight.system.patterns import lazy_pattern
from preflight.templating.scope import REFERENCE
from preflight.templating.tags import is_template
from preflight.validation.selected import about_variable
from preflight.warnings import NamedWarning, Warn

# "C:\temp" and "\\nas\films" in double quotes, where \t is a tab and \f a form feed.
_ESCAPED = r"[\x07-\x09\x0b-\x0d\x1b\x85\xa0\u2028\u2029]"
_LOST_BACKSLASH = lazy_pattern(
    rf"(?:^(?:[A-Za-z]:|\\[\w.-]+)\n|(?<![A-Za-z0-9])[A-Za-z]:{_ESCAPED}"
    rf"|(?<![^\s'\"=])\\[\w.-]+{_ESCAPED})(?=\w)"
)
_OWN_FACT = re.compile(r"\bfacts\.own\.(\w+)(?!\w|\s*\|\s*d(?:efault)?\b|\s+is\s)")
_ONE_BRACE = re.compile(r"(?<![{$%])\{\s*((?:vars|facts|target)\.[\w.]+)\s*\}")
_COMPARED = re.compile(r"\bfacts\.os\.(\w+)\s*[!=]=\s*(['\"])(.+?)\2")
_FACT_VALUES = {
    "family": ("windows", "linux", "darwin", "unknown"),
    "package_manager": ("apt", "dnf"),
    "init": ("systemd",),
}
_LOWERCASE_SYSTEMS = (
    *("almalinux", "alpine", "arch", "centos", "debian", "fedora"),
    *("linuxmint", "raspbian", "rhel", "rocky", "ubuntu"),
)
_COMMENT = lazy_pattern(
    r"(?im)\{#[\s-](?s:.*?)(?:#\}|\Z)|(?:^|\s)(?:#|//|/\*|<!--).*|^\s*(?:;|::|rem\s).*"
)
# The start of a line that prints a message, up to a later word of that message.
_IN_MESSAGE = lazy_pattern(r"(?i)\s*(?:echo|printf|logger|write-\w+)\s.*[^=\s]\s+")
_PROCESSORS = PROCESSORS | {"i686": "386", "i386": "386"}


def lint_playbook(
    playbook: Playbook,
    plans: Sequence[TargetPlan] = (),
    *,
    own_facts: Collection[str],
    secrets: Collection[str],
    reads: TaskReads | None = None,
) -> Iterator[NamedWarning]:
    """Yield a playbook's warnings, given the names of the project's custom facts and secrets."""
    modules = {task.key: task.module for task in playbook.tasks}
    reads = reads or TaskReads(playbook, plans)
    for step in (*playbook.tasks, *actions_of(playbook.tasks)):
        outside = _outside_texts(step, reads)
        # dict.fromkeys drops a step's repeated warnings, and keeps their order.
        yield from map(step.warning, dict.fromkeys(_expression_warnings(step, modules)))
        yield from map(step.warning, dict.fromkeys(_step_warnings(step, outside, own_facts)))
        builtin = BUILTINS.get(step.module) if isinstance(step, TaskSpec) else None
        if secrets and not (builtin and builtin.reader and builtin.reader.only_reports):
            texts = [*map(Text, _argument_texts(step)), *outside]
            yield from map(step.warning, secrets_as_text(texts, secrets))
    for name, value in playbook.vars.items():
        if secrets:
            for warning in secrets_as_text(map(Text, texts_in(value)), secrets):
                yield about_variable(warning, name, playbook, plans, key="vars")
        for warning in _lost_backslashes(value):
            yield about_variable(warning, name, playbook, plans, key=f"vars.{name}")
    for task in playbook.tasks:
        inputs = [action.inputs.given for action in task.actions]
        yield from map(task.warning, _lost_backslashes([task.params, *inputs]))
        yield from map(task.warning, _module_warnings(task, playbook))


def _module_warnings(task: TaskSpec, playbook: Playbook) -> Iterator[NamedWarning]:
    builtin = BUILTINS.get(task.module)
    if builtin and builtin.lint:
        yield from builtin.lint(task)
    if builtin and builtin.lint_with_reads:
        reads = [other for other in playbook.tasks if other.key in task.reads]
        yield from builtin.lint_with_reads(task, reads)


def condition_params(task: TaskSpec) -> tuple[str, ...]:
    """Return the params that the task's module tests like ``when``."""
    builtin = BUILTINS.get(task.module)
    return builtin.reader.conditions if builtin and builtin.reader else ()


def _expression_warnings(
    step: TaskSpec | Action, modules: Mapping[str, str]
) -> Iterator[NamedWarning]:
    """Warn about constant conditions, and about fields that the results of other tasks lack."""
    conditions = [step.when] if isinstance(step.when, str) else []
    names: tuple[str, ...] = ()
    results: dict[str, str] = {}
    if isinstance(step, TaskSpec):
        conditions += step.result_conditions
        for param in condition_params(step):
            conditions += as_dict(step.params.get(param))
        names = step.item_names
        results = {name: modules.get(key, "") for key, name in step.reads.items()}
    if not (conditions or results):
        return
    from preflight.validation.conditions import always_true, unknown_fields

    for condition in conditions:
        yield from always_true(condition, names, results)
    texts = [Text(condition, names, condition=True) for condition in conditions]
    texts += (Text(text, names) for text in _argument_texts(step) if is_template(text))
    for text in texts:
        yield from unknown_fields(text, results)


def _argument_texts(step: TaskSpec | Action) -> list[str]:
    """Return the strings in a task's params and loop, or in the inputs given to an action."""
    is_task = isinstance(step, TaskSpec)
    return texts_in([step.params, step.for_each] if is_task else step.inputs.given)


def _outside_texts(step: TaskSpec | Action, reads: TaskReads) -> list[Text]:
    """Return the user's texts that a task reads from template files and from a plugin's config."""
    if isinstance(step, Action) or step.builtin_action:
        return []
    files = (Text(file.text, step.item_names, file=True) for file in reads.files(step))
    return [*map(Text, texts_in(reads.config(step))), *files]


def _step_warnings(
    step: TaskSpec | Action, outside: Sequence[Text], own_facts: Collection[str]
) -> Iterator[NamedWarning]:
    """Warn about undefined custom facts, single braces and comparisons that never hold."""
    arguments = _argument_texts(step)
    for text in (step.name, str(step.when), *arguments, *(each.text for each in outside)):
        for name in _OWN_FACT.findall(text):
            if name not in own_facts:
                hint = did_you_mean(name, own_facts) or ": add it under 'facts' in preflight.yml"
                message = f"facts.own.{name} is not defined{hint}"  # a task that reads it fails
                yield Warn.UNDEFINED_NAME.saying(message, is_advisory=True)
    for text in arguments:
        for expression in _ONE_BRACE.findall(text):
            yield Warn.TEMPLATE_NOT_RENDERED.saying(
                f"{{{expression}}} is not a template: write {{{{ {expression} }}}}",
                is_advisory=True,  # it is also valid Python
            )
    compared = [(fact, value) for fact, _, value in _COMPARED.findall(str(step.when))]
    for fact, value in compared:
        if hint := _fact_value_hint(fact, value):
            # A branch for another kind of machine is harmless, and so is a second spelling.
            meant = _meant_fact_value(fact, value)
            yield Warn.CONSTANT_CONDITION.saying(
                f"facts.os.{fact} is never {value!r}{hint}",
                is_advisory=not meant or (fact, meant) in compared,
            )


def secrets_as_text(texts: Iterable[Text], names: Collection[str]) -> Iterator[NamedWarning]:
    """Warn about secret references inside longer text, as in ``password=secret:db``.

    Comments do not count. Nor do ``client_secret: db``, which only resembles a reference, and
    ``echo "using secret:db"``, which may just mention one.
    """
    if not (texts := [text for text in texts if REFERENCE in text.text.lower()]):
        return
    longest_first = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
    pattern = re.compile(rf"{REFERENCE}\s*({longest_first})(?![\w.-])", re.IGNORECASE)
    found = (
        match[1]
        for text in texts
        for match in pattern.finditer(_COMMENT.sub("", text.text))
        if _is_reference(match, text)
    )
    for name in dict.fromkeys(found):
        hint = f"write {{{{ secret('{name}') }}}}"
        yield Warn.SECRET_AS_TEXT.saying(
            f"secret:{name} is literal text unless it is the whole value: {hint}"
        )


def _is_reference(match: re.Match[str], text: Text) -> bool:
    is_exact = match[0] == REFERENCE + match[1]
    if match[0] == text.text:
        return text.file or not is_exact
    before = match.string[: match.start()].rpartition("\n")[2]
    return is_exact and not (re.search(r"[\w-]\Z", before) or _IN_MESSAGE.fullmatch(before))


def _lost_backslashes(value: object) -> Iterator[NamedWarning]:
    """Warn about the first Windows path whose backslashes YAML treated as escapes."""
    for path in filter(_LOST_BACKSLASH.search, texts_in(value)):
        if not _may_be_table(path):
            message = f"{path!r} has lost its backslashes: {BACKSLASH_HINT}"
            yield Warn.LOST_BACKSLASHES.saying(message)
            return


def _may_be_table(text: str) -> bool:
    """Return whether a text is whole lines whose suspected drives are labels, such as ``x:``."""
    without_labels = re.sub(r"(?m)^[ \t]*[A-Za-z]:[\t\n]", " ", text)
    return text.endswith("\n") and not _LOST_BACKSLASH.search(without_labels)


def _meant_fact_value(fact: str, value: str) -> str:
    """Return the value that an impossible one certainly stands for, or an empty string."""
    if fact == "arch":
        return _PROCESSORS[value]
    if fact == "family":
        return typo_of(value, _FACT_VALUES[fact])
    if fact == "name":  # the ID in os-release, which a few distributions do capitalise
        return value.lower() if value.lower() in _LOWERCASE_SYSTEMS else ""
    return value.lower() if value.lower() in _FACT_VALUES[fact] else ""  # apk is no typo of apt


def _fact_value_hint(fact: str, value: str) -> str:
    """Return a hint if the fact can never have ``value``, else an empty string."""
    known = _FACT_VALUES.get(fact)
    if known is not None and value not in known:
        return did_you_mean(value, known) or f": it is one of {', '.join(known)}"
    if fact == "arch" and value in _PROCESSORS:
        return f": write {_PROCESSORS[value]!r}"
    if fact == "name" and value != value.lower() and not value.startswith("Windows"):
        return f": write {value.lower()!r}"
    return ""


def duplicate_addresses(hosts: Iterable[Host]) -> Iterator[NamedWarning]:
    """Warn about targets that share an endpoint, usually because a line was copied."""
    by_endpoint: dict[tuple[object, ...], list[str]] = {}
    for host in hosts:
        if host.address and host.transport != "local" and not _is_loopback(host.address):
            route = tuple((hop.address, hop.port or 22, hop.username) for hop in host.jump or ())
            key = (host.address, host.effective_port, host.username, route)
            by_endpoint.setdefault(key, []).append(host.name)
    for (address, *_), names in by_endpoint.items():
        if len(names) > 1:
            yield Warn.DUPLICATE_ADDRESS.saying(
                f"{', '.join(names[:5])} have the same address, {address}: check for a typo"
            ).concerning(names)


def _is_loopback(address: str) -> bool:
    return address.startswith("127.") or address in ("localhost", "::1")
