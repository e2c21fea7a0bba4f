"""Mask the secrets of a whole playbook, also when a run has only a part of it.

A task that does not run now, because of tags, a retry or ``health``, may have put a secret on the
target earlier, and the tasks that do run may print it. :mod:`preflight.secrets.usage` finds what a
run cannot do without. This file finds everything that the playbook could name, by reading its
text and the variables that it mentions. If a name is computed, that is every secret of the project.
A secret variable is always masked, since the user has given it for this very run.

Another playbook may have put the project's other secrets there. They are masked too, if that
needs no passphrase, and so are the former values of all (:mod:`preflight.secrets.former`).
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from contextlib import suppress

from msgspec.structs import replace

from preflight.errors import ConfigError, PreflightError
from preflight.parsing.nested import TextJoiner, texts_in
from preflight.plan.offline import UNKNOWN, OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.task_texts import Text, all_texts
from preflight.project.playbook.used_vars import used_vars
from preflight.secrets import former
from preflight.secrets.usage import UsageScanner, secret_vars_pattern, used_names
from preflight.secrets.vault import Vault
from preflight.system.paths import ensure_private_directory
from preflight.templating.derived import DerivedSecrets
from preflight.templating.secret_names import secret_names

_ANY_SECRET = Text("{{ secret(name) }}")  # stands for a template file that cannot be identified


def whole_plans(plans: Sequence[TargetPlan], playbook: Playbook) -> list[TargetPlan]:
    """Return ``plans`` with every task and health check of the playbook, and none skipped."""
    return [
        replace(plan, tasks=playbook.tasks, health=[], skipped_by_tag=frozenset()) for plan in plans
    ]


def mask_playbook_secrets(
    plans: Sequence[TargetPlan], vault: Vault, playbook: Playbook, hide: Callable[[str], None]
) -> str:
    """Decrypt, and so mask, every secret that the playbook could use on the targets of ``plans``.

    ``hide`` receives what filters make of them. The run does not need these secrets, so a failure
    does not stop it: return a warning about the failures, or an empty string.
    """
    if not vault.has_secrets:
        return ""
    reads = TaskReads(playbook, whole_plans(plans, playbook))
    named = secret_names(_strings(plans, playbook, reads), vault.names)
    values: dict[str, str | bytes | None] = {}
    failures: dict[str, str] = {}
    for name in sorted((named & vault.names) | vault.variable_names):
        try:
            values[name] = vault.value(name)
        except (ConfigError, PreflightError) as exc:
            failures[name] = str(exc)
    if values:
        derived = DerivedSecrets(lambda name: values.get(name, UNKNOWN), hide)
        _render_tasks(plans, playbook, reads, derived)
    if failures:
        for name in used_names(plans, vault.names, playbook):  # reported if their task runs
            failures.pop(name, None)
    if not failures:
        return ""
    names, cause = ", ".join(failures), next(iter(failures.values()))
    return f"these secrets are not masked if a target prints them: {names}; {cause}"


def readable_secrets(vault: Vault) -> list[str]:
    """Return the project's text secrets, current and former, that decrypt without a prompt."""
    quiet = vault.without_prompts()
    texts: list[str] = []
    for name in vault.entries:
        with suppress(ConfigError, PreflightError):
            texts.append(quiet.find(name) or "")
    for path in vault.former_files():
        with suppress(UnicodeDecodeError):
            texts.append((quiet.try_read(path) or b"").decode())
    return [text for text in dict.fromkeys(texts) if text]


def remember_secrets(vault: Vault) -> None:
    """Keep a copy of each value that is new to this controller, if the disk allows."""
    quiet, folder = vault.without_prompts(), vault.folder / former.LOCAL
    known = {quiet.try_read(path) for path in former.copies_in(folder)}
    for file in map(vault.path, vault.entries):
        value = quiet.try_read(file)
        if value is not None and value not in known:
            with suppress(OSError):
                ensure_private_directory(folder)
                former.keep_copy(file, folder)


def _render_tasks(
    plans: Sequence[TargetPlan], playbook: Playbook, reads: TaskReads, derived: DerivedSecrets
) -> None:
    """Render the tasks that may use a secret, so that ``derived`` sees what filters make of it."""
    joiner = TextJoiner()
    for plan in plans:
        scanner = UsageScanner(plan, (), reads, joiner)
        renderer = OfflineRenderer(
            plan.vars, plan.names(), find_secret=derived.find, on_derived=derived.mask_derived
        )
        for task in playbook.tasks:
            files = reads.on_target(task, plan)
            has_disabled_file = len(files.named) > len(files.rendered)
            if not (has_disabled_file or scanner.may_use_secret(task)):
                continue
            for scope in renderer.each_item(task):
                if file := files.of_item(scope):
                    renderer.file(file.text, scope)
                for text in texts_in([task.params, reads.config(task)]):
                    renderer.value(text, scope)


def _strings(plans: Sequence[TargetPlan], playbook: Playbook, reads: TaskReads) -> set[str]:
    """Return the playbook's templates, and the values of the secret variables that they mention."""
    texts: set[Text] = set()
    for task in playbook.tasks:
        found = reads.on_any_target(task)
        named = (file.text for files in found for file in files.named)
        texts.update(all_texts(task, reads.config(task), named))
        if not all(files.has_all_names for files in found):
            texts.add(_ANY_SECRET)
    strings = {text.text for text in texts}
    joiner = TextJoiner()
    mentioning: dict[re.Pattern[str], list[Text]] = {}  # mostly the same for all targets
    for plan in plans:
        variables = reads.with_role_values(plan.vars)
        pattern = secret_vars_pattern(variables, joiner)
        if pattern is None:
            continue
        if pattern not in mentioning:
            mentioning[pattern] = [text for text in texts if pattern.search(text.text)]
        try:
            strings.update(texts_in(used_vars(variables, mentioning[pattern])))
        except PreflightError:  # a template is invalid, so it could mean any variable
            strings.update(texts_in(variables))
    return strings
