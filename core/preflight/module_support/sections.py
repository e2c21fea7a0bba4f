"""Files with conditional sections, and the place where a line has the effect that its task means.

A *heading* such as ``Match User kiosk`` or ``[pi4]`` starts a *section*, which reaches to the next
heading. The lines above the first heading are a section too. A section is *general* if it applies
to all users, hosts or models. :data:`FORMATS` describes the files, and :class:`Layout` applies the
same rule to all of them.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from preflight.system.patterns import lazy_pattern

_SETTING = lazy_pattern(r"\s*([A-Za-z][A-Za-z0-9]*)(?:\s*=\s*|\s+)(\S.*)")
_SSHD_CRITERIA = "(?i:all|User|Group|Host|Address|Local(?:Address|Port))"


class Format(NamedTuple):
    """A kind of file. Keywords are in lower case."""

    path: re.Pattern[str]
    heading: re.Pattern[str]
    general: re.Pattern[str]  # the headings of general sections
    last_heading: str = ""  # new general lines go to the end, under it; without it, to the top
    keeps_first_value: bool = False  # of a keyword, unless its lines add up
    adds_up: frozenset[str] = frozenset()
    locks_out: frozenset[str] = frozenset()  # keywords that would end all logins if general

    def single_keyword(self, line: str) -> str:
        """Return the keyword of a line if only one line with it takes effect, or else ""."""
        keyword = keyword_of(line)
        return keyword if self.keeps_first_value and keyword not in self.adds_up else ""


SSHD = Format(
    path=lazy_pattern(r"(^|/)sshd_config([^/]*|\.d/[^/]+)$"),
    heading=lazy_pattern(r"(?i)\s*Match[\s=]+\S"),
    general=lazy_pattern(r"(?i)\s*Match[\s=]+all\s*(#|$)"),
    keeps_first_value=True,
    adds_up=frozenset(
        {
            *("port", "hostkey", "hostcertificate", "listenaddress", "include", "acceptenv"),
            *("subsystem", "allowusers", "allowgroups", "denyusers", "denygroups"),
        }
    ),
    locks_out=frozenset({"forcecommand", "chrootdirectory"}),
)
SSH_CLIENT = Format(
    path=lazy_pattern(r"(^|/)(ssh_config|\.ssh/config)(\.d/[^/]+)?$"),
    heading=lazy_pattern(r"(?i)\s*(Host|Match)[\s=]+\S"),
    general=lazy_pattern(r"""(?i)\s*(Host[\s=]+(\*|"\*")|Match[\s=]+all)\s*(#|$)"""),
    last_heading="Host *",
    keeps_first_value=True,
    adds_up=frozenset(
        {
            *("identityfile", "certificatefile", "include", "sendenv"),
            *("localforward", "remoteforward", "dynamicforward"),
        }
    ),
    locks_out=frozenset({"hostname"}),
)
RASPBERRY_PI = Format(
    path=lazy_pattern(r"(^|/)boot/(.+/)?config\.txt$"),
    heading=lazy_pattern(r"\s*\[.*\]"),
    general=lazy_pattern(r"(?i)\s*\[all\]"),
    last_heading="[all]",
)
FORMATS = (SSHD, SSH_CLIENT, RASPBERRY_PI)

# Only its headings suggest what such a file is, so nothing is assumed about its keywords.
_LIKE_SSHD = SSHD._replace(
    heading=lazy_pattern(rf"(?m)^[ \t]*Match[ \t]+{_SSHD_CRITERIA}\b"), keeps_first_value=False
)


def format_of(path: str, text: str = "") -> Format | None:
    """Recognise a file by its path, or sshd's under another name by a ``Match`` in ``text``."""
    path = path.replace("\\", "/")
    if known := next((each for each in FORMATS if each.path.search(path)), None):
        return known
    return _LIKE_SSHD if "Match" in text and _LIKE_SSHD.heading.search(text) else None


def setting_of(line: str) -> tuple[str, str]:
    """Return the keyword, as written, and the value of a line of OpenSSH, or two empty strings."""
    found = _SETTING.match(line)
    return (found[1], found[2].strip()) if found else ("", "")


def keyword_of(line: str) -> str:
    return setting_of(line)[0].lower()


def normal_heading(line: str) -> str:
    """Return the text by which two headings are compared. Names keep their letter case."""
    text = line.partition("#")[0]
    keyword, value = setting_of(text)
    words = value.split() if keyword else text.split()
    if keyword.lower() == "match":  # its criteria alternate with their values
        words[::2] = [word.lower() for word in words[::2]]
    return " ".join([keyword.lower(), *words])


def has_effect(line: str) -> bool:
    """Return whether a line is neither blank nor a comment."""
    return line.lstrip()[:1] not in ("", "#", ";")


class Section(NamedTuple):
    """``lines`` begins with the ``heading``, which is empty for the top of the file."""

    heading: str
    lines: range
    is_general: bool

    @property
    def scope(self) -> str:
        """A text that is equal for sections which apply to the same users, hosts or models."""
        return "" if self.is_general else normal_heading(self.heading)


class Place(NamedTuple):
    """The lines among which to look for the old text, and the ``position`` for new text.

    ``heading`` has to be added above new text, unless it is empty. A negative ``position`` means
    that new text has no place, because its anchor is missing.
    """

    lines: Sequence[int]
    position: int
    heading: str = ""
    is_general: bool = False


