"""Parse the command line, importing only the module of the requested command."""

from __future__ import annotations

import importlib
import os
from argparse import SUPPRESS, Action, ArgumentParser, Namespace, RawDescriptionHelpFormatter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NoReturn, Protocol, cast

from preflight.errors import EXIT_USAGE
from preflight.parsing.suggest import did_you_mean
from preflight_tui.command.registry import COMMANDS, GROUPS, ROOT, Command, resolve_command
from preflight_tui.command.shared.flag_options import LAST, Flag, Group, group_flags
from preflight_tui.command.shared.flags import (
    COMMAND_WITHOUT_DASHES,
    CONSOLE_FLAGS,
    EXIT_CODES,
    add_console_flags,
)
from preflight_tui.command.spelling import SpellingError, ansible_hint, spell_out
from preflight_tui.views.text.wording import first_few

_MAX_LISTED = 5  # commands named in an error message
_YAML_SUFFIXES = (".yml", ".yaml")
_DEFAULT_HINT = "\nWithout a command it opens the home screen of this folder's project."


class _CommandModule(Protocol):
    """The interface of a command's module.

    It may also define ``usage_error(args)``, which returns a message for conflicting arguments,
    and ``HIDDEN_FLAGS``, the shared flags that have no effect on this command. Alternatively,
    ``HELP_FLAGS`` names the only flags that are not hidden. A hidden flag is still accepted.
    """

    def add_arguments(self, parser: ArgumentParser) -> None: ...

    def run(self, args: Namespace) -> int:
        """Run the command and return its exit code."""
        ...


class Parser(ArgumentParser):
    """A parser that reports errors in one line and can list its arguments."""

    def __init__(self, prog: str, description: str) -> None:
        self.arguments: list[Action] = []
        self.command: Command | None = None  # whose examples the help shows
        self.flags: dict[str, Flag] = {}  # under each of their names, including hidden flags
        # Abbreviations are expanded by spelling.py.
        super().__init__(prog=prog, description=description, allow_abbrev=False, add_help=False)
        self.add_argument(
            "-h",
            "--help",
            action="help",
            help="show this help message and exit",
            group=Group.ADVANCED,
        )

    def add_argument(
        self,
        *args: Any,  # noqa: ANN401
        group: Group | None = None,
        position: int = LAST,
        lifts_safeguard: bool = False,
        **kwargs: Any,  # noqa: ANN401
    ) -> Action:
        """Add and record an argument. :class:`Flag` explains the keywords.

        The argument groups of argparse bypass this method, so commands use none.
        """
        action = super().add_argument(*args, **kwargs)
        self.arguments.append(action)
        for name in action.option_strings:
            self.flags[name] = Flag(action, group, position, lifts_safeguard)
        return action

    def hide(self, names: Iterable[str]) -> None:
        """Remove flags from the help, from completion and from hints. They are still accepted."""
        for name in names:
            self.flags[name].action.help = SUPPRESS

    @property
    def options(self) -> dict[str, Action]:
        """The public flags, under each of their names."""
        visible = (action for action in self.arguments if action.help != SUPPRESS)
        return {flag: action for action in visible for flag in action.option_strings}

    @property
    def positionals(self) -> list[Action]:
        """The positional arguments, in order."""
        return [action for action in self.arguments if not action.option_strings]

    def format_help(self) -> str:
        """Return the help: the examples, then the common flags, and then the others."""
        from preflight_tui.command.examples import format_examples  # only the help needs them

        introduction = self.formatter_class(prog=self.prog)
        introduction.add_usage(self.usage, self.arguments, [])
        introduction.add_text(self.description)
        examples = [format_examples(self.command)] if self.command else []
        return "\n".join([introduction.format_help(), *examples, self._format_arguments()])

    def _format_arguments(self) -> str:
        formatter = self.formatter_class(prog=self.prog)
        listed = list(dict.fromkeys(self.flags.values()))  # -v and --verbose are one
        sections = {"positional arguments": self.positionals, **group_flags(listed)}
        for heading, actions in sections.items():
            formatter.start_section(heading)
            formatter.add_arguments(actions)
            formatter.end_section()
        formatter.add_text(self.epilog)
        return formatter.format_help()

    def error(self, message: str) -> NoReturn:
        """Print the message and exit with code 2."""
        from preflight.text import escape_controls  # --help does not need this import

        self.exit(EXIT_USAGE, f"{self.prog}: {escape_controls(message)} (see {self.prog} --help)\n")


