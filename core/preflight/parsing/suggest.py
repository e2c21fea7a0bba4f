"""Suggest corrections for mistyped names."""

from __future__ import annotations

from collections.abc import Iterable

# Our names, and their equivalents in other tools or everyday language.
_SYNONYMS: dict[str, tuple[str, ...]] = {
    "--target": ("--host", "--hosts", "--limit"),
    "--var": ("--extra-var", "--extra-vars", "--set"),
    "absent": ("deleted", "purged", "removed", "uninstalled"),
    "address": ("host", "hostname", "ip", "ansible_host"),
    "args": ("argv", "arguments"),
    "become": ("sudo", "become_user", "become_method", "become_password"),
    "check": ("--check", "--diff", "--dry-run"),
    "cmd": ("command", "executable", "run", "script"),
    "creates": ("unless", "only_if_missing"),
    "depends_on": ("after", "needs", "require", "requires"),
    "dest": ("path", "destination", "target", "name"),
    "ensure": ("state",),
    "file": ("copy", "template"),
    "for_each": ("loop", "with_items", "items", "foreach"),
    "ignore_errors": ("allow_failure", "continue_on_error", "ignore_failure"),
    "jump": ("bastion", "gateway", "proxy", "proxyjump", "proxy_jump"),
    "on_change": ("listen", "onchanges", "subscribe", "watch"),
    "packages": ("name", "names", "package"),
    "path": ("dest", "destination", "dir", "name"),
    "present": ("installed",),
    "private_key": ("identity_file", "identityfile", "key", "key_file", "ssh_key"),
    "running": ("active", "start", "started", "up"),
    "service": ("systemd", "systemd_unit"),
    "shell": ("command", "cmd", "exec", "run", "script"),
    "startup_type": ("enabled", "enable"),
    "stopped": ("down", "inactive", "stop"),
    "system_package": ("apt", "dnf", "package", "packages", "yum"),
    "username": ("ansible_user", "login", "user"),
    "when": ("if", "only_if"),
    "working_dir": ("chdir", "cwd", "dir"),
}
_MAX_TYPO = 4  # characters added or left out; a wrong one counts as both


def synonym_in(word: str, known: Iterable[str]) -> str:
    """Return the name in ``known`` that means the same as ``word``, or an empty string."""
    return next((name for name in known if word.lower() in _SYNONYMS.get(name, ())), "")


def nearest(word: str, known: Iterable[str]) -> str:
    """Return the name in ``known`` that ``word`` was likely meant to be, or an empty string."""
    names = {name.lower(): name for name in known}
    if synonym := synonym_in(word, names.values()):
        return synonym
    lowered = word.lower()
    same_stem = [
        name for name in names if name[:3] == lowered[:3] and abs(len(name) - len(word)) < 3
    ]
    matches = (
        _similar(lowered, names, cutoff=0.8)
        or [name for name in names if len(lowered) > 2 and name.startswith(lowered)]
        or [name for name in names if _is_one_slip(lowered, name)]
        or _similar(lowered, same_stem, cutoff=0.7)
    )
    return names[matches[0]] if matches else ""


def _similar(word: str, names: Iterable[str], cutoff: float) -> list[str]:
    """Return the names that differ from ``word`` by a typo, the closest first.

    The ratio alone is not enough: long names with a common prefix reach it despite another word.
    """
    import difflib  # deferred: only needed for errors

    def differing(name: str) -> int:
        blocks = difflib.SequenceMatcher(None, name, word).get_matching_blocks()
        return len(name) + len(word) - 2 * sum(block.size for block in blocks)

    close = difflib.get_close_matches(word, list(names), cutoff=cutoff)
    return [name for name in close if differing(name) <= _MAX_TYPO]


def _is_one_slip(word: str, name: str) -> bool:
    """Return whether one letter is wrong or two are swapped, which a short word's ratio misses."""
    if len(word) != len(name) or len(word) < 3:
        return False
    wrong = [(typed, meant) for typed, meant in zip(word, name, strict=True) if typed != meant]
    return len(wrong) == 1 or (len(wrong) == 2 and wrong[0] == wrong[1][::-1])


def did_you_mean(word: str, known: Iterable[str]) -> str:
    """Return ``; did you mean 'x'?`` for the best match in ``known``, or an empty string."""
    suggestion = nearest(word, known)
    return f"; did you mean {suggestion!r}?" if suggestion else ""
