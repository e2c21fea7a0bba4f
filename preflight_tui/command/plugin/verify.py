"""``plugin verify``: test a plugin's protocol conformance."""

from __future__ import annotations

import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Mapping
from contextlib import ExitStack
from functools import cached_property
from pathlib import Path
from typing import cast

import msgspec

from preflight import debug_log
from preflight.errors import ConfigError, PreflightError
from preflight.interfaces.target import Become
from preflight.parsing.nested import texts_in
from preflight.plugins.discovery import PREFIX, DiscoveredPlugin
from preflight.plugins.exec_errors import needs_chmod, not_executable_reason
from preflight.plugins.extensions import BECOME
from preflight.plugins.inspection import inspect
from preflight.plugins.verify.driver import kill_all
from preflight.plugins.verify.inventory_target import connected
from preflight.plugins.verify.kit import Subject
from preflight.plugins.verify.report import (
    all_passed,
    as_data,
    as_junit,
    as_text,
    incomplete_reason,
    untested_reason,
)
from preflight.plugins.verify.runner import Verdict
from preflight.plugins.verify.runner import verify as run_kit
from preflight.plugins.verify.scenarios import SCENARIOS
from preflight.plugins.verify.targets import (
    Answer,
    InitialFile,
    KitTarget,
    LocalTarget,
    MemoryTarget,
)
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, find_project, merge_vars, select
from preflight.project.playbook.ad_hoc import PASSWORD_VARIABLE
from preflight.project.settings import Settings
from preflight.secrets.hosts import resolve_credentials
from preflight.secrets.sudo import SudoPasswords
from preflight.secrets.vault import Vault, pop_identity_variable
from preflight.targets import make_target
from preflight.templating.scope import REFERENCE
from preflight_tui.command.plugin.common import (
    install_dependencies,
    load_argument,
    load_object,
    resolve_plugin,
)
from preflight_tui.command.shared.credentials.prompts import make_prompter
from preflight_tui.command.shared.flags import (
    add_become_user_flag,
    add_output_flags,
    add_plugin_flags,
    add_target_flag,
    become_user_error,
)
from preflight_tui.command.shared.signals import interrupt_on_termination, run_until_signal
from preflight_tui.command.shared.terminal.printing import print_error, print_json, show_warning
from preflight_tui.views.text.sanitize import plain


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    parser.description = (
        "Run the plugin through a series of scenarios to test that it follows the protocol."
    )
    parser.add_argument(
        "plugin", metavar="PLUGIN", help="plugin name, or the path of any executable"
    )
    parser.add_argument(
        "--params",
        metavar="FILE|JSON",
        help="params that need a change (default: generated from its schema)",
    )
    parser.add_argument(
        "--config",
        metavar="FILE|JSON",
        help="the plugin's config (default: generated from its schema)",
    )
    parser.add_argument(
        "--answers", metavar="FILE|JSON", help="files and script results for the in-memory target"
    )
    parser.add_argument(
        "--local",
        action="store_true",
        help="let the plugin make real changes on the controller",
        lifts_safeguard=True,
    )
    add_target_flag(parser, "let the plugin make real changes on this one target, such as a mock")
    parser.add_argument(
        "--become",
        action="store_true",
        help="act as root, also in --reset and --look; "
        f"a password for sudo comes from the variable {PASSWORD_VARIABLE}",
        lifts_safeguard=True,
    )
    add_become_user_flag(parser)
    parser.add_argument(
        "--reset",
        metavar="SCRIPT",
        help="with -t or --local: script that undoes the change before each test",
    )
    parser.add_argument(
        "--look", metavar="SCRIPT", help="with -t or --local: script that prints what to compare"
    )
    parser.add_argument(
        "--strict", action="store_true", help="fail if the effect on the target could not be tested"
    )
    add_plugin_flags(parser)
    add_output_flags(parser, outputs=("text", "json", "junit"))


usage_error = become_user_error


