"""``completion``: tab completion for shells.

The shell scripts call this command on every Tab. If it prints nothing, they complete file names.
"""

from __future__ import annotations

import os
import re
from argparse import REMAINDER, SUPPRESS, Action, ArgumentParser, Namespace
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from preflight.errors import ConfigError
from preflight_tui.command.parser import Parser, build_parser
from preflight_tui.command.registry import COMMANDS, resolve_command
from preflight_tui.views.text.sanitize import plain

_SCRIPTS = Path(__file__).parent / "completion_scripts"
_SHELLS = ("bash", "zsh", "fish", "powershell")
_SPECIAL = r"[^\w@%+=:,./-]"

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
    else:
        words = [re.sub(r"\\(.)", r"\1", word) for word in words]
    with suppress(ConfigError):  # the command reports the error when it is run
        for word, description in complete(words):
            print(f"{_quoted(plain(word), args.shell)}\t{plain(description)}")
    return 0


def _quoted(word: str, shell: str) -> str:
    """Quote a word for the shells that insert it as it is. zsh and fish quote by themselves."""
    if shell == "bash":
        return re.sub(_SPECIAL, r"\\\g<0>", word)
    if shell == "powershell" and re.search(_SPECIAL, word.replace(os.sep, "/")):
        return "'" + re.sub("['\u2018-\u201b]", r"\g<0>\g<0>", word) + "'"
    return word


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
    if "--" not in before:  # after it, no word is a flag
        flag, equals, value = prefix.partition("=")
        if equals and flag in options:
            return _after(f"{flag}=", _values(options[flag], before, value))
        last = options.get(before[-1]) if before else None
        if last is not None and last.nargs != 0:
            return _values(last, before, prefix)
        if prefix.startswith("-"):
            return [(word, action.help or "") for word, action in options.items()]
    if parser.prog == "help":
        return _topics()
    positionals = parser.positionals
    return _values(positionals[-1], before, prefix) if positionals else ()


def _values(action: Action, before: Sequence[str], prefix: str) -> Candidates:
    """Return an argument's possible values, or nothing for files and free text."""
    if action.choices is not None:
        # The metavar of --output leaves out the choices that have no effect on the command.
        listed = action.metavar.split("|") if isinstance(action.metavar, str) else action.choices
        return [(str(choice), "") for choice in listed]
    name = action.option_strings[-1] if action.option_strings else f"{action.metavar}"
    tags = partial(_tags, before)
    if provider := {**_LISTS, "--tags": tags, "--skip-tags": tags}.get(name):
        head, comma, _ = prefix.rpartition(",")
        return _after(head + comma, provider())
    return _PROVIDERS.get(name, tuple)()


def _after(head: str, candidates: Candidates) -> Candidates:
    return [(head + word, description) for word, description in candidates]


def _targets() -> Candidates:
    from preflight.project.inventory.loader import find_project

    project = find_project(Path.cwd())
    yield from ((host.name, host.address) for host in project.hosts)
    yield from ((group, "group") for group in project.groups)


def _selectors() -> Candidates:
    return [*_targets(), ("all", "every target")]


def _waves() -> Candidates:
    from preflight.project.rollout import REST

    return [*_targets(), (REST, "all other targets")]


def _warnings() -> Candidates:
    from preflight.warnings import Warn

    return [(name, "warning") for name in sorted(Warn)]


def _playbooks() -> Candidates:
    from preflight.project.playbook.discovery import find_playbooks
    from preflight.project.root import project_folder

    paths = find_playbooks(project_folder(Path.cwd()))
    return [(os.path.relpath(path), "playbook") for path in paths]


def _tags(before: Sequence[str]) -> Candidates:
    """Return the tags of the playbooks on the line, or else of all playbooks of the project."""
    from preflight.modules import BUILTINS
    from preflight.project.actions import find_action
    from preflight.project.actions.remote import locate  # it never fetches
    from preflight.project.playbook.loader import read_playbook
    from preflight.project.root import project_folder

    playbooks = [path for path, _ in _playbooks()]
    named = [word for word in before if word.endswith((".yml", ".yaml")) and os.path.isfile(word)]
    tags: set[str] = set()
    for path in map(Path, named or playbooks):
        folder = path.resolve().parent
        find = partial(find_action, project=project_folder(folder), remotes=locate, start=folder)
        with suppress(ConfigError):
            playbook, _ = read_playbook(path, builtins=BUILTINS, find_action=find)
            tags.update(tag for task in playbook.tasks for tag in task.tags)
    return [(tag, "tag") for tag in sorted(tags)]


def _topics() -> Candidates:
    from preflight_tui.command.shared.docs.manual import pages

    commands = {name: command.summary for name, command in COMMANDS.items()}
    return [*(dict(pages()) | commands).items(), *_warnings()]


def _scenarios() -> Candidates:
    from preflight_tui.command.demo import SCENARIOS

    return [(name, "") for name in SCENARIOS.split(", ")]


def _actions() -> Candidates:
    from preflight.engine.queries import find_actions
    from preflight.project.root import project_folder

    return [(name, "") for name in find_actions(project_folder(Path.cwd()), Path.cwd())]


def _plugins() -> Candidates:
    from preflight.engine.queries import find_plugins
    from preflight.plugins.discovery import PluginSearch

    return [(plugin.name, str(plugin.path)) for plugin in find_plugins(PluginSearch()).plugins]


def _modules() -> Candidates:
    from preflight.modules import BUILTINS

    return (dict.fromkeys(BUILTINS, "built-in module") | dict(_plugins())).items()


def _facts() -> Candidates:
    from preflight.project.inventory.loader import find_project
    from preflight_tui.command.facts import known_facts

    return [(name, "fact") for name in known_facts(find_project(Path.cwd()).facts)]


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


_LISTS: dict[str, Callable[[], Candidates]] = {
    "--fact": _facts,
    "--ignore-warning": _warnings,
    "--target": _selectors,
    "--waves": _waves,
    "TARGET": _selectors,
}
"""Like ``_PROVIDERS``, for the arguments that take several values with commas between them."""

_PROVIDERS: dict[str, Callable[[], Candidates]] = {
    "--module": _modules,
    "--only": lambda: [target for target in _targets() if target[1] != "group"],
    "--plugin": _plugins,
    "--since": _runs,
    "--until": _runs,
    "ACTION": _actions,
    "ACTION|PLAYBOOK": lambda: [*_actions(), *_playbooks()],
    "PLAYBOOK": _playbooks,
    "PLUGIN": _plugins,
    "RUN": _runs,
    "SCENARIO": _scenarios,
    "SECRET": _secrets,
}
"""The source of candidates for each flag, and for the metavar of each positional argument."""
