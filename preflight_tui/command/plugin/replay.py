"""``plugin replay``: replay a wire trace against a plugin."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from preflight.errors import ConfigError
from preflight.events.masking import MASK
from preflight.plugins.exec_errors import describe_start_error
from preflight.plugins.verify.driver import kill_all
from preflight.plugins.verify.replay import Difference, Recording, read_recordings, replay
from preflight_tui.command.plugin.common import install_dependencies, resolve_plugin
from preflight_tui.command.shared.flags import add_output_flags, add_plugin_flags
from preflight_tui.command.shared.signals import interrupt_on_termination
from preflight_tui.command.shared.terminal.printing import print_json, print_line
from preflight_tui.views.text.sanitize import plain


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument("file", type=Path, metavar="FILE", help="a file written by --trace-wire")
    parser.add_argument("--plugin", required=True, metavar="NAME|PATH", help="the plugin to test")
    parser.add_argument(
        "--contact-device",
        action="store_true",
        help="allow a device's trace: this sends commands to the real device",
        lifts_safeguard=True,
    )
    add_plugin_flags(parser)
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Replay the trace. Return 1 at the first difference."""
    plugin = resolve_plugin(args.plugin, args)
    path = plugin.path.absolute()
    if not path.is_file():
        raise ConfigError(f"--plugin {args.plugin}: file not found")
    recordings = read_recordings(args.file, plugin.name)
    if not args.contact_device:
        _refuse_devices(recordings)
    command, environment = install_dependencies(plugin)
    interrupt_on_termination()
    for recording in recordings:
        try:
            difference = replay(command, environment, recording)
        except OSError as exc:
            raise ConfigError(describe_start_error(exc, path)) from exc
        finally:
            kill_all()
        if difference is not None:
            _show_difference(args, difference)
            return 1
    count = sum(len(recording.entries) for recording in recordings)
    if args.output == "json":
        print_json({"frames": count, "processes": len(recordings), "difference": None})
    else:
        print_line(f"no difference: {count} frames of {len(recordings)} processes")
    return 0


def _refuse_devices(recordings: list[Recording]) -> None:
    """A plugin talks to a device by itself, so the trace cannot stand in for it."""
    for recording in recordings:
        if address := recording.device_address:
            device = plain(f"{recording.target} ({address})")
            problem = f"the plugin would repeat the recorded commands on the real device {device}"
            raise ConfigError(f"{problem}: add --contact-device if that is intended")


def _show_difference(args: Namespace, difference: Difference) -> None:
    if args.output == "json":
        print_json({"difference": difference})
        return
    print_line(f"{args.file}:{difference.line}: {difference.summary}")
    print_line(f"  recorded: {plain(difference.then) or '-'}")
    print_line(f"  actual:   {plain(difference.now) or '-'}")
    if difference.masked_line:
        print_line(
            f"line {difference.masked_line} holds a masked secret, so the plugin received {MASK} "
            "in its place, which may be the cause: put the value into a copy of the trace"
        )
