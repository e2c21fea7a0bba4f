"""``doctor``: test step by step what works on a target."""

from __future__ import annotations

import platform
import sys
from argparse import ArgumentParser, Namespace
from collections import Counter
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from preflight import __version__, debug_log
from preflight.doctor.diagnosis import diagnose
from preflight.doctor.report import Report, StepResult
from preflight.engine.queries import resolve_hosts_for_sudo
from preflight.errors import EXIT_CANCELLED, ConfigError
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import find_project
from preflight_tui.command.shared.credentials.prompts import make_prompter
from preflight_tui.command.shared.credentials.sudo_queries import with_sudo_questions
from preflight_tui.command.shared.flags import add_output_flags, add_targets_argument, duration
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.command.shared.terminal.printing import print_error, print_json, print_warning
from preflight_tui.views.text.sanitize import one_line, plain


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_targets_argument(parser)
    add = parser.add_argument
    add(
        "--modules",
        action="store_true",
        help="also test the modules on temporary resources",
    )
    add(
        "--yes",
        action="store_true",
        help="do not ask for confirmation of --modules",
        lifts_safeguard=True,
    )
    add("--ask-sudo-password", action="store_true", help="prompt for the password that sudo needs")
    add(
        "--timeout",
        type=duration,
        metavar="TIME",
        help="time limit for each step once connected (default: 60s, or the host's longer timeout)",
    )
    add_output_flags(parser)


def run(args: Namespace) -> int:
    """Diagnose the targets in turn. Return 1 if a step failed."""
    ask = make_prompter(args)
    project = find_project(Path.cwd())
    warn = partial(print_warning, project.warning_policy)
    hosts = resolve_hosts_for_sudo(project, [*args.targets, *args.target], ask, warn)
    if args.modules and not args.yes and not _confirm(hosts):
        print_error("cancelled: no target was contacted")
        return EXIT_CANCELLED
    password = ask("Password for sudo: ") if args.ask_sudo_password else ""
    debug_log.hide(password)
    as_text = args.output != "json"
    controller = f"Python {platform.python_version()} on {platform.system()} {platform.release()}"
    reports: list[Report] = []

    async def diagnose_all() -> None:
        for host in hosts:
            report = Report(host, _print_result if as_text else None)
            reports.append(report)
            if as_text:
                print(f"\n{plain(host.name)} ({_describe_transport(host)})", flush=True)
            await diagnose(
                report, modules=args.modules, sudo_password=password, limit_s=args.timeout
            )

    if as_text:
        print(f"preflight {__version__}, {controller}")
    try:
        run_until_signal(with_sudo_questions(args, diagnose_all()))
        code = 0 if all(report.passed for report in reports) else 1
    except KeyboardInterrupt:
        code = EXIT_CANCELLED
    if as_text:
        counts = Counter(result.status for report in reports for result in report.results)
        summary = ", ".join(f"{count} {status}" for status, count in counts.items())
        print(f"\nsteps {summary}; exit {code}")
    else:
        summary = {"version": __version__, "controller": controller, "exit_code": code}
        print_json({**summary, "targets": [_to_json(report) for report in reports]})
    return code


def _confirm(hosts: Sequence[Host]) -> bool:
    if not sys.stdin.isatty():
        raise ConfigError("--modules needs confirmation, but stdin is not a terminal: add --yes")
    print_error(
        f"On {plain(', '.join(host.name for host in hosts))}, this creates and removes resources "
        "named pfdoctor-*:"
    )
    print_error("files, an account and a service; on Windows also a registry key, a variable,")
    print_error("a scheduled task, a firewall rule and a power plan.")
    print("Continue? [y/N] ", end="", file=sys.stderr, flush=True)
    return sys.stdin.readline().strip().lower() in ("y", "yes")


def _describe_transport(host: Host) -> str:
    if host.transport != "winrm":
        return host.transport
    return f"winrm, {host.auth} over {'https' if host.https else 'http'}"


def _print_result(result: StepResult) -> None:
    status = "FAILED" if result.status == "failed" else result.status
    elapsed = "" if result.status == "skipped" else f"{result.elapsed_ms / 1000:.2f} s"
    print(f"  {status:9} {result.step:21} {elapsed:>8}  {one_line(result.detail)}".rstrip())
    if result.remedy:
        print(f"{'':12}{one_line(result.remedy)}")
    sys.stdout.flush()


def _to_json(report: Report) -> dict[str, object]:
    fields = ("step", "status", "elapsed_ms", "detail", "remedy")
    return {
        "name": report.host.name,
        "connection": _describe_transport(report.host),
        "passed": report.passed,
        "steps": [{name: getattr(result, name) for name in fields} for result in report.results],
    }
