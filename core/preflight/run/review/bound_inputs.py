"""Hash everything on the controller that decides a task's effect: the first half of a fingerprint.

In order: the task as written and its login; a plugin's program, config and own files; then for
each item its rendered params, its sources and its rendered templates.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress

import msgspec

from preflight.errors import PreflightError
from preflight.interfaces.sources import Coverage, hash_source
from preflight.interfaces.target import Become
from preflight.plan.review import VERSION
from preflight.project.nested import texts_in
from preflight.project.playbook.used_vars import Text, texts_of, used_vars
from preflight.project.templating.template import render
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.hashing import Hasher, value_digest
from preflight.run.review.old_formats import version_2_definition
from preflight.run.state.digests import significant_fields
from preflight.system.threads import run_in_thread

# An approval binds every field of a task, of its actions and of its host, except these.
_EXEMPT_IN_TASK = frozenset(
    {
        *("name", "id", "file", "line"),  # labels; the key identifies the task
        "tags",  # they select tasks, and the review holds the selection
        *("params", "for_each", "become"),  # bound after rendering, without the password
        "known",  # the declarations of an action's inputs, whose effect is in the params
    }
)
_EXEMPT_IN_HOST = frozenset(
    {
        *("password", "private_key", "private_key_passphrase"),  # they only prove the login
        *("known_hosts_file", "ca_file"),  # paths that differ between controllers
        *("vars", "groups"),  # they take effect through templates
        *("platform", "mac", "timeout"),  # they do not affect a task
    }
)
_SECRET_NAME = re.compile(r"""(?:^secret:|secret\(\s*['"])([\w.-]+)""")


class BoundInputs(msgspec.Struct):
    """The digests of a task's inputs, and what is needed to compare its sources again."""

    coverage: Coverage
    digests: list[str] = []
    items: set[int] = set()
    """The indexes of the items that the digests cover."""
    plugin: list[str] = []
    """The digests of a plugin's program, config and own files."""
    sources: dict[str, str] = {}
    """The digest of each source, by name."""
    plugin_sources: set[str] = set()
    """The names of the sources that a plugin opens itself."""


async def hash_inputs(
    inputs: TaskInputs,
    context: TargetContext,
    hasher: Hasher,
    *,
    version: int,
    become: Become | None,
    warn: Callable[[str], None],
) -> BoundInputs:
    """Hash a task's inputs as that ``version`` of fingerprints does."""
    if version >= 3:
        # Built-in modules do not follow links to folders.
        bound = BoundInputs(Coverage(modes=True, links=inputs.is_plugin))
        bound.digests.append(_definition(inputs, context, become, hasher))
    else:
        bound = BoundInputs(Coverage())
        bound.digests += version_2_definition(inputs.spec, context.host, become, hasher)
    bound.plugin = await _plugin_digests(inputs, context, hasher, version, warn)
    bound.digests += bound.plugin
    for index, args in inputs.items.runnable():
        bound.items.add(index)
        bound.digests.append(hasher.digest(index, args))
        for param, name in sorted(inputs.sources(args)):
            bound.sources[name] = await inputs.digest(name, bound.coverage)
            bound.digests.append(bound.sources[name])
            if param in inputs.module.templates:
                bound.digests.append(hasher.digest(inputs.rendered_template(index, name)))
            if inputs.is_plugin and inputs.is_source(param):
                bound.plugin_sources.add(name)
    if inputs.secrets:  # a filter may have disguised one, so that masking does not find it
        hasher.needs_key = True
    return bound


async def hash_as_written(
    inputs: TaskInputs, context: TargetContext, hasher: Hasher
) -> BoundInputs:
    """Hash a task whose params cannot be rendered yet, or may be rendered differently later.

    In their place stand their templates, and the variables and secrets that those mention.
    """
    spec, bound = inputs.spec, BoundInputs(Coverage(modes=True, links=inputs.is_plugin))
    become = {name: value for name, value in (spec.become or {}).items() if name != "password"}
    texts = list(texts_of(msgspec.structs.replace(spec, name="", become=become)))
    texts += map(Text, texts_in(inputs.module.config))
    for args in inputs.items.known_args().values():
        for param, name in inputs.sources(args):
            if name in bound.sources:
                continue
            bound.sources[name] = await inputs.digest(name, bound.coverage)
            if param in inputs.module.templates and (text := inputs.template_text(name)):
                texts.append(Text(text, spec.item_names, file=True))
    variables = _used_variables(context, texts)
    secrets = _mentioned_secrets(context, [*(text.text for text in texts), *texts_in(variables)])
    if secrets:
        hasher.needs_key = True
    with suppress(PreflightError):  # an invalid config fails the task itself
        bound.plugin = await _plugin_digests(inputs, context, hasher, VERSION, lambda _: None)
    written = hasher.digest(spec.params, spec.for_each, become, variables, secrets, bound.sources)
    bound.digests = [_definition(inputs, context, None, hasher), written]
    if (executable := inputs.module.executable) is not None:
        own_files = await run_in_thread(inputs.module.own_digests)
        program = await hash_source(executable)
        bound.digests.append(hasher.digest(program, own_files, inputs.module.config))
    return bound


def _used_variables(context: TargetContext, texts: Iterable[Text]) -> Mapping[str, object]:
    try:
        return used_vars(context.scope.vars, texts)
    except PreflightError:  # an invalid template, which fails the task only if it is used
        return context.scope.vars


def _mentioned_secrets(context: TargetContext, texts: Iterable[str]) -> dict[str, object]:
    secrets: dict[str, object] = {}
    for name in {name for text in texts for name in _SECRET_NAME.findall(text)}:
        with suppress(PreflightError):
            secrets[name] = context.secret(name)
    return secrets


def _definition(
    inputs: TaskInputs, context: TargetContext, become: Become | None, hasher: Hasher
) -> str:
    """Hash the task as it is written, the variables of its conditions, and its login."""
    # What remains are the conditions, and the inputs of actions, which they can read.
    unrendered = msgspec.structs.replace(inputs.spec, name="", params={}, become=None)
    variables = _used_variables(context, texts_of(unrendered))
    return hasher.digest(
        significant_fields(inputs.spec, _EXEMPT_IN_TASK),
        variables,
        significant_fields(context.host, _EXEMPT_IN_HOST),
        context.target.account.uid,  # ssh_config can choose the user too
        become.user if become else None,
    )


async def _plugin_digests(
    inputs: TaskInputs,
    context: TargetContext,
    hasher: Hasher,
    version: int,
    warn: Callable[[str], None],
) -> list[str]:
    module = inputs.module
    if module.executable is None:
        return []
    secrets: dict[str, None] = {}
    config = render(module.config, context.scope.tracking_secrets(secrets))
    if secrets:
        hasher.needs_key = True
    digests = [hasher.digest(await hash_source(module.executable), config)]
    own_files = await run_in_thread(module.own_digests)
    if own_files and version >= 4:
        digests.append(value_digest(own_files))
    elif own_files:
        warn(
            "this review was saved by an older version and does not cover the modules of "
            f"plugin {inputs.spec.module}; run check --save again to cover them"
        )
    return digests
