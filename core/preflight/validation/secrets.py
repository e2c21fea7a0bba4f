"""Validate a project's secrets, and decide ``plaintext_password`` for every kind of input."""

from __future__ import annotations

import re
from base64 import b64decode
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from preflight.advice import Advice
from preflight.errors import ConfigError, PreflightError, Problem
from preflight.events.masking.credentials import has_credential
from preflight.events.masking.names import is_password_key, is_plaintext_password, is_sensitive_name
from preflight.parsing.nested import texts_in, texts_with_paths
from preflight.parsing.source import Source, read_source
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Action, Playbook, TaskSpec, actions_of
from preflight.project.root import CONFIG_NAME
from preflight.secrets.identities import normalize_age
from preflight.secrets.recipient_lists import has_other_recipients
from preflight.secrets.usage import used_names
from preflight.secrets.vault import Vault
from preflight.templating.scope import REFERENCE, has_template
from preflight.warnings import NamedWarning, Warn

if TYPE_CHECKING:
    from preflight.validation.plugin_marks import MarkedValues

_STANZA = b"-> "
_GREASE = b"-grease"  # dummy stanzas that age adds to keep parsers tolerant

_WHILE_MOVING = "see preflight help passwords while you move"
_ENCRYPT = "run preflight secret encrypt NAME"
_SHORT_PASSWORD_NAME = re.compile(r"(^|[_.-])(pass|pwd?)$", re.IGNORECASE)


def validate_secrets(
    plans: Sequence[TargetPlan], vault: Vault, playbook: Playbook
) -> tuple[list[Problem], list[NamedWarning]]:
    """Return the errors and warnings about the secrets that ``plans`` use.

    This never prompts, so a key with a passphrase is not tried.
    """
    names = used_names(plans, vault.names, playbook)
    if not names and not vault.entries:
        return [], []
    source = _config_of(vault.folder)
    errors = [
        _problem_at_reference(name, task, source, vault.not_found_message(name))
        for name, task in names.items()
        if name not in vault.names
    ]
    existing = {name for name in vault.entries if vault.path(name).is_file()}
    for name in vault.entries:
        if name not in existing:
            message = (
                f"missing {vault.path(name)}: restore it, or run preflight secret encrypt {name}"
            )
            errors.append(source.problem(message, ("secrets", "entries", name, "file")))
    failures, warnings = _try_decrypt([name for name in names if name in existing], vault, source)
    return [*errors, *failures], warnings


def passwords_in_file(
    source: Source, playbook: Playbook, plans: Sequence[TargetPlan], inventory: Sequence[Source]
) -> Iterator[NamedWarning]:
    """Report the values in a YAML file that look like plain-text passwords.

    A role's defaults are meant to be overridden, not edited, so they count only while in use.
    """
    has_defaults = source in playbook.default_sources
    fix = "use secret:NAME"
    if has_defaults:
        fix = f"override it with secret:NAME in a file that Ansible does not read: {_WHILE_MOVING}"
    elif source in (*inventory, *playbook.role_sources):
        fix += f", unless Ansible reads this file too: {_WHILE_MOVING}"
    message = f"looks like a plain-text password: {_ENCRYPT}, {fix}"
    for keys, text in texts_with_paths((), source.data):
        if not keys or keys[0] in ("secrets", "warnings"):
            continue
        is_overridden = has_defaults and all(keys[0] in plan.vars for plan in plans)
        if not is_overridden and is_plaintext_password(keys[-1], text):
            yield Warn.PLAINTEXT_PASSWORD.about(source.problem(message, keys))


