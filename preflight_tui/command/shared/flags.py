"""Flags and argument types that several commands share."""

from __future__ import annotations

import os
import re
from argparse import SUPPRESS, Action, ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

from preflight.project.rollout import DEFAULT_SOAK, PARSERS, RolloutOptions
from preflight.project.settings import Settings, parse_duration
from preflight.project.warning_names import unknown_warning
from preflight_tui.command.shared.flag_options import Group

DEFAULT_CONCURRENCY = 32
RUN_OUTPUTS = ("text", "json", "junit")
CONSOLE_FLAGS = ("--no-ui", "--theme", "--ascii")
_OUTPUTS = {
    "text": "plain text",
    "json": "machine-readable",
    "csv": "a table for a spreadsheet",
    "html": "a page for a browser",
    "junit": "a report for CI",
    "markdown": "what would change, for a pull request",
    "github": "annotations for a pull request",
    "prometheus": "metrics for Prometheus",
    "tui": "the console",
}
COMMAND_WITHOUT_DASHES = "put the command after --, as in: exec -t lobby -- df -h"
EXIT_CODES = """\
Exit codes: 0 success; 1 a task or target failed, or a guard stopped it;
2 usage or configuration error; 3 cannot run on a target, or not as reviewed;
4 changes pending (check --exit-code); 70 a bug; 130 cancelled."""


def settings(args: Namespace) -> dict[str, float | int | bool]:
    """Return the engine settings that were set by flags."""
    names = Settings.__struct_fields__
    return {name: getattr(args, name) for name in names if getattr(args, name, None) is not None}


def add_playbook_flags(parser: ArgumentParser, *, nargs: str | None = None) -> None:
    """Add the playbook argument and the flags that select targets, tasks and variables."""
    parser.add_argument(
        "playbook", type=Path, nargs=nargs, metavar="PLAYBOOK", help="a YAML file with tasks"
    )
    add_target_flag(parser, "only these targets and groups, comma-separated; repeatable")
    add_variable_flags(parser)
    add = partial(parser.add_argument, type=comma_list, action="extend", default=[])
    add(
        "--tags",
        action=_AddTags,
        metavar="TAGS",
        help="only tasks with any of these tags; repeatable",
        group=Group.COMMON,
        position=2,
    )
    add(
        "--skip-tags",
        metavar="TAGS",
        help="skip tasks with any of these tags; repeatable",
        group=Group.COMMON,
        position=3,
    )
    add_plugin_flags(parser)


def add_target_flag(parser: ArgumentParser, description: str, *, required: bool = False) -> None:
    """Add ``--target``."""
    add = partial(parser.add_argument, action="append", default=[])
    add(
        "-t",
        "--target",
        required=required,
        metavar="NAMES",
        help=description,
        position=1,  # ahead of the command's own flags
    )


def add_targets_argument(parser: ArgumentParser) -> None:
    """Accept targets as positional arguments or with ``--target``."""
    description = "only these targets and groups (default: all)"
    parser.add_argument("targets", nargs="*", metavar="TARGET", help=description)
    add_target_flag(parser, "same as TARGET")


def add_run_argument(parser: ArgumentParser, default: str = "the newest") -> None:
    """Add the optional argument that names a past run."""
    description = f"a run's id, a prefix or suffix of it, or its folder (default: {default})"
    parser.add_argument("run", nargs="?", default="", metavar="RUN", help=description)


def add_variable_flags(parser: ArgumentParser) -> None:
    """Add ``--var`` and ``--secret-var``."""
    add = partial(parser.add_argument, action="append", default=[])
    add(
        "-e",
        "--var",
        type=_assignment,
        metavar="K=V",
        help="set a variable (a.b=c for a nested one); repeatable",
        group=Group.COMMON,
        position=1,
    )
    add_secret_variable_flag(parser)


def add_secret_variable_flag(parser: ArgumentParser) -> None:
    """Add ``--secret-var``."""
    parser.add_argument(
        "--secret-var",
        action="append",
        default=[],
        metavar="K=@FILE",
        help="set a secret variable: K=@FILE, K=V, or just K to be asked; repeatable",
        group=Group.ADVANCED,
        position=1,
    )


def add_concurrency_flag(parser: ArgumentParser, default: int | None = None) -> None:
    """Add ``--concurrency``. Without ``default``, the project's setting applies."""
    description = f"targets in parallel (default: {default or DEFAULT_CONCURRENCY}; 0: all)"
    parser.add_argument(
        "--concurrency",
        type=_int_at_least(0),
        default=default,
        metavar="N",
        help=description,
        group=Group.LIMITS,
        position=6,
    )


