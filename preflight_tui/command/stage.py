"""``stage``: write a bundle for each target, and optionally an engine that applies them.

A *bundle* is a file with everything that one machine needs to apply a playbook without a
controller. The work is done in ``preflight/bundles/``. :func:`run` takes these steps:

1. Find each target's platform, since the plugins and the engine in a bundle depend on it.
2. If an engine was requested, gather the libraries for ``preflight.pyz``.
3. Refuse whatever is wrong with any of the bundles, before the first one is written.
4. Write the bundles, then the engine, and then Python for Windows.
"""

from __future__ import annotations

import os
import re
from argparse import SUPPRESS, ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Generator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import cache, partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import cast

from msgspec.structs import replace

from preflight.bundles.manifest import Machine, this_machine
from preflight.bundles.plugins import StagedPlugin, stage_plugin
from preflight.bundles.signature import sign
from preflight.bundles.staging import StageConfig, bundle_name, remove_partial_files, stage
from preflight.bundles.windows_runtime import (
    LAUNCHER_NAME,
    WindowsRuntime,
    install_runtime,
    open_runtime,
)
from preflight.bundles.zipapp import (
    ENGINE_NAME,
    PYTHON_VERSION,
    Libraries,
    outdated_version,
    write_engine,
)
from preflight.engine.bundle_preparation import source_params
from preflight.engine.config_paths import plugins_with_config_files, with_config_paths
from preflight.engine.first_schemas import certain_tasks, refuse_violations, schema_violations
from preflight.engine.preparation import Prepared
from preflight.engine.queries import gather_facts
from preflight.engine.warning_scope import narrowed_to_run
from preflight.errors import ConfigError, PreflightError, Problem
from preflight.modules import BUILTINS
from preflight.plan.offline import OfflineRenderer
from preflight.plugins.discovery import SHIPPED, DiscoveredPlugin
from preflight.secrets.hosts import resolve_credentials
from preflight.sources.sync_memory import SyncMemory
from preflight.system.locks import file_lock
from preflight.validation.plugin_marks import MarkedValues
from preflight.validation.secrets import passwords_for_plugins
from preflight.warnings import Warn
from preflight_tui.command.shared.flag_options import Group
from preflight_tui.command.shared.flags import (
    add_concurrency_flag,
    add_output_flags,
    add_playbook_flags,
    add_warning_flag,
    duration,
)
from preflight_tui.command.shared.running.preparation import playbook_request, prepare_request
from preflight_tui.command.shared.signals import interrupt_on_termination, run_until_signal
from preflight_tui.command.shared.terminal.printing import (
    print_error,
    print_json,
    print_line,
    print_warning,
)

_DEFAULT_OUTPUT = Path("dist/bundles")


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add_playbook_flags(parser)
    add_warning_flag(parser)
    parser.add_argument(
        "--bundle-output-dir",
        type=Path,
        metavar="DIR",
        help="output directory (default: dist/bundles)",
    )
    parser.add_argument(
        "--allow-plaintext-secrets-in-bundle",
        dest="plaintext_secrets",
        action="store_true",
        help="store secrets decrypted, so that no key is needed",
        group=Group.BUNDLES,
        lifts_safeguard=True,
    )
    parser.add_argument("--sign", type=Path, metavar="KEY", help="sign the bundles with an SSH key")
    parser.add_argument(
        "--with-engine", action="store_true", help=f"add {ENGINE_NAME}, for a machine with Python"
    )
    parser.add_argument(
        "--python",
        type=Path,
        metavar="PATH",
        help=f"add this Windows Python (zip or directory), preflight.pyz and {LAUNCHER_NAME}",
    )
    parser.add_argument(
        "--engine-wheels",
        type=Path,
        metavar="DIR",
        help="build preflight.pyz from these wheels, without downloading",
        group=Group.BUNDLES,
    )
    parser.add_argument(
        "--plugin-python",
        type=_python_version,
        metavar="3.N",
        help="the targets' Python, for plugins' dependencies (default: that of preflight.pyz)",
        group=Group.PLUGINS,
    )
    add_output_flags(parser)
    add_concurrency_flag(parser)
    parser.add_argument(
        "--timeout",
        type=duration,
        metavar="TIME",
        help="give up detecting the targets' platforms after TIME",
        group=Group.LIMITS,
    )
    # Preflight accepts these, but stage always stops at the first error, and records no run.
    ignored = partial(parser.add_argument, default=SUPPRESS, help=SUPPRESS)
    ignored("--fail-fast", action="store_true")
    ignored("--run-id", dest="ignored_run_id")
    ignored("--keep-runs", type=int, dest="ignored_keep_runs")


