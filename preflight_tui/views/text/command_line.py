"""Spell a request as the command that a user would type, without its secrets."""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from preflight.events.masking.credentials import has_credential, without_credentials
from preflight.events.masking.names import HIDDEN_IN_COMMAND_LINE

if TYPE_CHECKING:
    from preflight.project.rollout import RolloutOptions
    from preflight.request import Request

# The settings that say what is compared, and how much a run may ask of the network.
_SETTINGS: dict[str, Callable[[float], list[str]]] = {
    "checksum": lambda _: [],
    "concurrency": lambda count: [str(count)],
    "bandwidth_limit": lambda rate: [f"{rate / 1000:.0f}k" if rate else "0"],
    "max_message_bytes": lambda size: [str(size)],
}
# The settings that say when a run ends. They suit an apply after an apply, but not after a check.
_LIMITS: dict[str, Callable[[float], list[str]]] = {
    "timeout": lambda seconds: [_duration(seconds)],
    "wait_for_targets": lambda seconds: [_duration(seconds)],
    "fail_fast": lambda _: [],
}


class Invocation(NamedTuple):
    """How a run was started, from the folder ``cwd``. ``mask`` hides the run's secrets."""

    request: Request
    cwd: Path
    mask: Callable[[str], str]
    review_file: Path | None = None  # of --save or --reviewed
    withheld: Callable[[], list[str]] = list  # the names of the -e whose values are not stored


def kept_variables(invocation: Invocation) -> list[str]:
    """Spell out the ``-e`` that a retry inherits, since the mistake may be in one of them."""
    latest: dict[str, str] = {}
    for override in reversed(invocation.request.overrides):
        latest.setdefault(override.partition("=")[0], override)
    shown = [each for each in reversed(latest.values()) if not _looks_secret(each, invocation.mask)]
    return [word for each in shown if each.isprintable() for word in flag("-e", each)]


def typed(words: Sequence[str], program: str = "preflight") -> str:
    """Return a command for the user's shell, or describe it if it cannot be printed safely."""
    is_windows = sys.platform == "win32"
    text = "".join(words)
    if not text.isprintable() or (is_windows and re.search(r'["$%`]', text)):
        return f"run {words[0]} with the same arguments"
    return " ".join([program, *map(_windows_quote if is_windows else shlex.quote, words)])


def _windows_quote(word: str) -> str:
    """Quote a word for both cmd and PowerShell."""
    if re.fullmatch(r"[\w=:./\\-]+", word):
        return word
    return '"' + re.sub(r"\\+$", r"\g<0>\g<0>", word) + '"'


def arguments(invocation: Invocation, command: str) -> Iterator[str]:
    """Yield the arguments that give ``command`` the playbook, selection and options of the run."""
    request = invocation.request

    def from_cwd(path: Path | None) -> Path | None:  # a retry runs in the folder of its first run
        has_moved = request.folder != invocation.cwd
        return request.folder / path if path and request.folder and has_moved else path

    playbook = str(from_cwd(request.playbook))
    if request.bundle:
        yield from flag("--bundle", playbook)
        yield from flag("--signers", from_cwd(request.signers))
        is_key = has_credential(request.identity)
        yield from flag("--secret-identity", "KEY_FILE" if is_key else request.identity)
    else:
        yield f"./{playbook}" if playbook.startswith("-") else playbook
        for folder in request.plugins.extra:
            yield from flag("--plugin-dir", from_cwd(folder))
        yield from ["--plugin-dir-only"] if request.plugins.only_extra else []
    for selector in request.targets:
        yield from flag("-t", selector)
    yield from flag("--tags", ",".join(request.tags))
    yield from flag("--skip-tags", ",".join(request.skip_tags))
    # A retry may repeat an -e of its first run. The last one counts, so that one stays.
    for override in reversed(dict.fromkeys(reversed(request.overrides))):
        if _looks_secret(override, invocation.mask):
            yield from flag("--secret-var", override.partition("=")[0])  # asks for the value
        else:
            yield from flag("-e", override)
    for name, source in request.secret_vars.items():
        yield from flag("--secret-var", f"{name}=@{from_cwd(Path(source[1:]))}" if source else name)
    if command != "health":
        yield from flag("--state-file", from_cwd(request.state_file))
        for name in request.ignored_warnings:
            yield from flag("--ignore-warning", name)
    if command == "apply":
        yield from rollout_flags(request.rollout)
    yield from flag("--cluster", without_credentials(request.cluster))
    repeats_an_apply = command == "apply" and not request.dry_run
    for name, words in (_SETTINGS | _LIMITS if repeats_an_apply else _SETTINGS).items():
        if name in request.settings:
            yield from [f"--{name.replace('_', '-')}", *words(request.settings[name])]


def rollout_flags(options: RolloutOptions) -> Iterator[str]:
    flags = {"--waves": options.waves, "--soak": options.soak, "--max-failed": options.max_failed}
    for name, value in flags.items():
        if value is not None:
            yield from flag(name, str(value))


def flag(name: str, value: str | Path | None) -> list[str]:
    if not value:
        return []
    return [f"{name}={value}"] if str(value).startswith("-") else [name, str(value)]


def _looks_secret(override: str, mask: Callable[[str], str]) -> bool:
    name, _, value = override.partition("=")
    if value in ("", "true", "false") or value.startswith("secret:"):
        return False
    return bool(HIDDEN_IN_COMMAND_LINE.search(name)) or without_credentials(mask(value)) != value


def _duration(seconds: float) -> str:
    return f"{seconds:.0f}s" if seconds % 1 == 0 else f"{seconds * 1000:.0f}ms"