def add_run_flags(
    parser: ArgumentParser, *, outputs: tuple[str, ...] = RUN_OUTPUTS, only_prints: bool = False
) -> None:
    """Add the flags that control a run and its output. If it ``only_prints``, it has no console."""
    parser.epilog = EXIT_CODES
    add = parser.add_argument
    add_concurrency_flag(parser)
    add(
        "--processes",
        type=_int_at_least(1),
        metavar="N",
        help="spread the targets over N processes (default: by run size)",
        group=Group.ADVANCED,
        position=6,
    )
    add(
        "--cluster",
        default="",
        metavar="ADDRESS",
        help="spread the targets over the workers of a dask scheduler",
        group=Group.ADVANCED,
        position=7,
    )
    add(
        "--timeout",
        type=duration,
        metavar="TIME",
        help="cancel the run after TIME, such as 30m",
        group=Group.LIMITS,
        position=3,
    )
    add(
        "--wait-for-targets",
        type=duration,
        metavar="TIME",
        help="wait up to TIME for offline targets, and run on each as it appears",
        group=Group.LIMITS,
        position=1,
    )
    add(
        "--cancel-grace",
        type=duration,
        metavar="TIME",
        help="time for a cancelled plugin to clean up before it is killed (default: 2s)",
        group=Group.PLUGINS,
        position=3,
    )
    add(
        "--fail-fast",
        action="store_true",
        default=None,
        help="cancel the run when a target fails",
        group=Group.LIMITS,
        position=4,
    )
    add(
        "--bandwidth-limit",
        type=bandwidth,
        metavar="RATE",
        help="limit all uploads together, in bytes per second (500k, 2M) or bits (8Mbit)",
        group=Group.LIMITS,
        position=7,
    )
    add(
        "--checksum",
        action="store_true",
        default=None,
        help="read all files again, even if their size and time are unchanged",
        group=Group.ADVANCED,
        position=2,
    )
    add(
        "--if-busy",
        choices=("go", "wait", "leave"),
        help="if another run is using a target: continue (go), wait, or give up (leave). "
        "By default, an apply waits up to 10 minutes for another apply",
        group=Group.LIMITS,
        position=5,
    )
    add(
        "--run-id",
        default="",
        metavar="ID",
        help="use this id for the run",
        group=Group.ADVANCED,
        position=3,
    )
    add(
        "--keep-runs",
        type=_int_at_least(0),
        metavar="N",
        help="keep the last N runs of each kind (default: 20; 0: all)",
        group=Group.ADVANCED,
        position=4,
    )
    add(
        "--max-message-bytes",
        type=_int_at_least(4096),
        metavar="N",
        help="size limit for plugin messages (default: 64 MiB)",
        group=Group.PLUGINS,
        position=4,
    )
    add(
        "--trace-wire",
        type=Path,
        metavar="FILE",
        help="record all plugin messages in FILE",
        group=Group.PLUGINS,
        position=5,
    )
    add(
        "-v",
        "--verbose",
        action="store_true",
        help="print every task with its output, and every diff in full",
        group=Group.COMMON,
        position=4,
    )
    add(
        "-q",
        "--quiet",
        action="store_true",
        help="print only warnings, failures and the summary",
        group=Group.COMMON,
        position=5,
    )
    add_warning_flag(parser)
    add(
        "--max-fail-lines",
        type=_int_at_least(0),
        metavar="N",
        help="print N lines of a failed task's output; 0: all",
        group=Group.OUTPUT,
        position=4,
    )
    add_output_flags(parser, outputs=outputs, console=True, only_prints=only_prints)


def add_warning_flag(parser: ArgumentParser) -> None:
    """Add ``--ignore-warning``."""
    parser.add_argument(
        "--ignore-warning",
        type=_warning_names,
        action="extend",
        default=[],
        metavar="NAMES",
        help="ignore these warnings, even if they are errors; repeatable",
        group=Group.OUTPUT,
        position=3,
        lifts_safeguard=True,
    )