class Layout:
    """The sections of a file's ``lines``."""

    def __init__(self, file_format: Format, lines: Sequence[str]) -> None:
        self.format = file_format
        self._lines = lines
        starts = [index for index, line in enumerate(lines) if file_format.heading.match(line)]
        ends = [*starts, len(lines)]
        self.sections = [Section("", range(ends[0]), is_general=True)]
        for start, end in zip(starts, ends[1:], strict=True):
            is_general = bool(file_format.general.match(lines[start]))
            self.sections.append(Section(lines[start], range(start, end), is_general))

    def general(self) -> Place:
        """Return the place of the lines that apply to all."""
        top, last = self.sections[0], self.sections[-1]
        lines = [index for each in self.sections if each.is_general for index in each.lines]
        if not self.format.last_heading:
            return Place(lines, self._end_of(top), is_general=True)
        is_open = last.is_general
        if self.format.keeps_first_value:
            # A new value would override those of the hosts below it, also of hosts added later.
            is_open = last.is_general and last is not top
            final = last.lines if is_open else ()
            lines = [index for index in lines if index in final or has_effect(self._lines[index])]
        heading = "" if is_open else self.format.last_heading
        return Place(lines, len(self._lines), heading, is_general=True)

    def under(self, heading: str, keywords: Collection[str] = ()) -> Place:
        """Return the place of the lines under a heading, which may be missing or repeated."""
        if self.format.general.match(heading):
            return self.general()
        wanted = normal_heading(heading)
        sections = [each for each in self.sections if normal_heading(each.heading) == wanted]
        if not sections:
            return Place((), self.for_heading(heading, keywords), heading)
        lines = [index for each in sections for index in each.lines]
        return Place(lines, self._end_of(sections[-1]))

    def around(self, index: int) -> Place:
        """Return the place of the lines that apply whenever the line ``index`` does."""
        section = next((each for each in self.sections if index in each.lines), self.sections[0])
        if not section.is_general:
            return self.under(section.heading)
        lines = sorted({*self.general().lines, *section.lines})
        return Place(lines, self._end_of(section), is_general=True)

    def below(self, anchor: int) -> Place:
        """Return the place right below a line. A heading limits it to the lines that compete."""
        place = self.around(anchor)._replace(position=anchor + 1, heading="")
        headed = [each for each in self.sections[1:] if each.lines.start == anchor]
        if headed and not self.format.keeps_first_value:
            return place._replace(lines=headed[0].lines)
        return place

    def for_indented(self, old_lines: Sequence[int]) -> Place:
        """Return the place of an indented line for which the playbook has no heading."""
        last = self.sections[-1]
        if self.format.last_heading and last.is_general:  # its lines are often indented too
            return self.general()
        below_top = [index for index in old_lines if index not in self.sections[0].lines]
        return self.around(below_top[-1] if below_top else len(self._lines) - 1)

    def for_heading(self, heading: str, keywords: Collection[str] = ()) -> int:
        """Return where a new section goes: at the end, but above values that would override it.

        Those are a final general section, and any other one that has one of the ``keywords``.
        """
        end = len(self._lines)
        is_overridden = self.format.keeps_first_value and self.format.last_heading
        if not is_overridden or self.format.general.match(heading):
            return end
        for section in self.sections[1:]:
            settings = {self.format.single_keyword(self._lines[i]) for i in section.lines[1:]}
            competes = not (settings - {""}).isdisjoint(keywords)
            if section.is_general and (competes or section is self.sections[-1]):
                position = self._above_markers(0, section.lines.start)
                first = next(filter(has_effect, self._lines[position:]))
                if self.format.heading.match(first):  # or else that line would join the new section
                    return position
        return end

    def stranded_in(self, edited: Layout) -> list[tuple[str, str]]:
        """Return each heading and setting that an edit parts, by removing only the heading."""
        if len(edited.sections) >= len(self.sections):
            return []
        old, new = Counter(self._settings()), Counter(edited._settings())
        scopes = {each.scope for each in self.sections}
        gained = {line for scope, line in new - old if scope in scopes}
        lost = Counter(each.heading.strip() for each in self.sections)
        lost -= Counter(each.heading.strip() for each in edited.sections)
        return [
            (each.heading.strip(), self._lines[index])
            for each in self.sections
            if each.heading.strip() in lost
            for index in each.lines[1:]
            if self._lines[index].strip() in gained
        ]

    def _settings(self) -> Iterator[tuple[str, str]]:
        for section in self.sections:
            scope = section.scope
            body = (self._lines[index] for index in section.lines[bool(section.heading) :])
            yield from ((scope, line.strip()) for line in body if has_effect(line))

    def _end_of(self, section: Section) -> int:
        if section is self.sections[-1]:
            return section.lines.stop
        end = self._above_markers(section.lines.start, section.lines.stop)
        while section.heading and not self._lines[end - 1].strip():
            end -= 1
        return end

    def _above_markers(self, start: int, position: int) -> int:
        """Move a position out of another task's block, since that task would delete new text."""
        below = {line.strip() for line in self._lines[position:]}
        for index in range(start, position):
            line = self._lines[index]
            if "BEGIN" in line and line.strip().replace("BEGIN", "END") in below:
                return index
        return position
