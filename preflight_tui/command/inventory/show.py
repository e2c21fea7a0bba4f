"""``inventory show``: show a target's route and the origin of its variables."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace

import msgspec

from preflight.engine.queries import describe_route
from preflight.errors import ConfigError, PreflightError
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import host_selector, layers_of, select
from preflight.project.variables import explain
from preflight_tui.command.inventory.list import project_with_inventory
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.printing import print_error, print_json, print_line, print_table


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
    host, variables = hosts[0], explain(layers_of(project, hosts[0]))
    route, error = _route(host)
    if args.output == "json":
        fields = {"groups": host.groups, "way": route, "error": error, "vars": variables}
        print_json({**host.names(), **fields})
        return 0
    print_line(f"{host.name} ({host.transport}{': ' * bool(route)}{' > '.join(route)})")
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


def _route(host: Host) -> tuple[list[str], str]:
    try:
        return describe_route(host), ""
    except PreflightError as exc:
        return [], exc.message


def _text(value: object) -> str:
    return value if isinstance(value, str) else msgspec.json.encode(value).decode()