def _python_version(text: str) -> str:
    if not re.fullmatch(r"3\.(1[1-9]|[2-9]\d)", text):
        raise ArgumentTypeError(f"{text!r} is not a Python version from 3.11 on, such as 3.12")
    return text


def run(args: Namespace) -> int:
    """Write the bundles. Only targets without a declared platform are contacted."""
    prepared = prepare_request(playbook_request(args), args, fetch=True)
    for warning in prepared.service_warnings():
        print_warning(prepared.warning_policy, warning)
    prepared.warning_policy.sift(
        narrowed_to_run(prepared, prepared.warnings())
    )  # an error would stop the bundle on site
    machines = _identify_machines(prepared, args.timeout or None)
    output: Path = args.bundle_output_dir or prepared.project.folder / _DEFAULT_OUTPUT
    names = _bundle_names(prepared.playbook.name, machines)
    rows: list[dict[str, object]] = []
    has_secrets = False

    def print_path(name: str) -> None:
        if args.output != "json":
            try:
                print_line(os.path.relpath(output / name))
            except ValueError:  # on another Windows drive
                print_line(str(output / name))

    interrupt_on_termination()  # unwind on SIGTERM too, which removes partial files
    with TemporaryDirectory(prefix="preflight-stage-") as scratch, _locked_output(output):
        runtime = open_runtime(args.python, Path(scratch, "python")) if args.python else None
        libraries = _engine_libraries(args, prepared, machines, runtime, Path(scratch))
        if libraries is None:
            _warn_of_old_engine(prepared, output)
        python = args.plugin_python or (libraries and libraries.python) or PYTHON_VERSION
        config = _stage_config(prepared, args, Path(scratch), python)
        _refuse_bad_plugin_params(prepared, machines, config)
        bundles = list(zip(prepared.plans, machines, names, strict=True))
        # Writing all bundles under temporary names instead would need twice the space on a stick.
        if len(bundles) > 1:
            for plan, machine, name in bundles:
                stage(plan, machine, config, output / name, dry_run=True)
        for plan, machine, name in bundles:
            manifest = stage(plan, machine, config, output / name)
            has_secrets |= bool(manifest.secrets)
            rows.append(
                {"target": machine.name, "bundle": str(output / name), "bytes": manifest.size}
            )
            print_path(name)
        if libraries is not None:
            write_engine(output / ENGINE_NAME, libraries)
            print_path(ENGINE_NAME)
        if runtime is not None:
            install_runtime(runtime, output)
            print_path(LAUNCHER_NAME)
    if args.output == "json":
        print_json(rows)
    if args.plaintext_secrets:
        print_error("the bundles contain secrets in plain text: keep them safe")
    elif has_secrets:
        print_error("the bundled secrets need a key: apply the bundle with --secret-identity KEY")
    if secret_vars := prepared.request.secret_vars:
        options = " ".join(f"--secret-var {name}" for name in secret_vars)
        print_error(f"secret variables are not bundled: apply the bundle with {options}")
    return 0


def _warn_of_old_engine(prepared: Prepared, output: Path) -> None:
    if version := outdated_version(output / ENGINE_NAME):
        # The engine must suit the stick's own Python, if it has one.
        flag = "--python" if (output / LAUNCHER_NAME).exists() else "--with-engine"
        text = (
            f"{output / ENGINE_NAME} is from the older release {version}, and may not run these "
            f"bundles: to renew it, stage again with {flag}"
        )
        print_warning(prepared.warning_policy, Warn.BUNDLE_INCOMPLETE.saying(text))


@contextmanager
def _locked_output(output: Path) -> Generator[None]:
    """Create, lock and clean the output directory. Remove it again if it is new and stays empty."""
    existed = output.exists()
    output.mkdir(parents=True, exist_ok=True)
    try:
        with ExitStack() as stack:
            with suppress(OSError):  # some network file systems cannot lock a directory
                stack.enter_context(file_lock(output))
                remove_partial_files(output)
            yield
    finally:
        if not existed:
            with suppress(OSError):
                output.rmdir()