def parse(argv: list[str], prog: str) -> Namespace:
    """Parse the command line, exiting with code 2 if it is invalid.

    The result also has ``argv``, with every flag in full, and ``handler``, the command's ``run``.
    """
    rest = list(argv)
    args = Namespace(argv=argv, handler=None, debug=False, no_ui=False)
    while rest and rest[0] == "--no-ui":
        args.no_ui = True
        del rest[0]
    command, path, rest = resolve_command(rest)
    name = f"{prog} {path}".rstrip()
    if command.subcommands:
        return _without_command(rest, args, command, name)
    parser = build_parser(command, name)
    module = _import_command(command)
    args.handler = module.run
    if path == "help":  # another command's flag is a word to look up
        rest = [arg if arg.partition("=")[0] in parser.options else arg.lstrip("-") for arg in rest]
    leading = argv[: len(argv) - len(rest)]
    trailing: list[str] = []
    if path == "completion" and "--for" in rest:  # argparse would end the shell's line at a "--"
        rest, trailing = rest[: rest.index("--for")], rest[rest.index("--for") :]
        args.line = trailing[1:]
    rest = _spell_out(rest, path, parser)
    args.argv = [*leading, *rest, *trailing]
    _, unknown = parser.parse_known_args(rest, args)
    if unknown:
        message = _misplaced_argument_error(unknown[0], rest, path, args)
        parser.error(message or _unknown_arguments_error(unknown, path, parser))
    if getattr(args, "output", None) == "tui":  # a console's engine receives this too
        args.output = None
        args.no_ui = args.engine_ready_fd >= 0
    usage_error = getattr(module, "usage_error", None)
    if usage_error is not None and (message := usage_error(args)):
        parser.error(message)
    return args


def _spell_out(argv: list[str], command: str, parser: Parser) -> list[str]:
    """Return ``argv`` with every flag in full."""
    try:
        return spell_out(argv, command, parser.flags)
    except SpellingError as exc:
        if command == "exec" and "--" not in argv:  # the flag may be meant for the program
            parser.error(f"{exc}; {COMMAND_WITHOUT_DASHES}")
        parser.error(str(exc))


def _without_command(rest: list[str], args: Namespace, parent: Command, name: str) -> Namespace:
    """Handle a line without a known command: show help, report an error, or accept it if empty."""
    parser = top_parser(name) if parent is ROOT else build_parser(parent, name)
    if not rest and parent is not ROOT:
        parser.error(f"missing command; choose from {', '.join(parent.subcommands)}")
    if rest and not rest[0].startswith("-"):
        hint = did_you_mean(rest[0], parent.subcommands)
        if parent is not ROOT and not hint:
            hint = f"; choose from {', '.join(parent.subcommands)}"
        if parent is ROOT and rest[0].endswith(_YAML_SUFFIXES):
            hint = f"; run {name} apply {rest[0]}, or use check for a dry run"
        if parent is ROOT and rest[0] == "ping":
            hint = f"; to test the connection and the login, run {name} doctor"
        parser.error(f"unknown command {rest[0]!r}{hint}")
    if rest and parent is ROOT and rest[0] not in ("-h", "--help") and not _is_for_home(rest):
        parser.error(_leading_option_error(rest, name))
    return parser.parse_args(_spell_out(rest, "", parser), args)


def _is_for_home(argv: list[str]) -> bool:
    """Return whether a line without a command begins with a flag of the home screen."""
    is_display_flag = argv[0].partition("=")[0] in ("--theme", "--ascii")
    return is_display_flag and not any(arg in COMMANDS for arg in argv)


def build_parser(command: Command, name: str) -> Parser:
    """Build a command's parser, with ``name`` as the program name."""
    description = f"{command.summary[0].upper()}{command.summary[1:]}."
    parser = Parser(name, description)
    parser.command = command
    if command.subcommands:
        _list_subcommands(parser, GROUPS if command is ROOT else {"commands": command.subcommands})
        return parser
    module = _import_command(command)
    module.add_arguments(parser)
    if "--output" in parser.flags and "--verbose" not in parser.flags:
        _accept_legacy_output_flags(parser)
    parser.add_argument(
        "--debug",
        action="store_true",
        help="log diagnostic details to stderr",
        group=Group.ADVANCED,
        position=8,
    )
    parser.hide(getattr(module, "HIDDEN_FLAGS", ()))
    if shown := getattr(module, "HELP_FLAGS", ()):
        parser.hide(name for name in parser.flags if name not in shown)
    # The console passes these to the commands that it starts.
    parser.add_argument("--engine-logins", default="", help=SUPPRESS)  # a target on each line
    parser.add_argument("--engine-ready-fd", type=int, default=-1, help=SUPPRESS)
    parser.add_argument("--executable-location", type=Path, help=SUPPRESS)
    required = [action for action in parser.arguments if action.option_strings and action.required]
    arguments = [*required, *parser.positionals]
    parser.usage = " ".join([name, "[OPTIONS]", *map(_format_usage, arguments)])
    return parser


def _accept_legacy_output_flags(parser: Parser) -> None:
    """Accept and ignore the flags that Preflight 1.0 allows wherever it has ``--output``."""
    parser.add_argument("-v", "--verbose", action="store_true", default=SUPPRESS, help=SUPPRESS)
    if "--max-fail-lines" not in parser.flags:
        parser.add_argument("--max-fail-lines", type=int, default=SUPPRESS, help=SUPPRESS)


