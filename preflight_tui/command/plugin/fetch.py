"""``plugin fetch``: download Git plugins and dependencies for offline use."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.engine.queries import find_plugins
from preflight.errors import ConfigError, Problem
from preflight.plugins.discovery import PluginSearch
from preflight.plugins.requirements import find_uv, has_dependencies
from preflight.project.inventory.loader import find_project
from preflight.warnings import Warn
from preflight_tui.command.plugin.common import install_dependencies
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.running.fetching import make_fetcher
from preflight_tui.command.shared.terminal.printing import print_error, print_records, print_warning


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument("names", nargs="*", metavar="PLUGIN", help="plugins (default: all)")
    parser.add_argument(
        "--update",
        action="store_true",
        help="pin the commit that each tag or branch has now",
        lifts_safeguard=True,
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
    names = args.names or sorted({plugin.name for plugin in discovery.plugins})
    plugins = [discovery.named(name)[0] for name in names]
    failures: list[Problem] = []
    without_uv: list[str] = []
    for plugin in plugins:  # one failure must not keep the others from being installed
        try:
            install_dependencies(plugin)
        except ConfigError as exc:
            failures += exc.problems
            continue
        if find_uv() is None and has_dependencies(plugin.path):
            without_uv.append(plugin.name)
    if without_uv:  # this is no error, since the plugins' own Python may have the packages
        text = (
            f"the dependencies of {', '.join(without_uv)} were not installed: install uv, "
            "or install them yourself for the Python in the plugin's #! line"
        )
        try:
            print_warning(project.warning_policy, Warn.PLUGIN_NEEDS_UV.saying(text))
        except ConfigError as exc:  # the project has made this warning an error
            failures += exc.problems
    if failures:
        raise ConfigError(failures)
    if rows or args.output == "json":
        print_records(rows, args)
    elif not without_uv:
        print_error("no Git plugins to fetch; the dependencies are installed")
    return 0
