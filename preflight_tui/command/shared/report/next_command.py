"""Choose the command to run next, with the targets, tags and variables of this run."""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from preflight.events import RunFinished
from preflight.events.masking import MASK
from preflight.events.masking.credentials import has_credential, without_credentials
from preflight_tui.command.shared.report.problems import NOTICES, Kind
from preflight_tui.command.shared.report.results import Results
from preflight_tui.views.script_run import is_script

if TYPE_CHECKING:
    from preflight.plan.completed_tasks import Retry
    from preflight.request import Request

_SECRET_NAME = re.compile(
    r"passw|passphrase|secret|token|credential|(pass|pwd?|key|psk)$|(^|[_.-])(pin|auth)($|[_.-])",
    re.IGNORECASE,
)
# The settings that say what is compared, and how much a run may ask of the network.
_SETTINGS: dict[str, Callable[[float], list[str]]] = {
    "checksum": lambda _: [],
    "concurrency": lambda count: [str(count)],
    "bandwidth_limit": lambda rate: [f"{rate / 1000:.0f}k" if rate else "0"],
    "max_message_bytes": lambda size: [str(size)],
}

_EARLIER_EDIT = "If the fix is in an earlier task or its files, use apply instead of retry."


class Invocation(NamedTuple):
    """How a run was started, from the folder ``cwd``. ``mask`` hides the run's secrets."""

    request: Request
    cwd: Path
    mask: Callable[[str], str]
    review_file: Path | None = None  # of --save or --reviewed


class Step(NamedTuple):
    label: str
    command: str
    caveat: str = ""


def next_step(results: Results, end: RunFinished, invocation: Invocation | None) -> Step | None:
    """Return what to do after a run, if anything. A replay has no ``invocation``."""
    if is_script(results.run):
        if results.is_command and end.exit_code and MASK not in results.run.playbook:
            return Step("To repeat it where it did not succeed", typed(["retry", end.run_id]))
        return None  # a command with a secret is not kept
    if "PREFLIGHT_BUNDLES" in os.environ:  # a stick has no `preflight`
        return None
    kinds = {problem.kind for problem in results.problems.all()}.difference(NOTICES)
    needs_fix = bool(kinds - {Kind.OFFLINE, Kind.SURVIVED})
    label = "Next, after a fix" if needs_fix else "Next"
    is_complete = not results.cancelled_by and end.status not in ("cancelled", "crashed")
    if kinds == {Kind.OFFLINE} and is_complete:
        label = "Next, once online"
    review_file = invocation.review_file if invocation else None

    def again(label: str, command: str, *more: str) -> Step | None:
        if invocation is None:
            return None
        return Step(label, typed([command, *_arguments(invocation, command), *more]))

    if results.run.health_only:
        return again(label, "health") if end.exit_code else None
    if results.is_check:
        if is_complete and not needs_fix and results.change_count():
            if invocation and review_file:
                flags = [*_flag("--reviewed", review_file), *_rollout_flags(invocation.request)]
                return Step("Next", typed(["apply", *flags]))
            return again("Next", "apply")
        save = _flag("--save", review_file)
        return again(label, "check", *save) if kinds or not is_complete else None
    review = invocation.request.review if invocation else None
    offline = set(results.outcomes().get("offline", ()))
    # A retry cannot help a machine that was also offline for the review: nothing is approved there.
    is_unseen = (
        kinds == {Kind.OFFLINE}
        and is_complete
        and review is not None
        and offline.issubset(review.unreachable)
    )
    if Kind.NOT_AS_REVIEWED in kinds or is_unseen:
        return again(
            label if is_unseen else "Next", "check", *_flag("--save", review_file or "review.json")
        )
    if end.exit_code == 0:
        retry = invocation.request.retry if invocation else None
        if retry and retry.passed and not review:
            left_out = _left_out(retry)
            if set(retry.unproven) - left_out:
                others = ",".join(f"!{name}" for name in sorted(left_out))
                return again("If the earlier waves need the fix too", "apply", *_flag("-t", others))
        return None
    if results.loose_errors.lines() and set(results.statuses.values()) <= {"ok"}:
        return None  # a retry would find nothing to do
    if results.problems.is_checkout_stale:
        return again("Next, after updating this checkout", "check")
    if results.waves.status.needs_apply or results.problems.needs_apply:
        if review:
            return again("Next", "check", *_flag("--save", review_file or "review.json"))
        return again("Next", "apply")
    if review and results.waves.is_halted and Kind.UNHEALTHY in kinds:  # a fix voids the review
        return again(label, "check", *_flag("--save", review_file or "review.json"))
    is_only_health = bool(kinds) and kinds <= {Kind.UNHEALTHY, Kind.HEALTH_UNKNOWN}
    if is_only_health and is_complete and results.waves.plan is None and not results.change_count():
        return again(label, "health" if review else "apply")
    if invocation and invocation.request.bundle and invocation.request.review is None:
        return again(label, "apply")
    variables = _kept_variables(invocation) if invocation and needs_fix else []
    if (
        results.cancelled_by == "timeout"
        and invocation
        and (limit := invocation.request.settings.get("timeout"))
    ):
        label = f"{label}, with more time"  # a retry would inherit the limit
        variables += ["--timeout", f"{max(60, 2 * limit):.0f}s"]
    caveat = _EARLIER_EDIT if not review and _failed_after_a_change(results) else ""
    return Step(label, typed(["retry", end.run_id, *variables]), caveat)