def passwords_for_plugins(marked: MarkedValues, *, is_bundle: bool) -> Iterator[NamedWarning]:
    """Report each plain value that a plugin's schema marks as a password."""
    written: list[object] = [marked.playbook.plugins, *(plan.vars for plan in marked.plans)]
    written += [[task.params, task.for_each] for task in marked.playbook.tasks]
    pairs = () if is_bundle else texts_with_paths((), written)  # passwords_in_file reports these
    named = {text for keys, text in pairs if is_plaintext_password(keys[-1], text)}
    on_command_line = Advice.TYPE_SECRET.format(name="NAME")
    fix = f"{_ENCRYPT}, use secret:NAME, or put it into a variable and {on_command_line}"
    warnings: dict[tuple[str, str], NamedWarning] = {}
    for subject, task, key, text in marked.passwords():
        if not has_template(text) and is_plaintext_password("password", text) and text not in named:
            message = f"{subject}: {key} is a plain-text password: {fix}"
            warning = marked.located(Warn.PLAINTEXT_PASSWORD.saying(message), task)
            warnings.setdefault((task.key if task else subject, key), warning)
    yield from warnings.values()


def passwords_in_bundle(
    variables: dict[str, object], other_values: object, tasks: Sequence[TaskSpec]
) -> Iterator[NamedWarning]:
    """Report the plain-text passwords among all that a bundle would store."""
    values: list[object] = [variables, other_values]
    for task in tasks:
        if Warn.PLAINTEXT_PASSWORD not in task.ignored_warnings:
            values += [task.params, task.become, task.for_each]
            values += [action.inputs.given for action in task.actions]
    values += [action.role.layers for action in actions_of(tasks) if action.role]
    renderer, bundled = OfflineRenderer(variables), set(texts_in(variables))
    for keys, text in texts_with_paths((), values):
        if has_template(text) and is_password_key(keys[-1]):
            with suppress(PreflightError):  # as in password: "{{ pw }}", where pw is plain text
                value = renderer.value(text, renderer.root).value
                text = value if isinstance(value, str) and value in bundled else text
        if is_plaintext_password(keys[-1], text):
            problem = f"the bundle would contain the value of {keys[-1]!r} in plain text"
            yield Warn.PLAINTEXT_PASSWORD.saying(f"{problem}: {_ENCRYPT}, and write secret:NAME")


def secret_overrides(overrides: Iterable[str]) -> Iterator[tuple[str, str]]:
    """Yield the name and value of each ``-e`` that looks like a secret."""
    for name, _, value in (override.partition("=") for override in overrides):
        is_literal = value not in ("", "true", "false") and not value.startswith(REFERENCE)
        if is_literal and (is_sensitive_name(name.split(".")[-1]) or has_credential(value)):
            yield name, value


def passwords_in_record(overrides: Iterable[str]) -> Iterator[NamedWarning]:
    """Report each ``-e`` that looks like a secret. The run stores it, as a retry needs it."""
    for name, _ in secret_overrides(overrides):
        problem = f"-e {name} may be printed, and is stored in plain text"
        yield _override_warning(name, problem, Advice.TYPE_SECRET.format(name=name))


def passwords_in_review(overrides: Iterable[str]) -> Iterator[NamedWarning]:
    """Report each ``-e`` that looks like a password, and that ``check --save`` would store."""
    for override in overrides:
        name, _, value = override.partition("=")
        is_literal = bool(value) and not value.startswith((REFERENCE, "{{"))
        if is_literal and (has_credential(override) or _SHORT_PASSWORD_NAME.search(name)):
            problem = f"--save stores -e {name} in plain text, and it looks like a password"
            yield _override_warning(
                name, problem, f"{Advice.TYPE_SECRET.format(name=name)} instead"
            )


def _override_warning(name: str, problem: str, fix: str) -> NamedWarning:
    if name.startswith("ansible_") and name.endswith(("_pass", "_password")):
        fix = "see 'preflight help ansible_setting_lost'"  # --secret-var would not work either
    return Warn.PLAINTEXT_PASSWORD.saying(f"{problem}: {fix}")