def _list_subcommands(parser: Parser, groups: Mapping[str, Mapping[str, Command]]) -> None:
    """Add the subcommands to a parser's help, under the heading of their group."""
    width = max(len(name) for commands in groups.values() for name in commands)
    lines = [f"{parser.description}"]
    for heading, commands in groups.items():
        lines += ["", f"{heading}:"]
        lines += [f"  {name:<{width}}  {command.summary}" for name, command in commands.items()]
    parser.usage = f"{parser.prog} COMMAND ..."
    parser.description = "\n".join(lines)
    parser.epilog = f"{parser.prog} COMMAND --help lists a command's options."
    parser.formatter_class = RawDescriptionHelpFormatter


def _format_usage(action: Action) -> str:
    """Format an argument for the usage line."""
    metavar = f"{action.metavar or '|'.join(action.choices or [action.dest.upper()])}"
    if action.option_strings:
        return f"{action.option_strings[-1]} {metavar}"
    repeated = f"{metavar} ..." if action.nargs in ("*", "+") else metavar
    return f"[{repeated}]" if action.nargs in ("?", "*") else repeated


def _import_command(command: Command) -> _CommandModule:
    return cast("_CommandModule", importlib.import_module(f"{__package__}.{command.module}"))


def _misplaced_argument_error(word: str, argv: list[str], command: str, args: Namespace) -> str:
    """Explain a word that no argument of the command takes, or return an empty string."""
    if command == "exec" and args.command and "--" not in argv:
        program_and_arguments = argv[argv.index(args.command[0]) :]
        if word in program_and_arguments:
            return COMMAND_WITHOUT_DASHES
    if word.startswith("-") or word not in argv:
        return ""
    if command == "secret encrypt":  # the word may be the secret, so never show it
        return "the value is not an argument: leave it out to be asked for it, or use --from-file"
    playbook = str(getattr(args, "playbook", None) or "")
    if playbook and word.endswith(_YAML_SUFFIXES):
        if hasattr(args, "target") and not Path(playbook).suffix and not os.path.isfile(playbook):
            return f"{playbook} is not a playbook: to select a target, write -t {playbook}"
        return (
            f"{command} takes one playbook, but {word} is a second: "
            "run them one at a time, or list both under 'import' in another playbook"
        )
    unrecognized = f"unrecognized arguments: {word}"
    match argv[: argv.index(word)]:
        case [*_, "-e" | "--var", _]:
            return f"{unrecognized}; write a variable as one word, as in -e 'name=two words'"
        case [*_, "-t" | "--target", targets]:
            return f"{unrecognized}; separate targets with commas, as in -t {targets},{word}"
        case [*_, previous] if previous == playbook and hasattr(args, "target"):
            if word not in COMMANDS:
                return f"{unrecognized}; to select a target, write -t {word}"
        case _:
            pass
    return ""


def _unknown_arguments_error(unknown: Sequence[str], command: str, parser: Parser) -> str:
    """Return the most helpful message for arguments that a command does not have."""
    word = unknown[0].partition("=")[0]
    output = parser.flags.get("--output")
    if word == "--json" and output and "json" in (output.action.choices or ()):
        return "--json is not a flag here: write --output json"
    if message := ansible_hint(word, command) or _foreign_flag_error(unknown):
        return message
    other_commands = [name for name in COMMANDS if name != command]
    hint = did_you_mean(word, [*parser.options, *other_commands])
    return f"unrecognized arguments: {' '.join(unknown)}{hint}"


def _foreign_flag_error(unknown: Sequence[str]) -> str:
    """Name the commands that accept the first unknown flag, or return an empty string."""
    flag = next((arg.partition("=")[0] for arg in unknown if arg.startswith("-")), "")
    commands = [
        name
        for name, command in _leaf_commands(COMMANDS)
        if flag in build_parser(command, name).options
    ]
    listing = first_few(sorted(commands), _MAX_LISTED)
    return f"{flag} does not apply here: it is for {listing}" if commands else ""


def _leaf_commands(
    commands: Mapping[str, Command], parent: str = ""
) -> Iterator[tuple[str, Command]]:
    for name, command in commands.items():
        if command.subcommands:
            yield from _leaf_commands(command.subcommands, f"{parent}{name} ")
        else:
            yield f"{parent}{name}", command


def _leading_option_error(argv: list[str], prog: str) -> str:
    """Return the error message for an option that precedes the command."""
    option = argv[0].partition("=")[0]
    command, name = ROOT, prog
    for arg in argv:
        if arg in command.subcommands:
            command, name = command.subcommands[arg], f"{name} {arg}"
    if command.subcommands:
        return f"{option} is not a command: put the command first, then its options"
    if option in build_parser(command, name).options:
        return f"{option} goes after the command: {name} {option} …"
    return f"{name} has no option {option}"


def top_parser(prog: str) -> Parser:
    """Build the top-level parser, whose help lists the commands."""
    parser = build_parser(ROOT, prog)
    hint = "\npreflight-tui opens the console." if prog == "preflight" else _DEFAULT_HINT
    parser.epilog = f"{parser.epilog}{hint}\n{EXIT_CODES}"
    parser.add_argument("--no-ui", action="store_true", help="print text; do not open the console")
    add_console_flags(parser)
    parser.add_argument("--version", action="store_true", help="print the version")
    if prog == "preflight":  # it has no home screen
        parser.hide(CONSOLE_FLAGS)
    return parser
