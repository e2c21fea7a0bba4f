"""Build the bundle of one target from its plan.

:func:`stage` works in four steps: ``dependencies.py`` finds the files and secrets that the tasks
need, ``layout.py`` gives the files their names in the bundle, the tasks are rewritten to use those
names, and ``writer.py`` writes the zip file. See ``docs/reference/bundle-format.md`` for the
result.

The same inputs must give the same bytes, apart from the timestamp outside Git, so names are sorted.
A bundle holds only the variables and secrets that its own tasks use.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import nullcontext, suppress
from functools import partial
from itertools import product
from pathlib import Path

import msgspec
from msgspec.structs import replace

from preflight import __version__
from preflight.bundles.dependencies import Dependencies
from preflight.bundles.layout import Layout, relocate
from preflight.bundles.manifest import (
    FORMAT_VERSION,
    BundledModule,
    Machine,
    Manifest,
)
from preflight.bundles.plan_file import EMPTY_MARKER, FILES_DIR, PLAN_NAME, BundledPlan, encode_plan
from preflight.bundles.plugins import StagedPlugin
from preflight.bundles.private_sources import add_private_sources
from preflight.bundles.provenance import provenance, variant
from preflight.bundles.writer import BundleWriter, Sign, write_bundle
from preflight.errors import ConfigError, PreflightError
from preflight.interfaces.declarations import SourceParams
from preflight.modules.folders.ignored_folder import source_stamp
from preflight.parsing.nested import texts_in
from preflight.plan.inventory_reads import may_read_inventory
from preflight.plan.planner import TargetPlan
from preflight.plan.tags import NEVER
from preflight.project.checkout import read_checkout
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook, TaskSpec, actions_of
from preflight.project.playbook.roles import visible_in, with_only
from preflight.project.playbook.task_keys import slug
from preflight.project.playbook.task_texts import Text, texts_of
from preflight.project.playbook.used_vars import used_vars
from preflight.project.root import CONFIG_NAME, project_of
from preflight.secrets.hosts import without_credentials
from preflight.secrets.usage import secret_files
from preflight.secrets.vault import Vault
from preflight.sources.digests import BUNDLED_LINKS
from preflight.sources.sync_memory import BUNDLED_ORIGIN, SyncMemory
from preflight.system.listing import first_few
from preflight.templating.inventory import Answers
from preflight.transfers.excludes import Excludes
from preflight.transfers.listed_files import ListedFile, identity_of, written_among
from preflight.transfers.source_folder import scan_now
from preflight.validation.secrets import passwords_in_bundle
from preflight.warnings import NamedWarning, Warn

_PARTIAL_FILE = re.compile(
    r"\.(.+-(windows|linux|darwin)(-\w+)?\.zip|preflight\.pyz|apply\.cmd)\.\d+"
)


class StageConfig(msgspec.Struct, frozen=True, kw_only=True):
    """The inputs that all bundles of one ``stage`` command share.

    ``sources`` is keyed by built-in module, and ``plugins`` by plugin name.
    """

    playbook: Playbook
    project: Project
    sources: Mapping[str, SourceParams]
    plugins: Mapping[str, Callable[[Machine], StagedPlugin]]
    vault: Vault
    memory: SyncMemory
    plaintext_secrets: bool
    sign: Sign | None
    warn: Callable[[NamedWarning], None]
    config_paths: Mapping[str, tuple[str, ...]] = {}  # the declared keys, by plugin
    choices: Sequence[Sequence[str]] = ()  # the values of --tags, --skip-tags and -e


def bundle_name(playbook: str, machine: Machine) -> str:
    parts = playbook, machine.name, machine.os, machine.arch
    return "-".join(slug(part) for part in parts if part) + ".zip"


def remove_partial_files(directory: Path) -> None:
    """Remove the temporary files of a killed ``stage``. The caller must lock the directory."""
    for file in directory.iterdir():
        if _PARTIAL_FILE.fullmatch(file.name):
            file.unlink()


def stage(
    plan: TargetPlan, machine: Machine, config: StageConfig, path: Path, *, dry_run: bool = False
) -> Manifest:
    """Write one bundle to ``path``. Raises :class:`ConfigError` if something cannot be bundled.

    A ``dry_run`` raises the same errors, but neither copies a file nor signs.
    """
    # A task with the tag never is here only on request, which must still hold on the machine.
    tasks = [
        replace(task, tags=[tag for tag in task.tags if tag != NEVER]) for task in plan.tasks_of_run
    ]
    modules = sorted({task.module for task in tasks})
    playbook = Path(os.path.abspath(config.playbook.path))
    # Find the files. Plugins run in the project's folder, so it needs a place in the bundle.
    has_plugins = bool(config.plugins.keys() & modules)
    plugin_folder = project_of(playbook.parent) if has_plugins else playbook.parent
    dependencies = Dependencies(
        plan,
        machine,
        playbook,
        config.sources,
        config.vault.entries,
        plugin_folder,
        plugin_folder,
        config.playbook.plugins,
        config.config_paths,
    )
    directories = [playbook.parent, plugin_folder]
    directories += (file.parent for file in dependencies.files)
    layout = Layout(tasks, config.project.folder, directories)
    # Build the plan, with paths inside the bundle and only the variables that are read.
    configs = {name: value for name, value in config.playbook.plugins.items() if name in modules}
    # Collect what the tasks read first, because with_only then drops the roles' other variables.
    # `tasks` keeps the controller's paths, and `relocated` has the paths inside the bundle.
    texts = list(_templates(tasks, configs, dependencies))
    in_roles = _read_in_roles(plan, tasks, dependencies)
    variables = _variables(plan, [*texts, *map(Text, texts_in(in_roles))])
    inventory = None
    if may_read_inventory(texts, [variables, in_roles]):
        inventory = _inventory_answers(tasks, configs, dependencies)
    tasks = with_only((name for variables in in_roles for name in variables), tasks)
    relocated = [
        relocate(task, lambda file: layout.name(Path(os.path.abspath(file)))) for task in tasks
    ]
    bundled_plan = BundledPlan(
        name=config.playbook.name,
        playbook=layout.name(playbook).as_posix(),
        start=layout.name(plugin_folder).as_posix(),
        vars=variables,
        inventory=inventory,
        tasks=[task for task in relocated if not task.is_health],
        health=[task for task in relocated if task.is_health],
        plugins=configs,
        project=config.project.project,
        environment=config.project.environment,
        facts=plan.own_facts if plan.needs_facts else {},
        settings=config.project.settings,
        groups=list(plan.host.groups),
        warnings=config.project.warning_levels,
    )
    for warning in [*dependencies.warnings, *_plaintext_warnings(bundled_plan)]:
        config.warn(warning)
    # Describe the bundle. The writer adds the checksums to the manifest.
    files = _list_files(dependencies, layout, playbook, Path(os.path.abspath(path)))
    secrets = _secrets(plan, config, dependencies.secrets)
    checkout = read_checkout(config.project.folder, "")
    commit, modified, timestamp = provenance(config.project.folder, checkout.committed_at)
    manifest = Manifest(
        format_version=FORMAT_VERSION,
        playbook=config.playbook.name,
        target=machine,
        made=timestamp,
        made_by=f"preflight-tui {__version__}",
        commit=commit,
        modified=modified,
        committed_at=checkout.committed_at,
        folder=checkout.folder,
        roots=sorted(checkout.roots),
        variant="" if checkout.committed_at else variant(config.project, config.choices),
        files={},
        secrets={name: f"secrets/{slug(name)}-{number}" for number, name in enumerate(secrets)},
        secrets_in_clear=config.plaintext_secrets and bool(secrets),
    )
    # Write it. An empty folder, and the links in a folder, are each stored as a special file.
    parents = {name.rpartition("/")[0] for name in files}
    is_windows = machine.os == "windows"
    with (
        nullcontext(BundleWriter(None, windows=is_windows))
        if dry_run
        else write_bundle(path, windows=is_windows, private=manifest.secrets_in_clear)
    ) as writer:
        writer.add(PLAN_NAME, encode_plan(bundled_plan))
        unsettled: list[ListedFile] = []
        for name, file in sorted(files.items()):
            if not file.is_dir():
                status = file.stat()
                writer.add(name, file, mode=status.st_mode & 0o755)
                listed = ListedFile(str(file), identity_of(status), writer.files[name].sha256)
                # Any other copy is of a complete version, even if the file is saved again later.
                if listed.may_have_writer() or listed.is_touched():
                    unsettled.append(listed)
            elif name not in parents:
                writer.add(f"{name}/{EMPTY_MARKER}", b"")
            if links := dependencies.links.get(file):
                writer.add(f"{name}/{BUNDLED_LINKS}", msgspec.json.encode(links, order="sorted"))
        _refuse_written(unsettled)
        add_private_sources(writer, files, config.vault)
        _add_origins(writer, files, dependencies, config.memory)
        # This follows the files, so that a real preflight.yml among them wins over the empty one.
        _mark_project(writer, project_of(playbook.parent), layout)
        for name, content in secrets.items():
            writer.add(manifest.secrets[name], content, mode=0o600)
        entries = [_add_module(writer, name, config, machine) for name in modules]
        return writer.finish(msgspec.structs.replace(manifest, modules=entries), config.sign)


def _refuse_written(files: Iterable[ListedFile]) -> None:
    """Raise if a source is still being written. The wait counts from the file's last write."""
    if paths := written_among(files):
        raise ConfigError(
            f"{first_few(paths)} changed while it was staged: "
            "stage again when it is completely written"
        )


