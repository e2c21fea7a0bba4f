"""Load ``preflight.yml``, select targets and merge their variables.

Commands start with :func:`find_project`. :func:`select` turns the values of ``-t`` into hosts, and
the planner calls :func:`merge_vars` for each of them. ``assembly.py`` reads the inventory itself.

A project needs no ``preflight.yml``. Without an inventory, its only target is the controller.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ConfigError, Problem, sort_problems
from preflight.parsing.ansible_vault import ENCRYPTED, encrypted_paths
from preflight.parsing.nested import as_dict
from preflight.parsing.source import Source, pause_collector, read_source
from preflight.parsing.suggest import did_you_mean
from preflight.parsing.text_file import misnamed
from preflight.project.inventory.assembly import RawInventory, read_inventory
from preflight.project.inventory.group_order import AnsibleOrder
from preflight.project.inventory.hosts import HOST_PREFIX, LOCALHOST, Host, Place
from preflight.project.inventory.layers import InventoryVariables
from preflight.project.root import CONFIG_NAME, project_folder
from preflight.project.schema import Violation, convert, violations
from preflight.project.selection import Selection, is_pattern, matches_any
from preflight.project.settings import GitReference, ProjectSettings, SecretsConfig
from preflight.project.untemplated import literal_templates
from preflight.project.variables import merge_into, parse_override, value_at
from preflight.project.warning_names import unknown_warning
from preflight.project.watch import WatchConfig, without_addresses
from preflight.system.listing import first_few
from preflight.templating.inventory import Answers
from preflight.warnings import Level, NamedWarning, Warn, WarningPolicy

_CONTROLLER = HOST_PREFIX + LOCALHOST.name
_UNRENDERED_SECTIONS = ("facts", "plugins", "secrets", "settings", "watch")
_LOCAL_NAMES = ("local", "localhost")


class Project(msgspec.Struct, frozen=True, kw_only=True):
    """A project's root directory and its loaded ``preflight.yml``.

    ``facts`` maps each custom fact to a command, or to one command per OS family. ``paths`` are the
    other files and folders that the inventory was read from, and ``sources`` the YAML among them.
    ``watch_problems`` stop only ``watch`` and the validation of ``preflight.yml``.
    """

    folder: Path
    project: str = ""
    environment: str = ""
    vars: dict[str, object] = {}
    facts: dict[str, str | dict[str, str]] = {}
    groups: list[str] = []
    ansible_order: AnsibleOrder | None = None
    hosts: list[Host] = []
    variables: InventoryVariables = InventoryVariables()
    has_inventory: bool = False
    has_only_placeholders: bool = False
    settings: ProjectSettings = ProjectSettings()
    secrets: SecretsConfig = SecretsConfig()
    plugins: dict[str, str] = {}  # the Git reference of each name
    watch: WatchConfig = WatchConfig()
    watch_problems: list[Problem] = []
    warnings: list[NamedWarning] = []
    warning_levels: dict[str, Level] = {}  # the key `warnings`
    hosts_file: Path | None = None
    paths: list[Path] = []
    sources: list[Source] = []
    is_bundled: bool = False
    bundled_answers: Answers | None = None  # all that a bundle knows of groups and hostvars

    @property
    def places(self) -> dict[str, Place]:
        """Where the inventory expects each host that has a login, by name."""
        return {host.name: host.place for host in self.hosts if host.transport in ("ssh", "winrm")}

    @property
    def warning_policy(self) -> WarningPolicy:
        return WarningPolicy(self.warning_levels)


_FactName = Annotated[
    str,
    Meta(pattern=r"^[a-z_][a-z0-9_]*$", description="a name of lowercase letters, digits and _"),
]


class RawProject(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The schema of ``preflight.yml``."""

    project: str = ""
    environment: str = ""
    vars: dict[str, object] | None = None
    facts: dict[_FactName, str | dict[Literal["linux", "darwin", "windows"], str]] = {}
    secrets: SecretsConfig | None = None
    plugins: dict[str, GitReference] | None = None
    settings: ProjectSettings = ProjectSettings()
    warnings: dict[str, Level] | None = None
    watch: WatchConfig | None = None
    inventory: RawInventory | msgspec.UnsetType | None = msgspec.UNSET  # None: all commented out


