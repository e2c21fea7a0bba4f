"""``demo``: open the demo fleet, run the built-in playbook, or play a recorded scenario."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from typing import TYPE_CHECKING

from preflight.errors import ConfigError
from preflight_tui.command.parser import Parser
from preflight_tui.command.shared.flags import CONSOLE_FLAGS, add_run_flags
from preflight_tui.command.shared.running import in_console

if TYPE_CHECKING:
    from preflight.request import Request

HELP_FLAGS = ("--probe", "--probe-mode", *CONSOLE_FLAGS, "--debug", "-h", "--help")
SCENARIOS = (  # importing them would slow the start
    "green, running, failures, stopping, killed, finished-first, lost, plugins, no-plugins, "
    "hostile, fleet, wire, review"
)
_DISPLAY_FLAGS = {"output", "color", "ascii", "theme"}


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "scenario",
        nargs="?",
        default="",
        metavar="SCENARIO",
        help=f"play a recorded run instead: {SCENARIOS}",
    )
    parser.add_argument(
        "--probe",
        type=float,
        metavar="SECONDS",
        help="run a harmless playbook with a slow task instead, to try a cancel",
    )
    parser.add_argument(
        "--probe-mode",
        choices=("polite", "late", "stubborn"),
        help="how the slow task reacts to a cancel",
    )
    add_run_flags(parser)
    parser.epilog = (
        "The tour needs the console: preflight-tui demo. As text, or with a flag of apply "
        "such as --verbose or --timeout, demo runs the harmless playbook."
    )


def usage_error(args: Namespace) -> str:
    """Return a usage error, or an empty string if the arguments are valid."""
    return (
        "--cluster does not apply here: the demo runs only on this machine" if args.cluster else ""
    )


def run(args: Namespace) -> int:
    """Open the fleet in the console. A scenario or a flag for a run selects those instead."""
    use_console = in_console.should_open(args)
    if args.scenario:
        lines = scenario_lines(args.scenario)
        if use_console:
            return in_console.scene(args.scenario, args)
        from preflight_tui.command.shared.formats.event_output import print_record

        return print_record(lines, args)
    if use_console:
        return in_console.run(args) if _has_run_flags(args) else _open_fleet(args)
    from preflight_tui.command.shared.running.execution import run_request

    return run_request(_request(args), args)


def _has_run_flags(args: Namespace) -> bool:
    parser = Parser("demo", "")
    add_arguments(parser)
    defaults = vars(parser.parse_args([]))
    return any(getattr(args, name) != defaults[name] for name in defaults.keys() - _DISPLAY_FLAGS)


def _open_fleet(args: Namespace) -> int:
    from preflight.history.past_runs import demo_fleet_folder
    from preflight_tui.demo import fleet

    fleet.install(demo_fleet_folder())
    return in_console.tour(args)


def _request(args: Namespace) -> Request:
    from preflight.history.past_runs import demo_folder
    from preflight.plugins.discovery import PluginSearch
    from preflight.request import Request
    from preflight_tui.demo import playbook as demo

    playbook = demo.install_project(demo_folder())
    overrides = demo.overrides(playbook)
    if args.probe is not None:
        overrides.append(f"probe_seconds={args.probe:g}")
    if args.probe_mode:
        overrides.append(f"probe_mode={args.probe_mode}")
    return Request(
        playbook=playbook,
        overrides=overrides,
        plugins=PluginSearch(extra=[demo.plugin_folder()], only_extra=True),
        trace_wire=playbook.parent / "wire.ndjson",  # shown on the console's wire screen
    )


def scenario_lines(name: str) -> list[bytes]:
    """Return a scenario's events as NDJSON lines. Raise :class:`ConfigError` if it is unknown."""
    from preflight_tui.demo.scenes import SCENES  # slow to import, and rarely needed

    if name not in SCENES:
        raise ConfigError(f"unknown scenario {name!r}; choose from {', '.join(SCENES)}")
    return SCENES[name]().lines