def add_rollout_flags(parser: ArgumentParser) -> None:
    """Add the flags that override a playbook's ``rollout``."""
    add = parser.add_argument
    add(
        "--waves",
        type=checked_by(PARSERS["waves"]),
        metavar="WAVES",
        help="apply in waves of these sizes or groups, such as 1,25%%,rest",
        group=Group.ROLLOUT,
        position=1,
    )
    add(
        "--soak",
        type=checked_by(PARSERS["soak"]),
        metavar="TIME",
        help=f"how long each wave must stay healthy (default: {DEFAULT_SOAK} with health checks)",
        group=Group.ROLLOUT,
        position=2,
    )
    add(
        "--max-failed",
        type=checked_by(PARSERS["max_failed"]),
        metavar="N",
        help="halt the rollout when more than N targets, or N%%, have failed (default: 0)",
        group=Group.ROLLOUT,
        position=3,
        lifts_safeguard=True,
    )


def rollout_options(args: Namespace) -> RolloutOptions:
    """Return the options of a rollout that were set by flags."""
    return RolloutOptions(**{name: getattr(args, name, None) for name in PARSERS})


def add_bundle_flags(parser: ArgumentParser) -> None:
    """Add the flags for running a bundle instead of a playbook."""
    parser.add_argument(
        "--bundle",
        type=Path,
        metavar="FILE",
        help="run a staged bundle on this machine",
        group=Group.BUNDLES,
        position=1,
    )
    parser.add_argument(
        "--signers",
        type=Path,
        metavar="FILE",
        help="allowed_signers file to verify the bundle with",
        group=Group.BUNDLES,
        position=2,
    )
    parser.add_argument(
        "--secret-identity",
        default="",
        metavar="FILE",
        help="private key for the bundle's secrets",
        group=Group.BUNDLES,
        position=3,
    )


def bundle_path(args: Namespace) -> Path | None:
    """Return the path from ``--bundle``, or the folder set by a bundle's own launcher."""
    explicit: Path | None = getattr(args, "bundle", None)
    default_folder = os.environ.get("PREFLIGHT_BUNDLES")
    if explicit is None and default_folder and not args.playbook:
        return Path(default_folder)
    return explicit


def bundle_usage_error(args: Namespace) -> str:
    """Return an error message if the bundle and playbook arguments conflict or are missing."""
    if bundle_path(args) is None:
        if args.signers or args.secret_identity:
            return "--signers and --secret-identity require --bundle"
        return "" if args.playbook else "the following arguments are required: PLAYBOOK"
    if args.playbook:
        return "--bundle has its own playbook: omit the playbook argument"
    if args.plugin_dir:
        return "--bundle has its own plugins: omit --plugin-dir"
    return ""


def add_allow_offline_flag(parser: ArgumentParser) -> None:
    """Add ``--allow-offline``, for scheduled checks and applies."""
    parser.add_argument(
        "--allow-offline",
        action="store_true",
        help="take the exit code from the targets that answered, if any did",
        group=Group.LIMITS,
        position=2,
        lifts_safeguard=True,
    )


def add_state_flag(parser: ArgumentParser) -> None:
    """Add ``--state-file``."""
    parser.add_argument(
        "--state-file",
        type=Path,
        metavar="FILE",
        help="use this state file instead of .preflight/state",
        group=Group.ADVANCED,
        position=5,
    )


def add_become_user_flag(parser: ArgumentParser) -> None:
    """Add ``--become-user``."""
    parser.add_argument(
        "--become-user",
        metavar="NAME",
        help="run as this account, with its display, sound and services; not on Windows",
        lifts_safeguard=True,
    )


def become_user_error(args: Namespace) -> str:
    """Return an error message if ``--become-user`` is empty, as from an unset shell variable."""
    if args.become_user is not None and not args.become_user.strip():
        return "--become-user is empty: name an account"
    return ""


def add_module_flags(parser: ArgumentParser) -> None:
    """Add the flags that describe one task of a module or plugin."""
    add = parser.add_argument
    add("--params", metavar="FILE|JSON", help="the task's params, as in a playbook")
    add("--config", metavar="FILE|JSON", help="the plugin's config, as in a playbook")
    add(
        "--apply",
        action="store_true",
        help="make the changes that the module's check finds",
        lifts_safeguard=True,
    )


def add_plugin_flags(parser: ArgumentParser) -> None:
    """Add the flags for the plugin search path."""
    parser.add_argument(
        "--plugin-dir",
        type=Path,
        action="append",
        default=[],
        metavar="DIR",
        help="look for plugins here first; repeatable",
        group=Group.PLUGINS,
        position=1,
    )
    parser.add_argument(
        "--plugin-dir-only",
        action="store_true",
        help="look for plugins only in --plugin-dir",
        group=Group.PLUGINS,
        position=2,
    )


