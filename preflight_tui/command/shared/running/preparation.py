"""Turn command-line arguments into a request and a prepared run."""

from __future__ import annotations

import os
from argparse import Namespace
from collections.abc import Callable
from pathlib import Path

from msgspec import structs

from preflight.engine.preparation import Prepared, try_prepare
from preflight.engine.validation import blocking_errors, hide_broken_passwords
from preflight.engine.warning_scope import refusal_of_run
from preflight.errors import ConfigError, Problem, sort_problems
from preflight.plugins.discovery import PluginSearch
from preflight.project.actions.remote import locate
from preflight.project.root import CONFIG_NAME
from preflight.request import Request, read_reviewed
from preflight.warnings import NamedWarning, Warn
from preflight_tui.command.shared.credentials.prompts import make_prompter
from preflight_tui.command.shared.credentials.secret_vars import sources
from preflight_tui.command.shared.flags import bundle_path, rollout_options, settings
from preflight_tui.command.shared.running.fetching import make_fetcher


def playbook_request(
    args: Namespace, *, dry_run: bool = False, pending_is_4: bool = False
) -> Request:
    """Build a request from the playbook and bundle flags."""
    bundle = bundle_path(args)
    return Request(
        playbook=bundle or args.playbook,
        bundle=bundle is not None,
        signers=getattr(args, "signers", None),
        identity=getattr(args, "secret_identity", ""),
        dry_run=dry_run,
        pending_is_4=pending_is_4,
        targets=args.target,
        overrides=args.var,
        secret_vars=sources(args.secret_var),
        tags=args.tags,
        skip_tags=args.skip_tags,
        ignored_warnings=getattr(args, "ignore_warning", ()),
        plugins=plugin_search(args),
    )


def prepare_request(
    request: Request,
    args: Namespace,
    validate: Callable[[Prepared], list[Problem]] = blocking_errors,
    *,
    fetch: bool = False,
    find_warnings: Callable[[Prepared], list[NamedWarning]] | None = None,
) -> Prepared:
    """Load, validate and plan a request with the settings from the command line.

    This changes to the request's folder if it has one. ``fetch`` downloads what comes from Git.
    Raises :class:`ConfigError` with all problems, including those that ``validate`` returns.
    It carries the project's warnings, or those of ``find_warnings`` if the whole playbook loaded.
    """
    is_binding = fetch and not request.dry_run  # only runs and stage fetch
    if request.bundle:
        from preflight_tui.command.shared.running.bundle_run import prepare_bundle_run

        prepared = prepare_bundle_run(_with_flags(request, args), args)
        return _with_flag_warnings(prepared, args, is_binding=is_binding)
    remotes = make_fetcher(args) if fetch else locate
    prepared, problems = try_prepare(
        _with_flags(request, args),
        make_prompter(args),
        remotes,
        fetch_plugin=make_fetcher(args, kind="plugin") if fetch else None,
    )
    is_loaded = not problems
    if prepared is not None:
        problems += validate(prepared)
    if problems or prepared is None:
        if message := _other_kind_of_file(request.playbook):
            raise ConfigError(message)
        if prepared is None:
            raise ConfigError(sort_problems(problems))
        hide_broken_passwords(prepared, problems)
        if find_warnings is None:
            raise refusal_of_run(prepared, sort_problems(problems))
        warnings = (
            sort_problems(find_warnings(prepared)) if is_loaded else prepared.project_warnings()
        )
        raise prepared.warning_policy.refusal(sort_problems(problems), warnings)
    return _with_flag_warnings(prepared, args, is_binding=is_binding)


def _with_flag_warnings(prepared: Prepared, args: Namespace, *, is_binding: bool) -> Prepared:
    """``is_binding`` says that the selected tasks will change machines, now or from a bundle."""
    if getattr(args, "save", None) is not None:
        prepared = structs.replace(prepared, saves_review=True)
    if not getattr(args, "has_empty_tags", False) or args.tags:
        return prepared
    warning = Warn.EMPTY_TAGS.saying(
        "an empty --tags leaves out no task: name a tag, or pass --tags all for every task",
        is_advisory=not (is_binding or prepared.saves_review),
    )
    return structs.replace(prepared, retry_warnings=[*prepared.retry_warnings, warning])


def _other_kind_of_file(path: Path) -> str:
    """Explain a file of ours that was passed as the playbook, or return an empty string."""
    if _is_review(path):
        return f"{path} is a review, not a playbook: use apply --reviewed {path}"
    if path.suffix == ".zip" and os.path.isfile(path):
        return f"{path} is not a playbook: for a bundle, use apply --bundle {path}"
    if path.name == CONFIG_NAME and os.path.isfile(path):
        return (
            f"{path} configures the project, and is not a playbook: "
            "keep your tasks in another file, such as site.yml, and pass that file"
        )
    return ""


def _is_review(path: Path) -> bool:
    try:
        return os.path.isfile(path) and read_reviewed(path).review is not None
    except ConfigError:
        return False


def _with_flags(request: Request, args: Namespace) -> Request:
    trace: Path | None = getattr(args, "trace_wire", None)
    beside: Path | None = getattr(args, "executable_location", None)
    overridden = tuple(f"{name}=" for name in request.secret_vars)
    updated = structs.replace(
        request,
        overrides=[text for text in request.overrides if not text.startswith(overridden)],
        plugins=structs.replace(request.plugins, beside=beside),
        settings={**request.settings, **settings(args)},
        ignored_warnings=sorted({*request.ignored_warnings, *getattr(args, "ignore_warning", ())}),
        rollout=rollout_options(args).over(request.rollout),
        if_busy=getattr(args, "if_busy", request.if_busy),
        allow_offline=getattr(args, "allow_offline", False) or request.allow_offline,
        cluster=getattr(args, "cluster", "") or request.cluster,
        run_id=getattr(args, "run_id", ""),
        trace_wire=trace.absolute() if trace else request.trace_wire,
    )
    if request.folder is not None:
        os.chdir(request.folder)
    return updated


def plugin_search(args: Namespace) -> PluginSearch:
    """Return the plugin search path. Raises :class:`ConfigError` if a folder is missing."""
    for folder in args.plugin_dir:
        if not folder.is_dir():
            raise ConfigError(f"--plugin-dir {folder}: directory not found")
    return PluginSearch(extra=args.plugin_dir, only_extra=args.plugin_dir_only)