def run(args: Namespace) -> int:
    """Verify the plugin. Return 1 if a requirement failed, or the test is incomplete."""
    plugin = resolve_plugin(args.plugin, args)
    argument, path = plugin.path, plugin.path.absolute()
    problem = not_executable_reason(argument) if path.is_file() else "file not found"
    if path.is_dir():
        problem = "is a directory"
    if problem and not plugin.launcher:
        is_plugin = path.is_file() and needs_chmod(path)
        hint = "" if is_plugin else f"; expected a plugin such as plugins/{PREFIX}NAME"
        raise ConfigError(f"{argument}: {problem}{hint}")
    command, environment = install_dependencies(plugin)
    if _become_user(args):
        _require_become(plugin, _become_flag(args))
    params, config = load_object("--params", args.params), load_object("--config", args.config)
    secrets = _ProjectSecrets(args)
    if args.target or args.local:  # the in-memory target needs no key, as in CI
        params, config = params and secrets.resolve(params), config and secrets.resolve(config)
    elif names := sorted({it for it in texts_in([params, config]) if it.startswith(REFERENCE)}):
        fix = "for the real value, use -t or --local"
        print_error(f"note: the plugin gets {', '.join(names)} as plain text: {fix}")
    subject = Subject(
        command=command,
        name=path.name.removeprefix(PREFIX) if path.name.startswith(PREFIX) else "",
        environment=environment,
        params=params,
        config=config,
        become_user=_become_user(args),
        is_strict=args.strict,
    )
    interrupt_on_termination()
    progress = _Progress(enabled=args.output is None and sys.stderr.isatty())
    try:
        with ExitStack() as stack:
            subject = msgspec.structs.replace(subject, target=_target(args, secrets, stack))
            verdicts = run_kit(subject, SCENARIOS, on_verdict=progress.add)
    finally:
        kill_all()
        progress.end()
    verdicts = [_masked(verdict) for verdict in verdicts]
    match args.output:
        case "json":
            print_json(as_data(verdicts))
        case "junit":
            print(as_junit(verdicts, path.name))
        case _:
            for line in as_text(verdicts):
                print(plain(line))
    if reason := incomplete_reason(verdicts):
        print_error(f"the plugin is not verified: {plain(reason)}")
        return 1
    untested = args.strict and untested_reason(verdicts)
    return 1 if untested or not all_passed(verdicts) else 0


def _become_user(args: Namespace) -> str:
    """Return the account to act as, or "" for the login account."""
    return args.become_user or ("root" if args.become else "")


def _become_flag(args: Namespace) -> str:
    return "--become-user" if args.become_user else "--become"


def _require_become(plugin: DiscoveredPlugin, flag: str) -> None:
    """Refuse a plugin that a run would refuse. The scenarios report one that cannot start."""
    settings = msgspec.convert(find_project(Path.cwd()).settings.overrides(), Settings)
    plugin = msgspec.structs.replace(plugin, path=plugin.path.absolute())
    (result,) = run_until_signal(inspect([plugin], emit=lambda _: None, settings=settings))
    if result.handshake is not None and not result.handshake.has(BECOME):
        raise ConfigError(
            f"plugin {plugin.name} does not declare that it supports become: "
            f"have it list the capability {BECOME} (in Python, supports_become = True), "
            f"or omit {flag}"
        )


class _ProjectSecrets:
    """Resolves ``secret:NAME`` and hides the values. The project is loaded only when needed."""

    def __init__(self, args: Namespace) -> None:
        self._args = args

    @cached_property
    def project(self) -> Project:
        return find_project(Path.cwd())

    @cached_property
    def vault(self) -> Vault:
        ask, identity = make_prompter(self._args), pop_identity_variable()
        vault = Vault(self.project.secrets, self.project.folder, ask=ask, identity=identity)
        vault.mask_with(debug_log.hide)
        return vault

    def resolve(self, values: Mapping[str, object]) -> dict[str, object]:
        """Replace the references at any depth. Binary secrets become base64, as in a run."""
        return {name: self._resolve(value) for name, value in values.items()}

    def _resolve(self, value: object) -> object:
        match value:
            case dict():
                return self.resolve(cast("dict[str, object]", value))
            case list():
                return [self._resolve(item) for item in cast("list[object]", value)]
            case str() if value.startswith(REFERENCE):
                secret = self.vault.value(value.removeprefix(REFERENCE))
                return value if secret is None else msgspec.to_builtins(secret)
            case _:
                return value


