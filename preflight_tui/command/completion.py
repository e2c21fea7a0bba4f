"""``completion``: tab completion for shells.

The shell scripts call this command on every Tab. If it prints nothing, they complete file names.
"""

from __future__ import annotations

from argparse import REMAINDER, SUPPRESS, Action, ArgumentParser, Namespace
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from preflight.errors import ConfigError
from preflight_tui.command.parser import Parser, build_parser
from preflight_tui.command.registry import resolve_command
from preflight_tui.views.text.sanitize import plain

_SCRIPTS = Path(__file__).parent / "completion_scripts"
_SHELLS = ("bash", "zsh", "fish", "powershell")

Candidates = Iterable[tuple[str, str]]
"""Possible completions, each with its description."""


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.add_argument("shell", choices=_SHELLS, help="the shell to print a completion script for")
    parser.add_argument("--for", dest="line", nargs=REMAINDER, help=SUPPRESS)


def run(args: Namespace) -> int:
    """Print the completion script or, when that script calls, the candidates."""
    if args.line is None:
        print((_SCRIPTS / args.shell).read_text(encoding="utf-8").rstrip())
        return 0
    words: list[str] = args.line or [""]
    if args.shell == "powershell":
        words[-1] = words[-1].removeprefix("_")
    with suppress(ConfigError):  # the command reports the error when it is run
        for word, description in complete(words):
            print(f"{plain(word)}\t{plain(description)}")
    return 0


def complete(words: Sequence[str]) -> Candidates:
    """Return completions for the last of ``words``, which exclude the program name."""
    *before, prefix = words
    command, path, before = resolve_command([word for word in before if word != "--no-ui"])
    if command.subcommands:
        summaries = [(name, child.summary) for name, child in command.subcommands.items()]
        candidates: Candidates = [] if before else summaries
    else:
        # Only bash splits --flag=value into three words.
        before = [word for word in before if word != "="]
        prefix = "" if prefix == "=" else prefix
        candidates = _argument_candidates(build_parser(command, path), before, prefix)
    return [candidate for candidate in candidates if candidate[0].startswith(prefix)]


def _argument_candidates(parser: Parser, before: Sequence[str], prefix: str) -> Candidates:
    options = parser.options
    flag, equals, value = prefix.partition("=")
    if equals and flag in options:
        return [
            (f"{flag}={word}", description) for word, description in _values(options[flag], value)
        ]
    last = options.get(before[-1]) if before else None
    if last is not None and last.nargs != 0:
        return _values(last, prefix)
    if prefix.startswith("-"):
        return [(word, action.help or "") for word, action in options.items()]
    positionals = parser.positionals
    return _values(positionals[-1], prefix) if positionals else ()


def _values(action: Action, prefix: str) -> Candidates:
    """Return an argument's possible values, or nothing for files and free text."""
    if action.choices is not None:
        return [(str(choice), "") for choice in action.choices]
    if action.metavar in ("NAMES", "TARGET"):
        head, comma, _ = prefix.rpartition(",")
        return [(f"{head}{comma}{name}", description) for name, description in _targets()]
    provider = _PROVIDERS.get(str(action.metavar))
    return provider() if provider is not None else ()


def _targets() -> Candidates:
    from preflight.project.inventory.loader import find_project

    project = find_project(Path.cwd())
    yield from ((host.name, host.address) for host in project.hosts)
    yield from ((group, "group") for group in project.groups)


def _actions() -> Candidates:
    from preflight.engine.queries import find_actions
    from preflight.project.root import project_folder

    return [(name, "") for name in find_actions(project_folder(Path.cwd()), Path.cwd())]


def _plugins() -> Candidates:
    from preflight.engine.queries import find_plugins
    from preflight.plugins.discovery import PluginSearch

    return [(plugin.name, str(plugin.path)) for plugin in find_plugins(PluginSearch()).plugins]


def _secrets() -> Candidates:
    from preflight.project.inventory.loader import find_project

    entries = find_project(Path.cwd()).secrets.entries or {}
    return [(name, entry.file) for name, entry in entries.items()]


def _runs() -> Candidates:
    """Yield the runs of the current project, newest first."""
    from preflight.history.past_runs import project_runs

    for run in project_runs(Path.cwd()):
        mode, playbook = (run.started.mode, run.started.playbook) if run.started else ("", "")
        status = run.finished.status if run.finished else "unfinished"
        yield run.run_id, f"{mode} {playbook}: {status}"


_PROVIDERS: dict[str, Callable[[], Candidates]] = {
    "ACTION": _actions,
    "ACTION|PLAYBOOK": _actions,
    "NAME|PATH": _plugins,
    "PLUGIN": _plugins,
    "RUN": _runs,
    "SECRET": _secrets,
}
"""The source of candidates for each metavar."""
