"""Hash everything on the controller that decides a task's effect: the first half of a fingerprint.

In order: the task as written and its login; a plugin's program, config and own files; then for
each item its rendered params, its sources and its rendered templates; then the sources that a
plugin has reported.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Self

from preflight.errors import ConfigError, PreflightError, Reason
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import Become
from preflight.parsing.nested import texts_in
from preflight.plan import review_formats as formats
from preflight.plan.inventory_reads import InventoryReads, may_read_inventory
from preflight.plan.review import Fingerprint
from preflight.plan.review_formats import CURRENT, Format, not_covered, version_2_definition
from preflight.project.playbook.task_texts import Text
from preflight.project.playbook.used_vars import task_vars
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.inputs.written_tasks import become_as_written, bound_texts
from preflight.run.review.hashing import (
    Hasher,
    changed_parts,
    clues_to,
    key_id,
    keyed_digest,
    value_digest,
)
from preflight.run.review.refusal import (
    CHANGED,
    CHECK_AGAIN,
    ReviewError,
    difference,
    not_as_reviewed,
)
from preflight.run.state.digests import significant_fields
from preflight.sources.digests import Coverage, hash_source
from preflight.system.threads import run_in_thread
from preflight.templating.secret_names import secret_names
from preflight.templating.template import render
from preflight.warnings import NamedWarning, Warn


class BoundInputs:
    """The digests of a task's inputs, as far as the review's format ``binds`` them."""

    def __init__(
        self, inputs: TaskInputs, context: TargetContext, hasher: Hasher, binds: Format = CURRENT
    ) -> None:
        self._inputs = inputs
        self._context = context
        self._hasher = hasher
        self._binds = binds
        self._templates: set[str] = set()
        # Built-in modules do not follow links to folders.
        self.coverage = (
            Coverage(modes=True, links=inputs.is_plugin) if binds.whole_task else Coverage()
        )
        self.coverage = self.coverage._replace(finder_files=binds.finder_files)
        if binds.lfs_content and not inputs.is_plugin:  # a plugin reads the pointer itself
            self.coverage = self.coverage._replace(pointers=True)
        if inputs.module.sources.folder and not binds.excluded_sources:
            self.coverage = self.coverage._replace(select=inputs.names_read)
        self.digests: list[str] = []
        self.items: set[int] = set()  # the indexes that the digests cover
        self.plugin: list[str] = []  # the digests of a plugin's program, config and own files
        self.sources: dict[str, str] = {}  # digests by name
        self.plugin_sources: set[str] = set()  # those that a plugin opens itself
        self.config_files: dict[str, str] = {}  # compared one by one, as a run may not count some
        self.parts: dict[str, object] = {}  # each input, under the name that a refusal gives it

    async def hash_rendered(self, ctx: TaskContext) -> Self:
        """Hash a task with the params that its module will get."""
        inputs, hasher = self._inputs, self._hasher
        await self._hash_plugin(ctx.warn)
        self.digests = [*self._definition(ctx.become), *self.plugin]
        await self._hash_config_sources(ctx.warn)
        for index, args in inputs.items.runnable():
            self.items.add(index)
            self.digests.append(hasher.digest(index, args))
            for param, name in sorted(inputs.sources(args)):
                self.digests.append(await self._hash_source(param, name))
                if param in inputs.module.sources.templates:
                    self.digests.append(hasher.digest(inputs.rendered_template(index, name)))
        self.digests += await self._hash_reported_sources()
        if inputs.secrets:  # a filter may have disguised one, so that masking does not find it
            hasher.needs_key = True
        self._name_parts(self._secret_values(inputs.secrets))
        return self

    async def hash_as_written(self) -> Self:
        """Hash a task whose params cannot be rendered yet, or may be rendered differently later.

        In their place stand their templates, and the variables and secrets that those mention.
        """
        inputs, spec, hasher = self._inputs, self._inputs.spec, self._hasher
        for args in inputs.items.known_args().values():
            for param, name in inputs.sources(args):
                await self._hash_source(param, name)
        await self._hash_reported_sources()
        await self._hash_config_sources(lambda _: None)
        become, texts = become_as_written(spec), [*bound_texts(spec), *self._outside_texts()]
        variables = self._used_variables(texts)
        variables = {**variables, **self._from_inventory(texts, variables)}
        strings = [*(text.text for text in texts), *texts_in(variables)]
        known = self._context.secret_names if self._binds.indirect_names else ()
        if secrets := self._secret_values(secret_names(strings, known)):
            hasher.needs_key = True
        with suppress(PreflightError):  # an invalid config fails the task itself
            await self._hash_plugin(lambda _: None)
        text = hasher.digest(spec.params, spec.for_each, become, variables, secrets, self.sources)
        self.digests = [*self._definition(None), text]
        if (executable := inputs.module.executable) is not None:
            program, own_files = await self._plugin_files(executable)
            self.digests.append(hasher.digest(program, own_files, inputs.module.config))
        self._name_parts(secrets)
        return self

    def _definition(self, become: Become | None) -> list[str]:
        """Hash the task as it is written, the variables of its conditions, and its login."""
        spec = self._inputs.spec
        if not self._binds.whole_task:
            groups = version_2_definition(spec, self._context.host, become.user if become else None)
            return list(map(value_digest, groups))
        written = self._context.written_tasks.of(spec)
        variables = self._used_variables(written.conditions)
        if may_read_inventory(written.conditions, variables):
            reads = InventoryReads(self._context.scope.vars, self._context.scope.target)
            reads.add_conditions(spec)
            variables = {**variables, **_by_name(reads.values())}
        account = become.user + become.share if become else None
        return [self._hasher.digest(written.settings, variables, *self._login(), account)]

    def _login(self) -> list[object]:
        uid = self._context.target.account.uid  # ssh_config can choose the user too
        return [significant_fields(self._context.host, formats.EXEMPT_IN_HOST), uid]

    async def _hash_source(self, param: str, name: str) -> str:
        self.sources[name] = await self._inputs.digest(name, self.coverage)
        if param in self._inputs.module.sources.templates:
            self._templates.add(name)
        if self._inputs.is_plugin and self._inputs.is_source(param):
            self.plugin_sources.add(name)
        return self.sources[name]

    async def _hash_reported_sources(self) -> list[str]:
        reported = self._inputs.reported_sources()
        return [await self._hash_source(key, name) for key in reported for name in reported[key]]

    async def _hash_config_sources(self, warn: Callable[[NamedWarning], None]) -> None:
        names = texts_in(self._inputs.config_sources())
        if names and not self._binds.config_files:
            warn(not_covered(f"the files in the config of plugin {self._inputs.spec.module}"))
            return
        self.config_files = {name: await self._inputs.digest(name, self.coverage) for name in names}
        await self.forget_written_config()

    async def forget_written_config(self) -> None:
        for name in await self._inputs.written_config():
            self.config_files.pop(name, None)

    def config_digests(self, key: bytes) -> dict[str, str]:
        files = self.config_files.items()
        return {keyed_digest(key, name): keyed_digest(key, digest) for name, digest in files}

    def require_same_config(self, expected: Fingerprint, key: bytes) -> None:
        for name, digest in self.config_files.items():
            reviewed = expected.config.get(keyed_digest(key, name))
            if reviewed and reviewed != keyed_digest(key, digest):
                raise difference([_source_part(name)], CHANGED)

    async def warn_of_unreviewed_config(self, expected: Fingerprint, ctx: TaskContext) -> None:
        """Report it if the files in a plugin's config are not those that the review has hashed."""
        keys, plugin = (b"", *self._context.review_keys), self._inputs.spec.module
        written = await self._inputs.written_config()
        for name in sorted(written):
            reviewed = {(key, expected.config.get(keyed_digest(key, name))) for key in keys}
            if not any(digest for _, digest in reviewed):
                continue  # it was saved during the review's check too, as a plugin's cache is
            now = await hash_source(self._inputs.resolve(name), self.coverage)
            if not any(digest == keyed_digest(key, now) for key, digest in reviewed):
                problem = f"{name}, in the config of plugin {plugin}, differs from the review"
                ctx.warn(Warn.PLUGIN_CONFIG_CHANGED.saying(f"{problem}: {CHECK_AGAIN}"))
        if not any(self._has_same_config_names(expected, key, written) for key in keys):
            ctx.warn(
                Warn.PLUGIN_CONFIG_CHANGED.saying(
                    f"a file in the config of plugin {plugin} was added, deleted "
                    f"or saved after the review's check began: {CHECK_AGAIN}"
                )
            )

    def _has_same_config_names(self, expected: Fingerprint, key: bytes, written: set[str]) -> bool:
        # A review lists logins too if it was saved by 0.11.0, or where Git could not answer.
        exempt = {keyed_digest(key, name) for name in (*self._inputs.logins(), *written)}
        return self.config_digests(key).keys() - exempt == expected.config.keys() - exempt

    async def _hash_plugin(self, warn: Callable[[NamedWarning], None]) -> None:
        module = self._inputs.module
        if module.executable is None:
            return
        secrets: dict[str, None] = {}
        config = render(module.config, self._context.scope.tracking_secrets(secrets))
        if secrets:
            self._hasher.needs_key = True
        program, own_files = await self._plugin_files(module.executable)
        self.plugin = [self._hasher.digest(program, config)]
        if own_files and self._binds.plugin_files:
            self.plugin.append(value_digest(own_files))
        elif own_files:
            warn(not_covered(f"the modules of plugin {self._inputs.spec.module}"))

    async def _plugin_files(self, executable: Path) -> tuple[str, Mapping[str, str]]:
        """Return the digests of a plugin's program and own files. That of all builds has both."""
        module = self._inputs.module
        if self._binds.all_builds and (builds := await run_in_thread(module.builds_digest)):
            return builds, {}
        return await hash_source(executable), await run_in_thread(module.own_digests)

    def _name_parts(self, secrets: Mapping[str, object]) -> None:
        spec = self._inputs.spec
        written = self._context.written_tasks.of(spec)
        texts = [*written.texts, *self._outside_texts()]
        variables = self._used_variables(texts)
        variables = {**variables, **self._from_inventory(texts, variables)}
        title = f"the health check {spec.name or spec.module}" if spec.is_health else "the task"
        self.parts = {
            title: [written.settings, spec.params, spec.for_each, become_as_written(spec)],
            "the login": self._login(),
            **{_source_part(name): digest for name, digest in self.sources.items()},
            **{f"its file {name}": digest for name, digest in self._inputs.source_files.items()},
            **{f"the variable {name}": value for name, value in variables.items()},
            **{f"the secret {name}": value for name, value in secrets.items()},
        }
        if self.plugin:
            self.parts[f"the plugin {spec.module}"] = self.plugin

    def _outside_texts(self) -> list[Text]:
        """Return the templates in a plugin's config and in the task's template files."""
        files = filter(None, map(self._inputs.template_text, self._templates))
        texts = list(map(Text, texts_in(self._inputs.module.config)))
        return texts + [Text(text, self._inputs.spec.item_names, file=True) for text in files]

    def _used_variables(self, texts: Iterable[Text]) -> Mapping[str, object]:
        try:
            return task_vars(self._context.scope.vars, self._inputs.spec, texts)
        except PreflightError:  # an invalid template, which fails the task only if it is used
            return self._inputs.scope.vars

    def _from_inventory(self, texts: Iterable[Text], variables: object) -> dict[str, object]:
        """Return what the task reads through ``groups`` and ``hostvars``, as if by variable."""
        if not may_read_inventory(texts, variables):
            return {}
        files = {name: self._inputs.template_text(name) or "" for name in sorted(self._templates)}
        return _by_name(self._inputs.inventory_values(files))

    def _secret_values(self, names: Iterable[str]) -> dict[str, object]:
        secrets: dict[str, object] = {}
        for name in names:
            with suppress(PreflightError, ConfigError):
                secrets[name] = self._context.secret(name)
        return secrets


