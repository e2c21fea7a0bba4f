"""``screenshot``: capture the screens of targets."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from functools import partial
from importlib.util import find_spec
from pathlib import Path

from msgspec import structs

from preflight.engine.queries import resolve_hosts_for_sudo
from preflight.errors import ConfigError
from preflight.project.inventory.loader import find_project
from preflight.records.gallery import Gallery
from preflight_tui.command.shared.credentials.host_keys import announce_new_keys
from preflight_tui.command.shared.credentials.prompts import make_prompter
from preflight_tui.command.shared.credentials.sudo_queries import with_sudo_questions
from preflight_tui.command.shared.flags import (
    add_concurrency_flag,
    add_output_flags,
    add_targets_argument,
    duration,
)
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.command.shared.terminal.printing import print_json, print_table, print_warning
from preflight_tui.views.text.sanitize import plain

_DEFAULT_TIMEOUT_S = 120.0


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_targets_argument(parser)
    add = parser.add_argument
    add("--dir", type=Path, metavar="DIR", help="save here (default: .preflight/screenshots)")
    add_concurrency_flag(parser, default=16)
    add(
        "--timeout",
        type=duration,
        metavar="TIME",
        help="time limit for each target (default: 2m)",
    )
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Capture the screens. Return 1 if any capture failed."""
    if find_spec("PIL") is None:
        raise ConfigError(
            "screenshots need Pillow, which a bundle does not include: install preflight-tui"
        )
    from preflight.screenshots.collect import take_screenshots

    project = find_project(Path.cwd())
    selectors = [*args.targets, *args.target]
    warn = partial(print_warning, project.warning_policy)
    hosts = resolve_hosts_for_sudo(project, selectors, make_prompter(args), warn)
    default = Gallery.of_project(project.folder)
    gallery = Gallery(args.dir.absolute()) if args.dir else default
    concurrency = args.concurrency or len(hosts)
    taking = take_screenshots(
        project,
        hosts,
        gallery,
        concurrency=concurrency,
        within_s=_DEFAULT_TIMEOUT_S if args.timeout is None else args.timeout,
        has_own_timeout=args.timeout is not None,
    )
    with announce_new_keys(args):
        shots = run_until_signal(with_sudo_questions(args, taking))
    if args.output == "json":
        entries = [
            structs.asdict(shot)
            | {
                "status": shot.status,
                "file": "" if shot.error else str(gallery.image_path(shot.target)),
            }
            for shot in shots
        ]
        print_json({"contact_sheet": str(gallery.sheet), "screenshots": entries})
    else:
        rows = [(shot.target, shot.status, shot.summary) for shot in shots]
        print_table(("target", "status", "screen"), rows, wrap=True)
        print(f"contact sheet: {plain(str(gallery.sheet))}")
    return 1 if any(shot.error for shot in shots) else 0
