"""``action fetch``: download remote actions for offline use."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from functools import partial
from pathlib import Path

from preflight.engine.queries import read_action
from preflight.errors import ConfigError, Problem
from preflight.modules import BUILTINS
from preflight.project.actions import Remotes, find_action
from preflight.project.playbook.loader import read_playbook
from preflight.project.root import project_folder
from preflight_tui.command.shared.flags import add_output_flags
from preflight_tui.command.shared.running.fetching import make_fetcher
from preflight_tui.command.shared.terminal.printing import print_error, print_records

_PLAYBOOK_SUFFIXES = (".yml", ".yaml")


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument(
        "names",
        nargs="+",
        metavar="ACTION|PLAYBOOK",
        help="an action to fetch with its dependencies, or a playbook whose actions to fetch",
    )
    parser.add_argument(
        "--update",
        action="store_true",
        help="pin the current commits of tags and branches",
        lifts_safeguard=True,
    )
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Fetch the missing actions, and print the commit of each."""
    fetch = make_fetcher(args, update=args.update)
    folders: dict[str, Path] = {}

    def fetch_once(ref: str, project: Path) -> Path:
        if ref not in folders:
            folders[ref] = fetch(ref, project)
        return folders[ref]

    problems: list[Problem] = []
    for ref_or_path in args.names:
        try:
            problems += _fetch(ref_or_path, fetch_once)
        except ConfigError as exc:
            problems += exc.problems
    rows: list[dict[str, object]] = [
        {"uses": ref, "commit": folder.name.rpartition("@")[2]} for ref, folder in folders.items()
    ]
    if rows or args.output == "json":
        print_records(rows, args)
    if problems:
        raise ConfigError(problems)
    if not rows:
        print_error("no remote actions to fetch")
    return 0


def _fetch(ref_or_path: str, remotes: Remotes) -> list[Problem]:
    """Fetch everything that an action or playbook uses, and return the playbook's problems."""
    is_playbook = ref_or_path.endswith(_PLAYBOOK_SUFFIXES) and "@" not in ref_or_path
    start = Path(ref_or_path) if is_playbook else Path.cwd()
    project = project_folder(start)
    if is_playbook:
        find = partial(find_action, project=project, remotes=remotes, start=start)
        return read_playbook(Path(ref_or_path), builtins=BUILTINS, find_action=find)[1]
    read_action(ref_or_path, project, remotes, start)
    return []
