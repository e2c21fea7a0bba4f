"""Find the parts of an error that differ each time the same thing goes wrong.

A part is *incidental* only if its form or its label shows that it is a time, a process ID or a
generated name. A bare number never is, because it may be a status, an error code or a port.
Wrongly splitting a group costs the operator a line, but wrongly joining two hides a cause.

Every repeat is bounded or starts at a word's beginning, so that a search takes linear time.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from functools import cache

_MONTH = "(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)"
_WEEKDAY = "(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun),? )?"
_ZONE = r"(?: ?[AP]M\b)?(?:Z| ?[+-]\d\d:?\d\d\b| (?:UTC|GMT)\b)?"
_UNIT = r"(?:[nuµm]?s|(?:milli)?seconds?|m?secs?|minutes?|mins?|hours?)"
_TIMES = [
    rf"(?<!\d)\d{{4}}-\d\d-\d\d[T_]\d\d[:_-]\d\d[:_-]\d\d(?:[.,_]\d{{1,9}})?{_ZONE}",
    r"(?<!\d)20\d\d[-/]\d\d[-/]\d\d(?!\d)",
    r"\b\d\d?[./]\d\d?[./]20\d\d\b",
    r"(?<!\d)20\d{6}[T_-]?\d{6}(?:-[0-9a-f]{4}\b)?(?!\d)",  # also the ID of a run
    rf"\b{_WEEKDAY}(?:\d\d?[ /-]{_MONTH}[ /-]\d{{4}}(?::\d\d:\d\d:\d\d)?|{_MONTH}  ?\d\d?)\b",
    # The surroundings tell a time from a MAC address, and from a line and column after a file.
    rf"(?<![\w:.-])(?<!line )[0-2]?\d:[0-5]\d(?::[0-6]\d(?:[.,]\d{{1,9}})?)?{_ZONE}(?!:?\w)",
    r"\b1[6-9]\d{8}(?:\d{3}|\.\d{1,9})?\b",  # Unix time
    r"\[ {0,8}\d{1,9}\.\d{6}\]",  # the kernel's log
    rf"(?<![\w./-])(?:\d{{1,9}}(?:h|m|min) ?){{0,2}}\d{{1,9}}(?:\.\d{{1,9}})? ?{_UNIT}\b(?!\.\w)",
]
_PROCESS_IDS = [
    r"(?i:\b(?:p?pid|process(?: id)?)[\"']?[ :=#(]{1,3})(?P<pids>\d+(?:, \d+){0,99})\b",
    # Three digits in brackets may be an HTTP status, except after a program's name in a log.
    r"(?i:(?<!error)(?<!error )(?<!errno)(?<!code)(?<!code )(?<!status)(?<!status )(?<!http))"
    r"(?:\[\d{4,7}\]|(?<=\w)\[\d{3}\](?=:))",
    r"(?<=\(node:)\d+|(?<=/proc/)\d+|(?<=kill: \()\d+",
    r"(?<=: ) {0,6}\d+(?= (?:Killed|Aborted|Terminated|Segmentation fault|Bus error))",  # a shell
    r"\[\d{1,7}:\d{1,7}:\d{4}/\d{6}\.\d{1,6}",  # Chromium
    r"(?<=\] )\d{1,7}#\d{1,7}(?=:)",  # nginx
]
# A shell's $$ in the name of a file. A year, a library's version and an error code are none.
_PROCESS_IDS_IN_NAMES = [
    r"(?<=\w[._-])\d{1,7}(?=\.te?mp\b)",
    r"(?<=[a-z]\.)(?<!\.so\.)(?<!rror\.)(?<!code\.)(?!20\d\d\b)\d{4,7}(?![\w-]|\.\w)",
]
_GENERATED = [
    r"\b[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}\b",
    r"\b(?=\d*[a-fA-F])[0-9a-fA-F]{12,}\b",
    r"(?<=\bat )0x[0-9a-fA-F]{9,16}\b",  # an address in memory
    r"(?<=\w\.)(?=[a-f]*\d)[0-9a-f]{7,}\b",  # the suffix of a file that is being written
    r"\.preflight-[\w-]{1,64}\.tmp\b|\bpreflight-[0-9a-f]{16}\b",
    r"\btmp\.[A-Za-z0-9]{10}\b",  # mktemp
    r"SHA256:[\w+/]+|(?<=hosts:)\d+",  # a host key, and its line in known_hosts
    r"(?<=:)\d{5}(?=->)",  # the local port of a connection
]
_TEMPORARY_FOLDER = r"(?:/tmp/|(?i:\\temp\\{1,2})|/T/)"
_TEMPORARY = rf"{_TEMPORARY_FOLDER}(?P<temporary>[\w.-]+)"
_PORT = r"(?:(?<=:)|(?<=port ))\d+\b"

# In a temporary folder, a word is generated unless it reads like one that a person chose.
_WORD = re.compile(r"\w+")
_CHOSEN = re.compile(r"(?:(?:[A-Z]?[a-z]{2,}(?:[A-Z][a-z]{2,})*|[A-Z]+|[a-z])?\d{0,2}(?:_|$))+")
_GENERATED_NAME = re.compile(r"tmp\w{6,}|pip-[\w-]+")

# In any folder, mktemp and mkdtemp end a name with random characters, which an extension is not.
_SUFFIXED = re.compile(
    r"(?<![\w.-])(?P<stem>tmp(?=[a-z0-9_]{8}\b)|[\w.-]{1,64}?[._-])"
    r"(?P<suffix>[a-z0-9_]{8}|[A-Za-z0-9]{6,10})(?=\.tmp\b|(?![\w-]|\.\w))"
)
_MIXED_CASE = re.compile(r"(?=.*[a-z])(?=.*[A-Z])[A-Za-z0-9]+")
_READABLE = re.compile(r"(?:[a-z]?[A-Z]*[a-z]{3,}|[A-Z][a-z])(?:[A-Z][a-z]{2,}|[A-Z]{2,}|\d)*")
_PYTHON_SUFFIX = re.compile(r"(?=.*(?:[a-z]\d[a-z]|_$))[a-z0-9_]{8}")


def without_incidentals(texts: Collection[str], *, with_ports: bool = False) -> dict[str, str]:
    """Return each text in a form that is equal for texts that differ only in incidental parts.

    Random characters sometimes read like a word. So if one text has a generated suffix, then a
    suffix of that length after the same stem is generated in all texts.
    """
    shapes = {
        _shape(name)
        for text in texts
        for name in _SUFFIXED.finditer(text)
        if not _is_known(name[0]) and (_is_random(name["suffix"]) or _is_temporary(text, name))
    }

    def blank(name: re.Match[str]) -> str:
        if _shape(name) not in shapes:
            return name[0]
        return "\0" if name["stem"] == "tmp" else name["stem"] + "\0"

    return {
        text: "\0".join(
            split_at_incidentals(_SUFFIXED.sub(blank, text), with_ports=with_ports)[::2]
        )
        for text in texts
    }


def _is_known(name: str) -> bool:
    """Return whether another rule covers a name, and must still find it whole."""
    return bool(_stamp().search(name) or name.startswith("pip-"))


def _shape(name: re.Match[str]) -> tuple[str, int]:
    return name["stem"], len(name["suffix"])


def _is_random(suffix: str) -> bool:
    if _MIXED_CASE.fullmatch(suffix):
        return not _READABLE.fullmatch(suffix)
    return bool(_PYTHON_SUFFIX.fullmatch(suffix))


def _is_temporary(text: str, name: re.Match[str]) -> bool:
    """Return whether a name is in a temporary folder, and has a suffix that no person chose."""
    is_inside = re.search(rf"{_TEMPORARY_FOLDER}$", text[max(0, name.start() - 8) : name.start()])
    return bool(is_inside) and not _CHOSEN.fullmatch(name["suffix"])


def split_at_incidentals(text: str, *, with_ports: bool = False) -> list[str]:
    """Split a text so that every second piece is incidental."""
    pieces: list[str] = []
    done = 0
    for start, end in _spans(text, with_ports):
        pieces += [text[done:start], text[start:end]]
        done = end
    return [*pieces, text[done:]]


@cache
def _pattern(with_ports: bool) -> re.Pattern[str]:
    ports = [_PORT] if with_ports else []
    parts = [*_TIMES, *_PROCESS_IDS, *_GENERATED, *ports, *_PROCESS_IDS_IN_NAMES, _TEMPORARY]
    return re.compile("|".join(parts))


@cache
def _stamp() -> re.Pattern[str]:
    """Return the pattern of the parts that show a whole name to be generated."""
    return re.compile("|".join([*_TIMES, *_PROCESS_IDS, *_GENERATED]))


def _spans(text: str, with_ports: bool) -> Iterator[tuple[int, int]]:
    for match in _pattern(with_ports).finditer(text):
        if match["pids"]:
            yield match.span("pids")
        elif not match["temporary"]:
            yield match.span()
        elif _GENERATED_NAME.fullmatch(match["temporary"]) or _stamp().search(match["temporary"]):
            yield match.span("temporary")
        else:
            for word in _WORD.finditer(text, *match.span("temporary")):
                if _GENERATED_NAME.fullmatch(word[0]) or not _CHOSEN.fullmatch(word[0]):
                    yield word.span()
