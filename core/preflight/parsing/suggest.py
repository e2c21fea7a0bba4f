"""Suggest corrections for mistyped names.

:func:`nearest` is a wide guess, for a hint in a message. Only :func:`typos` may decide that a name
is refused because it is close to another.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

# Our names, and their equivalents in other tools or everyday language.
_SYNONYMS: dict[str, tuple[str, ...]] = {
    "--target": ("--host", "--hosts", "--limit"),
    "--var": ("--extra-var", "--extra-vars", "--set"),
    "absent": ("deleted", "purged", "removed", "uninstalled"),
    "address": ("host", "hostname", "ip", "ansible_host"),
    "apply": ("deploy", "run"),
    "args": ("argv", "arguments"),
    "become": ("sudo", "become_user", "become_method", "become_password"),
    "check": ("--check", "--diff", "--dry-run"),
    "cmd": ("command", "executable", "run", "script"),
    "creates": ("unless", "only_if_missing"),
    "depends_on": ("after", "needs", "require", "requires"),
    "dest": ("path", "destination", "target", "name"),
    "encrypt": ("add", "create", "set"),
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
_SHORTEST_WORD = 5  # shorter words are often one letter apart, like "hall" and "wall"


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


def typos(
    words: Iterable[str], known: Iterable[str], *, shortest: int = _SHORTEST_WORD
) -> list[tuple[str, str]]:
    """Return each pair of a word and a name in ``known`` of which the word is a typo.

    A typo differs only in letter case or separators, or by one letter that is added, dropped,
    changed or swapped in a part of at least ``shortest`` letters. It never differs in a digit.
    """
    by_variant: dict[str, list[str]] = {}  # comparing all pairs would be slow for a fleet
    for word in words:
        for variant in _variants(word):
            by_variant.setdefault(variant, []).append(word)
    numbers = {_numbers(each[0]) for each in by_variant.values()}
    pairs = {
        (word, name)
        for name in known
        if _numbers(name) in numbers
        for variant in _variants(name)
        for word in by_variant.get(variant, ())
    }
    return sorted(pair for pair in pairs if _is_typo(*pair, shortest))


def typo_of(word: str, known: Iterable[str]) -> str:
    """Return the name in ``known`` of which ``word`` is a typo, or an empty string."""
    return next((name for _, name in typos([word], known)), "")


def _parts(name: str) -> list[str]:
    """Split a name such as ``hall_a``, ``hallA`` or ``hall2a`` into its words and numbers."""
    spaced = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name)
    return re.findall(r"\d+|[^\W\d_]+", spaced.lower())


def _numbers(name: str) -> str:
    return " ".join(re.findall(r"\d+", name))


def _variants(name: str) -> set[str]:
    """Return a name's letters, each time without one. A typo shares a variant with its name."""
    letters = re.sub(r"[\W\d_]", "", name.lower())
    numbers = _numbers(name)
    return {letters[:at] + letters[at + 1 :] + numbers for at in range(len(letters) + 1)}


def _is_typo(word: str, name: str, shortest: int) -> bool:
    """Judge two names that share one of their :func:`_variants`, and so have the same numbers."""
    ours, theirs = _parts(word), _parts(name)
    if "".join(ours) == "".join(theirs):
        return word != name
    differing = [pair for pair in zip(ours, theirs, strict=False) if pair[0] != pair[1]]
    if len(ours) != len(theirs) or len(differing) != 1:
        return False
    short, long = sorted(differing[0], key=len)
    if len(short) < shortest:
        return False
    if len(short) < len(long):
        return short in _variants(long)
    wrong = [at for at in range(len(short)) if short[at] != long[at]]
    return _is_one_slip(short, long) and wrong[-1] - wrong[0] <= 1


def did_you_mean(word: str, known: Iterable[str]) -> str:
    """Return ``; did you mean 'x'?`` for the best match in ``known``, or an empty string."""
    suggestion = nearest(word, known)
    return f"; did you mean {suggestion!r}?" if suggestion else ""