def find_project(start: Path) -> Project:
    """Load the project that contains ``start``, a file or a directory.

    Raises :class:`ConfigError` with every problem in ``preflight.yml``.
    """
    folder = project_folder(start)
    path = folder / CONFIG_NAME
    if not path.is_file():
        if variant := misnamed(path):  # ignoring it would make the controller the target
            message = f"this file name is not recognized: rename it to {CONFIG_NAME}"
            raise ConfigError([Problem(message, file=str(variant))])
        return Project(folder=folder)
    with pause_collector():
        return read_project(folder, read_source(path))


def read_project(folder: Path, source: Source) -> Project:
    """Load a project from its parsed ``preflight.yml``. Raises :class:`ConfigError`."""
    config = _read_config(source)
    _check_warning_names(config.warnings or {}, source)
    inventory = read_inventory(folder, source, config.inventory or RawInventory())
    secrets = config.secrets or SecretsConfig()
    watch = config.watch or WatchConfig()
    selectors = {"all", *inventory.groups, *(host.name for host in inventory.hosts)}
    errors = watch.violations(selectors, secrets.entries or ())
    watch_problems = [source.problem(error.message, error.path, key=error.key) for error in errors]
    sections = {name: as_dict(source.data).get(name) for name in _UNRENDERED_SECTIONS}
    templates = [source.problem(item.message, item.path) for item in literal_templates(sections)]
    return Project(
        folder=folder,
        project=config.project,
        environment=config.environment,
        vars=config.vars or {},
        facts={
            name: item if isinstance(item, str) else {**item} for name, item in config.facts.items()
        },
        groups=inventory.groups,
        ansible_order=inventory.ansible_order,
        hosts=inventory.hosts,
        variables=inventory.variables,
        has_inventory=config.inventory is not msgspec.UNSET,
        has_only_placeholders=inventory.has_only_placeholders,
        settings=config.settings,
        plugins=config.plugins or {},
        secrets=secrets,
        watch=watch,
        watch_problems=watch_problems,
        warnings=[
            *inventory.warnings,
            *(Warn.TEMPLATE_NOT_RENDERED.about(each, is_advisory=True) for each in templates),
        ],
        warning_levels=config.warnings or {},
        hosts_file=inventory.hosts_file,
        paths=inventory.paths,
        sources=inventory.sources,
    )


def _read_config(source: Source) -> RawProject:
    document: object = {} if source.data is None else source.data
    try:
        return convert(document, RawProject)
    except msgspec.ValidationError as exc:
        if "watch" in (sections := as_dict(document)):
            document = {**sections, "watch": without_addresses(sections["watch"])}
        errors = map(_misplaced_key_hint, violations(document, RawProject, templates=False))
        problems = [source.problem(error.message, error.path, key=error.key) for error in errors]
        raise ConfigError(sort_problems(problems)) from exc


def _check_warning_names(names: Iterable[str], source: Source) -> None:
    errors = {name: error for name in names if (error := unknown_warning(name))}
    if errors:
        raise ConfigError(
            [source.problem(error, ("warnings", name), key=True) for name, error in errors.items()]
        )


def _misplaced_key_hint(violation: Violation) -> Violation:
    """Explain where a misplaced key belongs."""
    match violation.path:
        case ("hosts" | "groups" | "hosts_file" | "vars_dir" as key,):
            return violation._replace(message=f"unknown key {key!r}: it belongs under 'inventory'")
        case ("inventory",):
            hint = "list machines under 'hosts', or name a file as in {hosts_file: hosts}"
            return violation._replace(message=f"must be a map: {hint}")
        case ("inventory", "groups", _, "hosts"):
            message = "unknown key 'hosts': list the group under each host's 'groups' instead"
            return violation._replace(message=message)
        case ("inventory", "groups", _, "groups"):
            return violation._replace(message="unknown key 'groups': list them under 'children'")
        case ("inventory", "group_vars" | "host_vars" as key):
            message = f"unknown key {key!r}: 'vars_dir: .' reads the folders next to {CONFIG_NAME}"
            return violation._replace(message=message)
        case ("inventory", "groups", _, key) if key not in ("vars", "children"):
            return violation._replace(message=f"unknown key {key!r}: variables go under 'vars'")
        case (*_, "become_password" as key) if violation.key:
            hint = "it belongs under the 'vars' of a host, a group or the inventory"
            return violation._replace(message=f"unknown key {key!r}: {hint}")
        case ("warnings",) | ("warnings", "ignore" | "warn" | "error"):
            form = "write a line 'NAME: ignore', 'NAME: warn' or 'NAME: error' for each warning"
            return violation._replace(message=f"{form}, directly under 'warnings'")
        case _:
            return violation