def _failed_after_a_change(results: Results) -> bool:
    """The fault may then be in what an earlier task has installed, which a retry leaves out."""
    failed = set(results.outcomes().get("failed", ()))
    groups = results.differences.groups()
    return any(group.is_change and not failed.isdisjoint(group.targets) for group in groups)


def _left_out(retry: Retry) -> set[str]:
    """Return the targets that the retry's ``-t`` left out, but not all of the earlier waves."""
    chosen = {path.partition("/")[0] for path in retry.paths}
    if not chosen or not chosen <= retry.targets.keys():  # everything, or a task on all targets
        return set()
    if chosen.isdisjoint(retry.passed):
        chosen.update(retry.passed)
    return retry.targets.keys() - chosen


def _kept_variables(invocation: Invocation) -> list[str]:
    """Spell out the ``-e`` that a retry inherits, since the mistake may be in one of them."""
    latest: dict[str, str] = {}
    for override in reversed(invocation.request.overrides):
        latest.setdefault(override.partition("=")[0], override)
    shown = [each for each in reversed(latest.values()) if not _looks_secret(each, invocation.mask)]
    return [word for each in shown if each.isprintable() for word in _flag("-e", each)]


def typed(words: Sequence[str]) -> str:
    """Return a command for the user's shell, or describe it if it cannot be printed safely."""
    is_windows = sys.platform == "win32"
    text = "".join(words)
    if not text.isprintable() or (is_windows and re.search(r'["$%`]', text)):
        return f"run {words[0]} with the same arguments"
    return " ".join(["preflight", *map(_windows_quote if is_windows else shlex.quote, words)])


def _windows_quote(word: str) -> str:
    """Quote a word for both cmd and PowerShell."""
    if re.fullmatch(r"[\w=:./\\-]+", word):
        return word
    return '"' + re.sub(r"\\+$", r"\g<0>\g<0>", word) + '"'


def _arguments(invocation: Invocation, command: str) -> Iterator[str]:
    request = invocation.request

    def from_cwd(path: Path | None) -> Path | None:  # a retry runs in the folder of its first run
        has_moved = request.folder != invocation.cwd
        return request.folder / path if path and request.folder and has_moved else path

    playbook = str(from_cwd(request.playbook))
    if request.bundle:
        yield from _flag("--bundle", playbook)
        yield from _flag("--signers", from_cwd(request.signers))
        is_key = has_credential(request.identity)
        yield from _flag("--secret-identity", "KEY_FILE" if is_key else request.identity)
    else:
        yield f"./{playbook}" if playbook.startswith("-") else playbook
        for folder in request.plugins.extra:
            yield from _flag("--plugin-dir", from_cwd(folder))
        yield from ["--plugin-dir-only"] if request.plugins.only_extra else []
    for selector in request.targets:
        yield from _flag("-t", selector)
    yield from _flag("--tags", ",".join(request.tags))
    yield from _flag("--skip-tags", ",".join(request.skip_tags))
    for override in request.overrides:
        if _looks_secret(override, invocation.mask):
            yield from _flag("--secret-var", override.partition("=")[0])  # asks for the value
        else:
            yield from _flag("-e", override)
    for name, source in request.secret_vars.items():
        yield from _flag(
            "--secret-var", f"{name}=@{from_cwd(Path(source[1:]))}" if source else name
        )
    if command != "health":
        yield from _flag("--state-file", from_cwd(request.state_file))
    if command == "apply":
        yield from _rollout_flags(request)
    yield from _flag("--cluster", without_credentials(request.cluster))
    for name, words in _SETTINGS.items():
        if name in request.settings:
            yield from [f"--{name.replace('_', '-')}", *words(request.settings[name])]


def _rollout_flags(request: Request) -> Iterator[str]:
    options = request.rollout
    flags = {"--waves": options.waves, "--soak": options.soak, "--max-failed": options.max_failed}
    for name, value in flags.items():
        if value is not None:
            yield from _flag(name, str(value))


def _flag(name: str, value: str | Path | None) -> list[str]:
    if not value:
        return []
    return [f"{name}={value}"] if str(value).startswith("-") else [name, str(value)]


def _looks_secret(override: str, mask: Callable[[str], str]) -> bool:
    name, _, value = override.partition("=")
    if value in ("", "true", "false") or value.startswith("secret:"):
        return False
    return bool(_SECRET_NAME.search(name)) or without_credentials(mask(value)) != value