def add_output_flags(
    parser: ArgumentParser,
    *,
    outputs: tuple[str, ...] = ("text", "json"),
    console: bool = False,
    only_prints: bool = False,
) -> None:
    """Add the output flags. Those without effect on a command are accepted but hidden."""
    documented = (*outputs, "tui") if console and not only_prints else outputs
    parser.add_argument(
        "--output",
        choices=(*outputs, "tui"),
        default=None,
        metavar="|".join(documented),
        help="; ".join(f"{name}: {_OUTPUTS[name]}" for name in documented[1:]),
        group=Group.OUTPUT,
        position=1,
    )

    def console_help(description: str) -> str:
        return description if console else SUPPRESS

    add = parser.add_argument
    add(
        "--no-ui",
        action="store_true",
        default=SUPPRESS,
        help=console_help("print text; do not open the console"),
        group=Group.OUTPUT,
        position=2,
    )
    colours = ("auto", "always", "never")
    add(
        "--color",
        choices=colours,
        default="auto",
        help=console_help("when to use colour (auto: on a terminal)"),
        group=Group.OUTPUT,
        position=5,
    )
    add("--no-color", dest="color", action="store_const", const="never", help=SUPPRESS)
    if console:
        add_console_flags(parser)


def add_console_flags(parser: ArgumentParser) -> None:
    """Add the flags that choose how the console is drawn."""
    add = parser.add_argument
    add(
        "--ascii",
        action="store_true",
        help="draw the console with ASCII characters only",
        group=Group.OUTPUT,
        position=7,
    )
    themes = ("dark", "light", "contrast", "ansi")
    add(
        "--theme",
        choices=themes,
        default="",
        help="the console's colour theme",
        group=Group.OUTPUT,
        position=6,
    )


def comma_list(text: str) -> list[str]:
    return [name.strip() for name in text.split(",") if name.strip()]


class _AddTags(Action):
    """Like ``extend``, but notes an empty value: a shell variable may be unset by mistake."""

    def __call__(
        self,
        parser: ArgumentParser,
        namespace: Namespace,
        values: Sequence[str] | None,
        option_string: str | None = None,
    ) -> None:
        namespace.tags = [*namespace.tags, *(values or ())]
        if not values:
            namespace.has_empty_tags = True


def _warning_names(text: str) -> list[str]:
    names = comma_list(text)
    for name in names:
        if error := unknown_warning(name):
            raise ArgumentTypeError(error)
    return names


def checked_by(parse: Callable[[str], object]) -> Callable[[str], str]:
    """Return an argument type for the texts that ``parse`` accepts."""

    def checked(text: str) -> str:
        try:
            parse(text)
        except ValueError as exc:
            raise ArgumentTypeError(str(exc)) from exc
        return text

    return checked


def _assignment(text: str) -> str:
    """Read ``-e NAME`` as ``-e NAME=``. In a request, a bare name stands for a withheld value."""
    is_file = text.endswith((".yml", ".yaml", ".json"))  # which the engine refuses
    return f"{text}=" if re.fullmatch(r"[\w.-]+", text) and not is_file else text


def _int_at_least(minimum: int) -> Callable[[str], int]:
    """Return an argument type for integers of ``minimum`` or more."""

    def integer(text: str) -> int:
        if not text.isdecimal() or int(text) < minimum:
            raise ArgumentTypeError(f"expected an integer of at least {minimum}, got {text!r}")
        return int(text)

    return integer


def bandwidth(text: str) -> int:
    """Parse a rate such as ``2M`` or ``8Mbit`` into bytes per second; ``0`` means no limit."""
    if text == "0":
        return 0
    if match := re.fullmatch(r"(\d{1,9}(?:\.\d+)?) ?([kKmMgG])(B|bit|bps)?(?:/s)?", text):
        rate = float(match[1]) * 1000 ** ("kmg".index(match[2].lower()) + 1)
        rate /= 8 if match[3] in ("bit", "bps") else 1
        if rate >= 1000:
            return round(rate)
    raise ArgumentTypeError(f"expected a rate of at least 1k, such as 2M or 8Mbit, got {text!r}")


def duration(text: str) -> float:
    """Parse a duration such as ``90s`` into seconds."""
    try:
        return parse_duration(text)
    except ValueError as exc:
        raise ArgumentTypeError(str(exc)) from exc
