"""Find the line that keeps a setting of sshd from taking effect, in its file or an included one.

sshd uses the first value of a keyword among the lines with the same condition, and reads included
files where their ``Include`` stands. ``Match all`` overrides the lines above the first ``Match``.
"""

from __future__ import annotations

import posixpath
import shlex
from collections.abc import Collection, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from preflight.module_support.sections import SSHD, normal_heading, setting_of

_MAX_DEPTH = 16  # of includes, as in sshd
_ALL = (normal_heading("Match all"),)
_SAME_KEYWORD = {"challengeresponseauthentication": "kbdinteractiveauthentication"}
_SAME_VALUE = {"without-password": "prohibit-password", "true": "yes", "false": "no"}
# OpenSSH 9.2 uses the last value of these, which is not documented and so may change.
_UNCERTAIN_ORDER = {
    *("ipqos", "maxstartups", "persourcemaxstartups"),
    *("persourcenetblocksize", "streamlocalbindmask"),
}


class Setting(NamedTuple):
    """A line of a file. ``condition`` has the headings under which it is read."""

    path: str
    line_index: int
    keyword: str  # as written; a Subsystem's includes its name
    value: tuple[str, ...]
    condition: tuple[str, ...]

    @property
    def name(self) -> str:
        return _SAME_KEYWORD.get(self.keyword.lower(), self.keyword.lower())


def main_file(path: str) -> str:
    """Return the file that includes a drop-in, or else ``path`` itself."""
    folder = posixpath.dirname(path)
    return folder.removesuffix(".d") if folder.endswith("sshd_config.d") else path


def usual_patterns(path: str) -> list[str]:
    """Return the patterns for the files that sshd usually reads together with ``path``."""
    main = main_file(path)
    return [main, f"{main}.d/*.conf"]


def read_script(patterns: Collection[str]) -> str:
    """Return a script that prints the readable files which match, for :func:`split_output`."""
    return (
        f"(IFS=; for pattern in {shlex.join(patterns)}; do for file in $pattern; do\n"
        """if [ -f "$file" ] && [ -r "$file" ]; then printf '%s\\n' "$file"\n"""
        """tr -d '\\000' <"$file"; printf '\\000'; fi\n"""
        "done; done; printf '\\000')\n"
    )


def split_output(output: bytes) -> tuple[dict[str, str], bytes]:
    """Return the files that :func:`read_script` has printed, by path, and the output after them."""
    files: dict[str, str] = {}
    start = 0
    while (end := output.find(b"\0", start)) > start:
        path, _, text = output[start:end].decode(errors="replace").partition("\n")
        files[posixpath.normpath(path)] = text
        start = end + 1
    return files, output[start + 1 :]


def included_patterns(path: str, files: Mapping[str, str]) -> set[str]:
    """Return the patterns of all ``Include`` lines in the files that belong to ``path``."""
    settings = (setting_of(line) for text in files.values() for line in text.split("\n"))
    values = (value for keyword, value in settings if keyword.lower() == "include")
    return {pattern for value in values for pattern in _patterns(value, main_file(path))}


def overrides(
    path: str, indexes: Collection[int], files: Mapping[str, str]
) -> Iterator[tuple[Setting, Setting]]:
    """Yield each of the lines ``indexes`` of ``path`` whose value is not used, with its rival."""
    settings = list(_settings([main_file(path)], (), files))
    if not any(each.path == path for each in settings):  # a drop-in that is not included yet
        settings = list(_settings([path], (), files))
    first: dict[tuple[str, tuple[str, ...]], int] = {}
    for number, each in enumerate(settings):
        first.setdefault((each.name, each.condition), number)
    for own in settings:
        if own.path == path and own.line_index in indexes:
            alike = first[own.name, own.condition]
            for_all = first.get((own.name, _ALL), alike)
            used = settings[min(alike, for_all) if own.condition else for_all]
            if used.value != own.value:
                yield own, used


def _settings(
    chain: Sequence[str], outer: tuple[str, ...], files: Mapping[str, str]
) -> Iterator[Setting]:
    """Yield the settings that do not add up, from the last file in a ``chain`` of includes."""
    path, condition = chain[-1], outer
    for index, line in enumerate(files.get(path, "").split("\n")):
        keyword, value = setting_of(line)
        name = keyword.lower()
        if name == "match":
            condition = tuple(dict.fromkeys([*outer, normal_heading(line)]))
        elif name == "include":
            if len(chain) >= _MAX_DEPTH:
                continue
            for pattern in _patterns(value, chain[0]):
                for other in sorted(files):
                    if other not in chain and _is_included(other, pattern):
                        yield from _settings([*chain, other], condition, files)
        elif name == "subsystem":
            subsystem, *command = _words(value) or [""]
            yield Setting(path, index, f"{keyword} {subsystem}", tuple(command), condition)
        elif SSHD.single_keyword(line) and name not in _UNCERTAIN_ORDER:
            words = tuple(_SAME_VALUE.get(word, word) for word in _words(value.lower()))
            yield Setting(path, index, keyword, words, condition)


def _is_included(path: str, pattern: str) -> bool:
    return path.count("/") == pattern.count("/") and fnmatchcase(path, pattern)


def _patterns(value: str, main: str) -> list[str]:
    folder = posixpath.dirname(main)
    return [posixpath.normpath(posixpath.join(folder, word)) for word in _words(value)]


def _words(value: str) -> list[str]:
    try:
        return shlex.split(value, comments=True)
    except ValueError:  # an unclosed quote
        return value.split()