def _masked(verdict: Verdict) -> Verdict:
    """Mask the project's secrets, and those that the plugin has named."""
    frames = [debug_log.mask(frame) for frame in verdict.frames]
    scripts = frozenset(map(debug_log.mask, verdict.unanswered_scripts))
    return msgspec.structs.replace(
        verdict, seen=debug_log.mask(verdict.seen), frames=frames, unanswered_scripts=scripts
    )


class _Progress:
    """A transient progress line on the terminal, with failures printed above it."""

    def __init__(self, *, enabled: bool) -> None:
        self._enabled = enabled
        self._count = 0
        self._width = 0

    def add(self, verdict: Verdict) -> None:
        """Count a verdict."""
        if not self._enabled:
            return
        self._count += 1
        if verdict.status == "failed":
            self.end()
            print_error(f"{verdict.requirement.id} failed: {verdict.requirement.text}")
        self._draw(f"{self._count} of {len(SCENARIOS)} tested")

    def end(self) -> None:
        """Clear the progress line."""
        if self._width:
            self._draw("")  # overwrite the text
            self._draw("")  # return to the first column

    def _draw(self, text: str) -> None:
        sys.stderr.write(f"\r{text:<{self._width}}")
        sys.stderr.flush()
        self._width = len(text)


def _inventory_target(args: Namespace, secrets: _ProjectSecrets, stack: ExitStack) -> KitTarget:
    if args.local or args.answers is not None:
        raise ConfigError("-t names the target: leave out --local and --answers")
    return _connect(args, args.target, secrets, stack)


def _connect(
    args: Namespace, selectors: list[str], secrets: _ProjectSecrets, stack: ExitStack
) -> KitTarget:
    """Connect to the one selected target until ``stack`` closes."""
    hosts = select(secrets.project, selectors)
    if len(hosts) != 1:
        raise ConfigError(f"-t selects {len(hosts)} targets: name one")
    host = resolve_credentials(hosts[0], secrets.vault.find)
    become = None
    if user := _become_user(args):
        if host.transport == "none":
            flag = _become_flag(args)
            raise ConfigError(f"{host.name} is a device, which has no accounts: omit {flag}")
        become = Become(user=user)
        passwords = SudoPasswords(secrets.vault.find, show_warning)
        host = passwords.add_to_host(host, merge_vars(secrets.project, host, {}, ()))
    try:
        target = make_target(host)
        return stack.enter_context(connected(target, args.reset or "", args.look or "", become))
    except PreflightError as exc:
        raise ConfigError(f"{hosts[0].name}: {exc.message}") from exc


def _target(args: Namespace, secrets: _ProjectSecrets, stack: ExitStack) -> KitTarget:
    if args.target:
        return _inventory_target(args, secrets, stack)
    if args.local:
        if args.answers is not None:
            raise ConfigError("--answers applies to the in-memory target, not to --local")
        if _become_user(args):
            return _connect(args, ["local"], secrets, stack)
        machine = make_target(Host(name="local", transport="local"))
        return LocalTarget(args.reset or "", args.look or "", machine=machine)
    if args.reset is not None:
        raise ConfigError("--reset needs --local or -t: the in-memory target resets itself")
    if args.look is not None:
        raise ConfigError("--look needs --local or -t: the in-memory target is compared in full")
    if args.answers is None:
        return MemoryTarget()
    try:
        entries = msgspec.convert(load_argument("--answers", args.answers), list[dict[str, object]])
        files = [msgspec.convert(entry, InitialFile) for entry in entries if "path" in entry]
        answers = [msgspec.convert(entry, Answer) for entry in entries if "path" not in entry]
        return MemoryTarget({file.path: file.content.encode() for file in files}, answers)
    except msgspec.ValidationError as exc:
        raise ConfigError(f"--answers: {exc}") from exc