def _identify_machines(prepared: Prepared, within_s: float | None) -> list[Machine]:
    """Return each plan's machine, asking the remote targets that declare no platform."""
    hosts = [plan.host for plan in prepared.plans]
    if devices := ", ".join(host.name for host in hosts if host.transport == "none"):
        message = f"a device cannot run a bundle: leave out {devices}, for example with -t"
        raise ConfigError(message)
    platforms = {
        host.name: (platform.os, platform.arch)
        for host in hosts
        if (platform := host.platform or (this_machine() if host.transport == "local" else None))
    }
    find = prepared.vault.find
    unknown = [resolve_credentials(host, find) for host in hosts if host.name not in platforms]
    concurrency = prepared.settings.concurrency or len(unknown)
    problems: list[Problem] = []
    gathering = gather_facts(unknown, {}, concurrency=concurrency, within_s=within_s)
    for host, facts in run_until_signal(gathering):
        if isinstance(facts, PreflightError):
            problems.append(Problem(f"cannot detect the platform of {host.name}: {facts.message}"))
        else:
            system = cast("dict[str, str]", facts["os"])
            arch = system["arch"] if system["arch"] in ("amd64", "arm64") else ""
            platforms[host.name] = system["family"], arch
    if problems:
        problems += (
            Problem(
                f"the variable platform of {plan.host.name} is not used, {plan.vars['platform']!r}:"
                " it counts only in an Ansible inventory, as a string such as linux/arm64"
            )
            for plan in prepared.plans
            if plan.host.name not in platforms and "platform" in plan.vars
        )
        hint = (
            "to stage without connecting, set platform: {os: windows, arch: amd64} for the host in "
            "preflight.yml, or windows/amd64 in the platform column of a hosts_file"
        )
        raise ConfigError([*problems, Problem(hint)])
    machines: list[Machine] = []
    for host in hosts:
        family, arch = platforms[host.name]
        machines.append(Machine(name=host.name, address=host.address, os=family, arch=arch))
    return machines


def _bundle_names(playbook: str, machines: Sequence[Machine]) -> list[str]:
    targets: dict[str, str] = {}
    for machine in machines:
        name = bundle_name(playbook, machine)
        if name in targets:
            raise ConfigError(
                f"{targets[name]} and {machine.name} would have the same file {name}: "
                "stage them into separate directories"
            )
        targets[name] = machine.name
    return list(targets)


def _stage_config(prepared: Prepared, args: Namespace, scratch: Path, python: str) -> StageConfig:
    """Collect the inputs of all bundles. Each plugin is staged once per platform."""
    modules = {task.module for plan in prepared.plans for task in plan.all_tasks}
    plugins = [plugin for plugin in prepared.discovery.plugins if plugin.name in modules]
    if shipped := [plugin.name for plugin in plugins if plugin.source == SHIPPED]:
        tasks = (task for plan in prepared.plans for task in plan.all_tasks)
        task = next(task for task in tasks if task.module in shipped)
        problem = (
            f"a bundle cannot contain the plugin {task.module}: apply this playbook over SSH, "
            "or move the task to a playbook of its own"
        )
        raise ConfigError([task.problem(problem)])
    staged: dict[tuple[str, str], StagedPlugin] = {}
    policy = prepared.warning_policy
    if not args.plaintext_secrets:  # a bundle leaves the controller, so the default is stricter
        policy = replace(policy, levels={Warn.PLAINTEXT_PASSWORD: "error", **policy.levels})
    warn = cache(partial(print_warning, policy))

    def stage_once(plugin: DiscoveredPlugin, machine: Machine) -> StagedPlugin:
        key = plugin.name, machine.platform
        if key not in staged:
            staged[key] = run_until_signal(
                stage_plugin(
                    plugin,
                    machine,
                    python=python,
                    scratch=scratch,
                    settings=prepared.settings,
                    warn=warn,
                )
            )
            interrupt_on_termination()  # the event loop has reset the signal handlers
        return staged[key]

    def warn_of_config(name: str) -> None:
        problem = f"plugin {name} does not start here, so files in its config may not be bundled"
        warn(Warn.BUNDLE_INCOMPLETE.saying(f"{problem}: name them in its params"))

    asking = with_config_paths(prepared, plugins_with_config_files(prepared), warn_of_config)
    asked = run_until_signal(asking).discovery.plugins
    interrupt_on_termination()  # the event loop has reset the signal handlers
    request = prepared.request
    return StageConfig(
        playbook=prepared.playbook,
        project=replace(prepared.project, warning_levels=dict(prepared.warning_policy.levels)),
        sources=source_params(modules, prepared.discovery.names),
        plugins={plugin.name: partial(stage_once, plugin) for plugin in plugins},
        config_paths={plugin.name: plugin.config_paths for plugin in asked},
        vault=prepared.vault,
        memory=SyncMemory(prepared.project.folder),
        plaintext_secrets=args.plaintext_secrets,
        sign=partial(sign, key=args.sign) if args.sign else None,
        warn=warn,
        choices=(request.tags, request.skip_tags, request.overrides),
    )