def _add_origins(
    writer: BundleWriter, files: Mapping[str, Path], dependencies: Dependencies, memory: SyncMemory
) -> None:
    """Tell ``sync`` which files of its sources Git ignores, and which checkout has had them."""
    for name, folder in sorted(files.items()):
        if folder in dependencies.folders and folder.is_dir():
            names = [each for each in dependencies.folders[folder] if (folder / each).is_file()]
            even_if_whole = folder in dependencies.synced  # other builds stay reproducible
            stamps = partial(_source_stamps, folder, dependencies)
            origin = memory.origin_to_bundle(
                folder, names, even_if_whole=even_if_whole, stamps=stamps
            )
            if origin:
                writer.add(f"{name}/{BUNDLED_ORIGIN}", origin)


def _source_stamps(folder: Path, dependencies: Dependencies) -> set[str]:
    """Return the stamps that the tasks would find for a source, whether or not it is a build."""
    selections = (patterns for path, patterns in dependencies.selections if path == folder)
    stamps: set[str] = set()
    for patterns, is_build in product(selections, (False, True)):
        with suppress(PreflightError):  # only a build may have links to folders
            tree = scan_now(folder, Excludes(list(patterns)), is_build=is_build, finder_files=False)
            stamps.add(source_stamp(tree))
    return stamps