def no_inventory_message(project: Project) -> str:
    """Return a message saying that the project has no inventory, and how to add one."""
    path = project.folder / CONFIG_NAME
    if path.exists():
        cause, fix = "has no inventory", "add others"
    else:
        cause, fix = "was not found", "change to your project's folder, or add others"
    return (
        f"{CONFIG_NAME} {cause}, so the target is this machine; {fix} to {path}: "
        "inventory: {hosts: [{name: lobby, address: 10.0.4.3}]}"
    )


def split_selectors(selectors: Sequence[str]) -> list[str]:
    """Return the names in the values of ``-t``. Raises :class:`ConfigError` if all are empty."""
    names = [name.strip() for text in selectors for name in text.split(",") if name.strip()]
    if selectors and not names:  # an empty shell variable must not select every machine
        raise ConfigError("-t is empty: to select all targets, omit it or pass -t all")
    return names


def names_controller(selectors: Sequence[str]) -> bool:
    """Return whether one of the selectors is a name of the controller, and not just ``all``."""
    names = split_selectors(selectors)
    return any(name.lower() in (*_LOCAL_NAMES, _CONTROLLER) for name in names)


def host_selector(project: Project, name: str) -> str:
    """Return the selector for exactly one host, even if a group has the same name."""
    is_controller = project.has_inventory and name == LOCALHOST.name
    return HOST_PREFIX + name if is_controller or name == "all" or name in project.groups else name


def select(project: Project, selectors: Sequence[str], *, allow_empty: bool = False) -> list[Host]:
    """Return the targets that ``-t`` selects, in order and without duplicates; by default all.

    A selector is a comma-separated list of groups, targets, patterns and ``all``. ``!NAME``
    excludes targets, wherever it stands. ``local`` or ``localhost`` alone selects the controller,
    which is also the default without an inventory. A group wins over a host of its name, which
    ``host:NAME`` selects. ``allow_empty`` accepts empty groups, and an empty result.
    """
    names = split_selectors(selectors)
    if names and all(name.lower() in _LOCAL_NAMES for name in names):
        declared = [host for host in project.hosts if host.name in names]
        return declared or [LOCALHOST]
    if not project.has_inventory:
        if names := [name for name in names if name not in ("all", _CONTROLLER)]:
            raise ConfigError(f"unknown target {names[0]!r}: {no_inventory_message(project)}")
        return [LOCALHOST]
    selection = parse_selection(project, names)
    included = _named_hosts(project, selection.included, allow_empty=allow_empty)
    excluded = _named_hosts(project, selection.excluded, allow_empty=True)
    chosen = [host for name, host in included.items() if name not in excluded]
    if not chosen and not allow_empty:
        raise ConfigError(f"-t {','.join(names)} excludes every target that it selects")
    return chosen


def split_by_service(
    project: Project, selectors: Sequence[str], hosts: Sequence[Host]
) -> tuple[list[Host], list[Host]]:
    """Split the selected ``hosts`` into those to work on, and those left out as out of service.

    Only a selector that is a host's exact name overrides its mark, and no group or pattern does.
    """
    named = {
        candidate
        for name in split_selectors(selectors)
        if name != "all" and name not in project.groups
        for candidate in (name, name.removeprefix(HOST_PREFIX))
    }
    left_out = {host.name: host for host in hosts if host.out_of_service and host.name not in named}
    return [host for host in hosts if host.name not in left_out], list(left_out.values())


def service_warnings(left_out: Sequence[Host], *, is_everyone: bool) -> list[NamedWarning]:
    """Return the one line that mentions the hosts that are out of service, if there are any."""
    if not left_out:
        return []
    hosts = first_few([f"{host.name} ({host.out_of_service})" for host in left_out])
    lead = "nothing to do, as every selected target is" if is_everyone else "left out, as"
    return [Warn.TARGET_LEFT_OUT.saying(f"{lead} out of service: {hosts}", is_advisory=True)]


def select_in_service(
    project: Project, selectors: Sequence[str], warn: Callable[[NamedWarning], None]
) -> list[Host]:
    """Like :func:`select`, for a command that contacts the hosts. The result may be empty."""
    hosts, left_out = split_by_service(project, selectors, select(project, selectors))
    for warning in service_warnings(left_out, is_everyone=not hosts):
        warn(warning)
    return hosts


def parse_selection(project: Project, names: Sequence[str]) -> Selection:
    """Split names into those that include targets and those that exclude them."""
    return Selection.parse(names, [*project.groups, *(host.name for host in project.hosts)])