def _try_decrypt(
    names: Sequence[str], vault: Vault, source: Source
) -> tuple[list[Problem], list[NamedWarning]]:
    """Return the decryption errors, and a warning if the key cannot be loaded."""
    if not vault.has_identity:  # as in the CI job of a pull request
        return [], []
    unattended = vault.without_prompts()
    errors: list[Problem] = []
    try:
        unattended.keys()
    except ConfigError:
        return [], []  # the key needs a passphrase
    except PreflightError as exc:
        message = f"decryption was not checked: {exc.message}"
        return [], [
            Warn.SECRET_UNREADABLE.about(source.problem(message, ("secrets", "identity")))
        ] if names else []
    for name in names:
        try:
            unattended.read(name)
        except PreflightError as exc:
            errors.append(source.problem(exc.message, ("secrets", "entries", name)))
    if len(errors) == len(names) > 1:
        return [source.problem(f"wrong key: {errors[0].message}", ("secrets", "identity"))], []
    return errors, []


def _problem_at_reference(
    name: str, task: TaskSpec | None, source: Source, message: str
) -> Problem:
    """Return a problem located at the task or inventory entry that names the secret."""
    if task is not None:
        return _referrer(name, task).problem(message)
    texts = texts_with_paths((), source.data)
    locations = [keys for keys, text in texts if text == REFERENCE + name]
    return source.problem(message, locations[0] if locations else ())


def _referrer(name: str, task: TaskSpec) -> TaskSpec | Action:
    """Return the task that names a secret, or the action call that passes it in."""
    if any(name in text for text in texts_in([task.params, task.become])):
        return task
    actions = list(task.actions)
    passing = (
        action for action in actions if any(name in text for text in texts_in(action.inputs.given))
    )
    return next(passing, actions[-1] if actions else task)


def _config_of(folder: Path) -> Source:
    path = folder / CONFIG_NAME
    return read_source(path) if path.is_file() else Source(str(path), None, None)


def invalid_recipients(vault: Vault) -> list[NamedWarning]:
    """Report the recipients for which nothing can be encrypted, such as a key that was cut off."""
    from preflight.secrets.store import parse_recipients  # deferred: a run does not need the store

    try:
        parse_recipients(vault.recipients)
    except ConfigError as exc:
        source = _config_of(vault.folder)
        return [
            Warn.WRONG_RECIPIENTS.about(source.problem(each.message, ("secrets", "recipients")))
            for each in exc.problems
        ]
    return []


def recipient_mismatches(vault: Vault) -> Iterator[NamedWarning]:
    """Report secrets whose recipients differ from the project's.

    If a secret has no current list of its recipients, only their number is known.
    """
    expected = len(set(vault.recipients))
    if not expected:
        return
    for name in vault.entries:
        try:
            count = _count_recipients(vault.path(name).read_bytes())
        except (OSError, ValueError):
            continue  # reported when it is decrypted
        if count != expected:
            keys = "1 key" if count == 1 else f"{count} keys"
            audience = f"{keys}, but the project lists {expected}"
        elif has_other_recipients(vault.path(name), vault.recipients):
            audience = "other keys than the project lists"
        else:
            continue
        message = f"the secret {name!r} is encrypted for {audience}"
        hint = f"run preflight secret rekey {name}"
        yield Warn.WRONG_RECIPIENTS.about(
            Problem(f"{message}: {hint}", file=str(vault.folder / CONFIG_NAME))
        )


def _count_recipients(data: bytes) -> int:
    """Count the recipient stanzas in an age header. Raises ``ValueError``."""
    text = normalize_age(data)
    if text.startswith(b"-----"):
        text = b64decode(b"".join(text.splitlines()[1:-1]))
    header, end, _ = text.partition(b"\n--- ")
    if not end:
        raise ValueError("the file is not age-encrypted")
    kinds = [line.split()[1] for line in header.splitlines() if line.startswith(_STANZA)]
    return sum(not kind.endswith(_GREASE) for kind in kinds)