def _variables(plan: TargetPlan, texts: list[Text]) -> dict[str, object]:
    """Return the variables that the texts use.

    A bundle runs locally and has no login, so ``ansible_user`` and ``ansible_port`` are stored as
    ordinary variables if a text mentions them.
    """
    variables = used_vars(plan.vars, texts)
    login = {"ansible_user": plan.host.username, "ansible_port": plan.host.port}
    source = "\n".join([*(each.text for each in texts), *texts_in(variables)])
    roles = (action.role for action in actions_of(plan.all_tasks) if action.role)
    own = set(plan.vars).union(*(role.names for role in roles))
    for name, value in login.items():
        if value and name in source and name not in own:
            variables[name] = value
    return variables


def _inventory_answers(
    tasks: Sequence[TaskSpec], configs: Mapping[str, object], dependencies: Dependencies
) -> Answers | None:
    """Return what the tasks read through ``groups`` and ``hostvars``.

    Skipped tasks read nothing. The list is then empty instead of ``None``, so that such a task
    fails if ``-e`` enables it, and does not take a default.
    """
    reads, files = dependencies.inventory_reads, dependencies.templates_by_task
    for task in tasks:
        reads.add_labels(task)
        reads.add_task(task, files.get(task.key, {}), configs.get(task.module))
    if reads.computed:
        message = (
            "a template needs a fact or a result, and does not name the variables that it reads "
            "through hostvars, so the bundle would need the whole inventory: write each "
            "variable's name, as in hostvars[name].port"
        )
        raise ConfigError([reads.computed[0].problem(message)])
    for task, error in reads.failures:
        if not task.tolerates_failure:
            problem = task.problem(f"if it runs on the machine, it fails: {error.message}")
            dependencies.warnings.append(Warn.BUNDLE_INCOMPLETE.saying(str(problem)))
    answers = reads.answers()
    mentioning = (reads.is_mentioned_by(task, files.get(task.key, {}).values()) for task in tasks)
    return answers if answers or any(mentioning) else None


