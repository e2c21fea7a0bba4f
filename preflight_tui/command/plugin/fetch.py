"""``plugin fetch``: download Git plugins and dependencies for offline use."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.engine.queries import find_plugins
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.loader import find_project
from preflight_tui.command.plugin.common import install_dependencies
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.running.fetching import make_fetcher
from preflight_tui.command.shared.terminal.printing import print_error, print_records


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument("names", nargs="*", metavar="PLUGIN", help="plugins (default: all)")
    parser.add_argument(
        "--update", action="store_true", help="pin the commit that each tag or branch has now"
    )
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Fetch the plugins of preflight.yml, and install the dependencies of all plugins."""
    project = find_project(Path.cwd())
    fetch = make_fetcher(args, update=args.update, kind="plugin")
    rows: list[dict[str, object]] = []
    for name, ref in project.plugins.items():
        if name in args.names or not args.names:
            commit = fetch(ref, project.folder).name.rpartition("@")[2]
            rows.append({"name": name, "from": ref, "commit": commit})
    discovery = find_plugins(PluginSearch(), project=project.folder)
    for name in args.names or sorted(discovery.names):
        install_dependencies(discovery.named(name)[0])
    if rows or args.output == "json":
        print_records(rows, args)
    else:
        print_error("no Git plugins to fetch; the dependencies are installed")
    return 0