def _named_hosts(project: Project, names: Sequence[str], *, allow_empty: bool) -> dict[str, Host]:
    """Return the hosts of all ``names``, or raise :class:`ConfigError` if a name matches nothing.

    That holds for exclusions too, since a misspelt one would leave its machine selected.
    """
    found: dict[str, Host] = {}
    problems: list[Problem] = []
    for name in names:
        hosts = _matching_hosts(project, name)
        if not hosts and not (allow_empty and (name == "all" or name in project.groups)):
            problems.append(Problem(_no_match_message(project, name)))
        for host in hosts:
            found.setdefault(host.name, host)
    if problems:
        raise ConfigError(problems)
    return found


def _matching_hosts(project: Project, name: str) -> list[Host]:
    """Return the hosts of one name, trying it as a group, as a host, and then as a pattern."""
    if name == "all":
        return project.hosts
    if name in project.groups:
        return [host for host in project.hosts if name in host.groups]
    for candidate in (name, name.removeprefix(HOST_PREFIX)):
        if hosts := [host for host in project.hosts if host.name == candidate]:
            return hosts
    if is_pattern(name):
        return [host for host in project.hosts if matches_any(name, [host.name, *host.groups])]
    return [LOCALHOST] if name == _CONTROLLER else []


def _no_match_message(project: Project, name: str) -> str:
    if name == "all":
        return f"the inventory in {CONFIG_NAME} has no hosts"
    if name in project.groups:
        return f"the group {name!r} has no targets: no host lists it under groups"
    if name.startswith("@"):
        return (
            f"unknown target or group {name!r}: no file is read, so list the names, as in "
            """-t "$(paste -sd, FILE)"; to repeat the targets that failed, run 'preflight retry'"""
        )
    if name.startswith("&") or ":&" in name:
        return (
            f"unknown target or group {name!r}: & does not intersect groups, so exclude the other "
            "machines, as in 'web,!south', or give the machines a group of their own"
        )
    if ":" in name.removeprefix(HOST_PREFIX) or name.startswith("~"):
        return f"unknown target or group {name!r}: combine names as in 'lobby*,!lobby-2'"
    listing = ": preflight inventory list shows their names"
    if is_pattern(name):
        return f"no target or group matches {name!r}{listing}"
    if owner := next((host.name for host in project.hosts if name and host.address == name), ""):
        return f"unknown target or group {name!r}: that is an address; did you mean {owner!r}?"
    known = [*project.groups, *(host.name for host in project.hosts)]
    return f"unknown target or group {name!r}{did_you_mean(name, known) or listing}"


def merge_vars(
    project: Project,
    host: Host,
    playbook: Mapping[str, object],
    overrides: Sequence[str],
    role_defaults: Collection[str] = (),
) -> dict[str, object]:
    """Return a host's variables. Maps are merged key by key; other values are replaced.

    Precedence, lowest first: project, inventory, the host's groups in order, the host,
    ``preflight.project`` and ``preflight.environment``, the playbook, ``-e``.

    A variable from Ansible Vault is left out, unless it must hide one of the ``role_defaults``.
    """
    merged: dict[str, object] = {}
    for _, layer in layers_of(project, host):
        merge_into(merged, layer)
    merge_into(merged, playbook)
    for text in overrides:
        merge_into(merged, parse_override(text, merged))
    for name in project.variables.encrypted.difference(role_defaults):
        if merged.get(name) == ENCRYPTED:
            del merged[name]
    return merged


def layers_of(project: Project, host: Host) -> list[tuple[str, Mapping[str, object]]]:
    """Return a host's named variable layers from the project, lowest precedence first."""
    metadata = {"project": project.project, "environment": project.environment}
    layers = [("project", project.vars), *project.variables.of(host)]
    if project.variables.encrypted and (stand_ins := _stand_ins(project, layers)):
        layers.append(("project", stand_ins))
    return [*layers, ("preflight", {"preflight": metadata})]


def _stand_ins(
    project: Project, layers: Iterable[tuple[str, Mapping[str, object]]]
) -> dict[str, object]:
    """Return the project's ``vars`` that replace values from Ansible Vault.

    The project's ``vars`` normally have the lowest precedence, but here they win. Ansible does not
    read ``preflight.yml``, so a replacement there does not affect Ansible's runs.
    """
    merged: dict[str, object] = {}
    for _, layer in layers:
        merge_into(merged, layer)
    stand_ins: dict[str, object] = {}
    for path in encrypted_paths(merged):
        if (value := value_at(project.vars, path)) is not None:
            for key in reversed(path):
                value = {key: value}
            merge_into(stand_ins, as_dict(value))
    return stand_ins