def _refuse_bad_plugin_params(
    prepared: Prepared, machines: Sequence[Machine], config: StageConfig
) -> None:
    """Before any bundle is written, refuse what its apply would refuse before its first task.

    Each bundle has one target, so its plan is judged alone, with that target's variables. A task
    that may not run gets a warning instead, since its bundle can still succeed.
    """
    for plan, machine in zip(prepared.plans, machines, strict=True):
        tasks = [task for task in plan.tasks_of_run if task.module in config.plugins]
        names = sorted({task.module for task in tasks})
        staged = {name: config.plugins[name](machine) for name in names}
        handshakes = {name: each.handshake for name, each in staged.items() if each.handshake}
        if not handshakes:
            continue
        refuse_violations(prepared, [plan], certain_tasks([plan], names), handshakes)
        bundled = replace(plan, tasks=tasks, health=[])
        marked = MarkedValues(prepared.playbook, [bundled], handshakes)
        for warning in passwords_for_plugins(marked, is_bundle=True):
            if not warning.is_waived:
                config.warn(warning)
        renderer = OfflineRenderer(plan.vars)
        enabled = [task for task in tasks if not renderer.is_disabled(task)]
        for problem in schema_violations(prepared, [plan], enabled, handshakes):
            config.warn(Warn.BUNDLE_INCOMPLETE.saying(f"if this task runs, it fails: {problem}"))


def _engine_libraries(
    args: Namespace,
    prepared: Prepared,
    machines: Sequence[Machine],
    runtime: WindowsRuntime | None,
    scratch: Path,
) -> Libraries | None:
    """Gather the engine's libraries for the targets' platform, if an engine was requested.

    They come from ``--engine-wheels`` if that is given. Otherwise the installed libraries are used
    if they suit the targets' platform and Python, and wheels are downloaded if they do not.
    """
    if not (args.with_engine or args.engine_wheels or runtime):
        return None
    # Imported late: it needs `packaging`, which the zipapp leaves out.
    from preflight.bundles.libraries import download_wheels, installed_libraries, unpack_wheels

    for machine in machines:
        if runtime and machine.platform != f"windows/{runtime.arch}":
            raise ConfigError(
                f"--python {args.python} is for windows/{runtime.arch}, but {machine.name} is "
                f"{machine.platform}: select matching targets with -t, or correct its platform"
            )
    modules = {module for plan in prepared.plans for module in plan.modules if module in BUILTINS}
    needed = {library for module in modules for library in BUILTINS[module].libraries}
    local = this_machine()
    # One engine serves one platform. The controller's own is preferred if a target has it.
    platforms = {machine.platform: machine for machine in machines or [local]}
    machine = platforms.get(local.platform) or next(iter(platforms.values()))
    python = runtime.version if runtime else PYTHON_VERSION
    wheels: Path | None = args.engine_wheels
    if wheels is None:
        if len(platforms) > 1:
            hint = "stage other platforms into separate directories"
            text = f"{ENGINE_NAME} will run only on {machine.platform}: {hint}"
            print_warning(prepared.warning_policy, Warn.BUNDLE_INCOMPLETE.saying(text))
        if (machine.platform, python) == (local.platform, PYTHON_VERSION):
            return installed_libraries(needed)
        print_error(f"downloading wheels for Python {python} on {machine.platform}")
        wheels = scratch / "wheels"
        download_wheels(wheels, machine, python, needed)
    libraries = unpack_wheels(wheels, scratch / "libraries", machine, python, needed)
    if runtime and (libraries.python, libraries.machine) != (python, f"windows-{runtime.arch}"):
        raise ConfigError(
            f"the wheels are for Python {libraries.python} on {libraries.machine}, but --python is "
            f"{python} on windows-{runtime.arch}: omit --engine-wheels to download matching ones"
        )
    return libraries