def require_same_inputs(
    expected: Fingerprint, bound: BoundInputs | None, context: TargetContext
) -> bytes:
    """Raise ``ReviewError`` unless the inputs are as reviewed. Return the fingerprint's key."""
    key = next((key for key in (b"", *context.review_keys) if key_id(key) == expected.key_id), None)
    if key is None:
        raise not_as_reviewed(
            "its secrets or hidden diffs were reviewed with another key",
            "use a recipient's age key (or else the check's .preflight/state/key), or review again",
        )
    if keyed_digest(key, bound.digests if bound else []) != expected.inputs:
        parts, sources = (bound.parts, bound.sources) if bound else ({}, {})
        names = changed_parts(key, parts, expected.input_clues)
        has_fewer_files = 0 < len(clues_to(key, parts)) < len(expected.input_clues)
        if has_fewer_files and len(names) == 1 and names[0] in map(_source_part, sources):
            raise not_as_reviewed(
                f"{names[0]} is missing files that it had in the review",
                f"copy them in (Git does not clone ignored files), or {CHECK_AGAIN}",
            )
        if expected.input_clues and not names and not expected.format.meanings:
            from preflight.run.review.old_meanings import RENDERS_DIFFERENTLY  # few runs need it

            raise ReviewError(Reason.NOT_AS_REVIEWED, RENDERS_DIFFERENTLY)
        other = "a fact or result that it uses" if expected.input_clues else "the task or its input"
        raise difference(names or [other], CHANGED)
    if bound:
        bound.require_same_config(expected, key)
    return key


def _by_name(values: list[list[object]]) -> dict[str, object]:
    """Name what was read from the inventory. No template can write such a variable's name."""
    return {"groups or hostvars": values} if values else {}


def _source_part(name: str) -> str:
    return f"the source {name}"
