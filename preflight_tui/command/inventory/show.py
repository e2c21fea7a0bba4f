"""``inventory show``: show a target's route and the origin of its variables."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace

import msgspec

from preflight.engine.queries import describe_route
from preflight.errors import ConfigError, PreflightError
from preflight.events.masking import MASK
from preflight.events.masking.names import is_sensitive_name
from preflight.parsing.nested import as_dict, as_list
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import host_selector, layers_of, select
from preflight.project.variables import Origin, explain
from preflight.templating.scope import REFERENCE
from preflight_tui.command.inventory.list import project_with_inventory
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.terminal.printing import (
    print_error,
    print_json,
    print_line,
    print_table,
)


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument("target", metavar="TARGET", help="the target's name")
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Print each variable with its value, its layer, and the values that it overrides."""
    project = project_with_inventory()
    is_host = any(host.name == args.target for host in project.hosts)
    hosts = select(project, [host_selector(project, args.target) if is_host else args.target])
    if len(hosts) != 1:
        raise ConfigError(f"{args.target!r} matches {len(hosts)} targets: specify exactly one")
    (host,) = hosts
    variables = [_masked(variable) for variable in explain(layers_of(project, host))]
    route, error = _route(host)
    if args.output == "json":
        fields = {"groups": host.groups, "way": route, "error": error, "vars": variables}
        print_json({**host.names(), **fields})
        return 0
    way = f"{host.transport}: {' > '.join(route)}" if route else host.transport
    print_line(f"{host.name} ({way})")
    if error:
        print_error(f"{host.name}: {error}")
    print_table(
        ["variable", "value", "from", "overrides"],
        [
            [
                variable.name,
                _text(variable.value),
                variable.layer,
                ", ".join(f"{layer}: {_text(value)}" for layer, value in variable.over),
            ]
            for variable in variables
        ],
    )
    return 0


def _masked(variable: Origin) -> Origin:
    """Mask a variable's passwords, in its value and in those that it overrides."""
    is_sensitive = any(map(is_sensitive_name, variable.name.split(".")))
    return msgspec.structs.replace(
        variable,
        value=_mask(variable.value, is_sensitive),
        over=[(layer, _mask(value, is_sensitive)) for layer, value in variable.over],
    )


def _mask(value: object, is_sensitive: bool) -> object:
    """Mask whatever is below a key such as ``password``. A reference to a secret is shown."""
    if entries := as_dict(value):
        return {
            key: _mask(item, is_sensitive or is_sensitive_name(str(key)))
            for key, item in entries.items()
        }
    if items := as_list(value):
        return [_mask(item, is_sensitive) for item in items]
    is_reference = isinstance(value, str) and value.startswith(REFERENCE)
    return MASK if is_sensitive and value and not is_reference else value


def _route(host: Host) -> tuple[list[str], str]:
    try:
        return describe_route(host), ""
    except PreflightError as exc:
        return [], exc.message


def _text(value: object) -> str:
    return value if isinstance(value, str) else msgspec.json.encode(value).decode()