def _templates(
    tasks: Iterable[TaskSpec], configs: object, dependencies: Dependencies
) -> Iterator[Text]:
    """Yield every text that may read a variable."""
    for task in tasks:
        yield from texts_of(task)
    yield from map(Text, texts_in(configs))
    yield from (Text(text, file=True) for text in dependencies.templates.values())


def _read_in_roles(
    plan: TargetPlan, tasks: Sequence[TaskSpec], dependencies: Dependencies
) -> list[dict[str, object]]:
    """Return the variables that are read inside each action that has a role's variables."""
    found: list[dict[str, object]] = []
    for action in actions_of(tasks):
        if action.role:
            inside = (task for task in tasks if task.key.startswith(f"{action.key}/"))
            texts = _templates(inside, None, dependencies)
            found.append(used_vars(visible_in(action, plan.vars).vars, texts))
    return found


def _plaintext_warnings(plan: BundledPlan) -> Iterator[NamedWarning]:
    answers = [{str(asked.path[-1]): answer.value} for asked, answer in plan.inventory or ()]
    return passwords_in_bundle(plan.vars, [plan.plugins, answers], [*plan.tasks, *plan.health])


def _secrets(
    plan: TargetPlan, config: StageConfig, extra: Collection[str]
) -> dict[str, Path | bytes]:
    """Return the secrets to bundle. Login credentials are left out: a bundle runs locally."""
    vault = config.vault
    local_plan = msgspec.structs.replace(plan, host=without_credentials(plan.host))
    names = sorted({*secret_files([local_plan], vault, config.playbook), *extra})
    load = vault.read if config.plaintext_secrets else vault.path
    return {name: load(name) for name in names}


def _list_files(
    dependencies: Dependencies, layout: Layout, playbook: Path, bundle: Path
) -> dict[str, Path]:
    """Map archive names to files. Directories are expanded, without the ``bundle`` itself."""
    roots = {layout.name(path): path for path in dependencies.files}
    roots |= {
        layout.name(playbook).parent / name: path for name, path in dependencies.external.items()
    }
    return {
        (FILES_DIR / name / file.relative_to(root)).as_posix(): file
        for name, root in roots.items()
        for file in _expand(root, dependencies)
        if file != bundle
    }


def _expand(root: Path, dependencies: Dependencies) -> Iterator[Path]:
    """Yield the files and directories of a source."""
    yield from (root / name for name in dependencies.folders.get(root, ()))
    if root not in dependencies.folders or root in dependencies.whole:
        for path in (root, *root.rglob("*")):
            if path.is_file() or (path.is_dir() and not path.is_symlink()):
                yield path


def _mark_project(writer: BundleWriter, project: Path, layout: Layout) -> None:
    """Add an empty ``preflight.yml``, so that paths relative to the project root resolve."""
    with suppress(ConfigError):  # the root is above all bundled files, so nothing refers to it
        name = f"{FILES_DIR}/{layout.name(project / CONFIG_NAME).as_posix()}"
        if name not in writer.files:
            writer.add(name, b"")


def _add_module(
    writer: BundleWriter, name: str, config: StageConfig, machine: Machine
) -> BundledModule:
    """Return a module's manifest entry. For a plugin, also add its files."""
    if name not in config.plugins:
        return BundledModule(name=name, kind="builtin")
    module, root, _ = config.plugins[name](machine)
    for file in sorted(root.rglob("*")):
        if file.is_file() and "__pycache__" not in file.relative_to(root).parts:
            mode = 0o755 if file.stat().st_mode & 0o100 or file == root / module.path else 0o644
            writer.add(file.relative_to(root).as_posix(), file, mode=mode)
    return module
