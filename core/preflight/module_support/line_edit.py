"""Edit part of a text file, preserving every other byte.

``file_line`` reads the file, calls :meth:`LineEdit.apply` on the controller, and writes the result.
Every edit must be idempotent, so it is tried a second time on its own result, and is refused if
that changes anything. The byte order mark, the line endings and bytes that are not UTF-8 survive.

Terms:

- The *pattern* is ``like`` or ``regex``. It selects the lines to replace or remove.
- The *anchor* is the line that ``after`` or ``before`` names.
- The *section* is where the pattern is searched: the whole file, or the lines below an anchor that
  is an INI heading such as ``[all]``.
- The *stanza* is the lines that belong to the anchor; see ``_stanza``. A match in the stanza is
  preferred. A match in another stanza is refused, and any other match gets a warning.
- An *active* line is one that is not commented out.
- The *place* takes over from section and stanza in the files that ``sections.py`` describes.
"""

from __future__ import annotations

import re
import time
from bisect import bisect_left
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import Literal, NamedTuple

import msgspec

from preflight.events.changed_lines import lines_of
from preflight.interfaces.module import SshdLine
from preflight.module_support.sections import (
    SSHD,
    Format,
    Layout,
    Place,
    format_of,
    has_effect,
    keyword_of,
    setting_of,
)
from preflight.parsing.regexes import (
    REGEX_TIMEOUT_S,
    check_boundaries,
    compile_regex,
    explicit_groups,
)
from preflight.parsing.text_file import BOMS
from preflight.system.patterns import lazy_pattern
from preflight.warnings import NamedWarning, Warn

DEFAULT_MARKER = "# {mark} PREFLIGHT BLOCK"
MAX_BYTES = 8 * 2**20
"""The size limit of a file, before and after the edit."""

TOO_LARGE = f"is or would be larger than {MAX_BYTES // 2**20} MiB: use the 'file' module instead"

_COMMENTED_HEADING = re.compile(r"\s*(\[.*?\])\s*[#;]")
_COMMENT = re.compile(r"^\s*[#;]")
_LIGHTDM_SEATS = "[Seat:*]"  # the name of a section, never a pattern for the other seats
_FLAT_STANZAS = {"Host", "Match", "interface", "iface"}  # their lines need no indentation
_NOT_ASCII = re.compile(r"[^\x00-\x7f]")
_UNDECODED = re.compile("[\udc80-\udcff]")
_MEANT_MULTILINE = re.compile(r"\n|\\[nrR]|\(\?\w*s|\\s\\S|\\S\\s")
# A regex that begins and ends with plain text, as `server \{[^}]*\}` does, says where a match ends.
_DELIMITED = lazy_pattern(r"""(?:[\^(]|\?:|\\s\*)*[\w<].*(?:[^\\][\w>;"']|\\[])}]|[*+]})[)$]*""")
_REGEX_ANCHOR = re.compile(r"^\^|\$$|\.[*+]|\\[][sdb.]")
_BLANKS = re.compile(r"[ \t]+")
_WINDOWS_PATH = re.compile(r"\b[A-Za-z]:\\|\\\\")
_ESCAPE_IN_PATH = re.compile(r"\b[A-Z]:(?:\\\\[^\\]+)*\\[nrt]\w|(?<!\\)(?:\\\\)*\\[abfv][a-z]")


class Edited(NamedTuple):
    """The new content, and the reasons why it may not be what the author meant."""

    content: bytes
    warnings: list[NamedWarning]


class Preceding(NamedTuple):
    """What the playbook has added to a file with conditional sections before an edit."""

    heading: str = ""  # the latest one
    is_in_loop: bool = False  # an earlier item of the edit's own loop has added it
    is_bare: bool = False  # no line has followed it yet
    loop_lines: Collection[str] = ()  # the lines that earlier items have added without a pattern
    removed_heading: str = ""  # the one that the edit's own loop removes together with its line


class LineEdit(msgspec.Struct, frozen=True, kw_only=True):
    """An edit of a line or a block. Comparisons ignore surrounding whitespace.

    ``like`` and ``after`` are patterns in which ``*`` matches any text. ``line`` replaces the last
    match of ``like``, or else the last commented-out match. Failing that, it is inserted after the
    last match of ``after``, or appended. If ``after`` is a section heading, such as ``[all]``, only
    that section is searched. With another anchor, matches in its stanza take precedence, and a line
    elsewhere gets a warning. ``match`` chooses other matches than the last.

    With ``absent``, all lines that equal ``line`` or match ``like`` are removed from the section,
    or from the lines above ``before``. A ``match`` of one among several lines is refused.

    ``regex`` selects lines instead of ``like``, or with ``replace`` any text. With ``marker``, the
    lines between two markers become ``block``.

    If the file has a ``format``, by its path or else by its text, the edit stays in the place that
    ``_place`` chooses.
    """

    line: str = ""
    like: str = ""
    after: str = ""
    before: str = ""
    regex: str = ""
    replace: str | None = None
    block: str = ""
    marker: str = ""
    match: Literal["first", "last", "all"] | None = None
    absent: bool = False
    format: Format | None = None
    preceding: Callable[[Format], Preceding] = lambda _format: Preceding()
    others: Callable[[], Sequence[LineEdit]] = tuple  # the playbook's other edits of the file

    def check(self) -> None:
        """Raise ``ValueError`` if the edit is invalid for every file."""
        if self.marker and "{mark}" not in self.marker:
            raise ValueError(f"marker needs {{mark}} for BEGIN and END, as in {DEFAULT_MARKER!r}")
        if not self.regex:
            return
        try:
            check_boundaries(self.regex)
            pattern = compile_regex(self.regex)
        except ValueError as exc:
            raise ValueError(f"regex is not a valid regular expression: {exc}") from exc
        if self.replace is not None:
            self._replacement()
        elif self.regex.endswith("\n") and not pattern.flags & re.VERBOSE:
            hint = "remove it; in YAML, write >- instead of >"
            raise ValueError(f"regex ends with a line break, so it matches no line: {hint}")
        elif not self.absent:
            text = _WINDOWS_PATH.split(self.line)[0]
            for reference in re.finditer(r"\\([1-9])|\\g<(\w+)>", text):
                if reference[2] or int(reference[1]) <= pattern.groups:
                    hint = "use replace instead of line, or (?:…) in regex if the text is meant"
                    raise ValueError(f"line would contain {reference[0]} as text: {hint}")

    def apply(self, data: bytes) -> Edited:
        """Edit the content. Raises ``ValueError`` if that is impossible."""
        bom, encoding = _encoding(data)
        try:
            text = data[len(bom) :].decode(encoding, "surrogateescape")
        except UnicodeDecodeError as exc:
            raise ValueError("is not a text file") from exc
        if "\0" in text and text.count("\0") * 3 > len(text):
            raise ValueError("is not a text file: save it as UTF-8, or as UTF-16 with a BOM")
        if "\n" not in text and "\r" in text.strip() and self.replace is None:
            raise ValueError("has lines that end with CR alone: convert them to LF or CRLF")
        if self.format is None and (recognised := format_of("", text)):
            return msgspec.structs.replace(self, format=recognised).apply(data)
        warnings: list[NamedWarning] = []
        try:
            edit = self._edit_lines if self.replace is None else self._substitute
            edited = edit(text, warnings)
            warnings += self._encoding_warnings(text, edited)
            warnings += self._group_warnings(text)
            warnings += self._stranding_warnings(text, edited)
        except TimeoutError as exc:
            message = f"takes more than {_time_limit(len(text)):.0f} s to search: simplify regex"
            raise ValueError(message) from exc
        content = bom + edited.encode(encoding, "surrogateescape")
        # A loop keeps the results of its items, which must not each hold a copy of the file.
        return Edited(data if content == data else content, warnings)

    def sshd_lines(self, path: str, edited: bytes) -> list[SshdLine]:
        """Return the settings of sshd that the edit has put above the first ``Match``."""
        if self.format is not SSHD or self.absent:
            return []
        lines = lines_of(text_of(edited))
        if self.marker:
            positions = self._marker_positions(lines)
            own = range(positions[0] + 1, positions[-1]) if positions else ()
        else:
            has_place = self.line and not self.match
            place = self._place(lines, self._matching(lines)) if has_place else None
            wanted = (self.replace or self.line).strip()
            candidates = place.lines if place else range(len(lines))
            own = [index for index in candidates if lines[index].strip() == wanted]
        return global_sshd_lines(path, lines, own)

    def block_in(self, text: str) -> str | None:
        """Return the :func:`normal_block` between the markers, or ``None`` if there are none."""
        lines = lines_of(text)
        positions = self._marker_positions(lines)
        return normal_block("".join(lines[positions[0] + 1 : positions[-1]])) if positions else None

    def _encoding_warnings(self, text: str, edited: str) -> Iterator[NamedWarning]:
        written = self.line + self.block + (self.replace or "")
        if (written + self.like + self.regex).isascii() or not _UNDECODED.search(text):
            return
        is_mostly_utf8 = 2 * len(_UNDECODED.findall(text)) < len(_NOT_ASCII.findall(text))
        adds_utf8 = edited != text and not (self.absent or written.isascii())
        yield NamedWarning(
            Warn.MIXED_ENCODING,
            "the file is not UTF-8, unlike the task's non-ASCII text: convert the file",
            is_advisory=is_mostly_utf8 or not adds_utf8,
        )

    def _group_warnings(self, text: str) -> Iterator[NamedWarning]:
        dollar = re.search(r"\$\{?([1-9])", self.replace or self.line)
        if not (dollar and self.regex and int(dollar[1]) <= compile_regex(self.regex).groups):
            return
        is_certain = False
        # An author who also writes \1 knows how to insert a group.
        knows_groups = re.search(r"\\[1-9g]", self.replace or "")
        # Parentheses may only enclose alternatives, and `$1` may be meant for a shell or nginx.
        may_be_text = "|" in self.regex and dollar.start() > 0
        if self.replace and not (knows_groups or may_be_text):
            pattern, unix = compile_regex(self.regex, re.MULTILINE), text.replace("\r\n", "\n")
            matched = [found[0] for found in pattern.finditer(unix, timeout=_time_limit(len(text)))]
            is_certain = bool(matched) and not any(dollar[0] in each for each in matched)
        hint = rf"write \{dollar[1]} in replace for the group, or (?:…) in regex"
        message = f"${dollar[1]} is plain text here: {hint}"
        yield NamedWarning(Warn.GROUP_WRITTEN_AS_TEXT, message, is_advisory=not is_certain)

    def _stranding_warnings(self, text: str, edited: str) -> Iterator[NamedWarning]:
        """Refuse to remove a heading whose settings would then join the section above it."""
        if self.format is None or edited == text or (self.block and not self.absent):
            return
        old, new = (Layout(self.format, lines_of(each)) for each in (text, edited))
        for heading, line in old.stranded_in(new):
            if not any(other._disables(line, text) for other in self.others()):
                yield Warn.AMBIGUOUS_LINE.saying(
                    f"without {heading!r}, its settings would join the section above it: "
                    "remove them too, by listing the heading and each of its lines in the "
                    "for_each of a task with ensure: absent"
                )
                return

    def _removes(self, line: str, heading: str = "") -> bool:
        """Return whether the edit removes a line that is under ``heading``."""
        is_in_reach = not self.before and (not self.after or matches(self.after, heading))
        return self.absent and is_in_reach and bool(self._equals(line) or self._matching([line]))

    def _disables(self, line: str, text: str) -> bool:
        """Return whether the edit removes or comments out a line of ``text`` without a heading."""
        if self.marker:
            return (self.absent or not self.block) and line.strip() in (self.block_in(text) or "")
        if self.replace is not None:
            return not has_effect(self._substitute_once(line)[0])
        if self.absent:
            return self._removes(line)
        return not has_effect(self.line) and bool(self._matching([line]))

    def _edit_lines(self, text: str, warnings: list[NamedWarning]) -> str:
        edited = self._edit_lines_once(text, warnings)
        if edited != text and self._edit_lines_once(edited, []) != edited:
            hint = "narrow the pattern, choose another anchor, or use block"
            raise ValueError(f"would change again on every run: {hint}")
        return edited

    def _edit_lines_once(self, text: str, warnings: list[NamedWarning]) -> str:
        if self._only_appends():
            return self._append(text)
        lines = lines_of(text)
        if self.marker:
            self._set_block(lines, warnings)
        elif self.absent:
            self._remove_lines(lines, warnings)
        else:
            self._set_line(lines, warnings)
        return "".join(lines)

    def _only_appends(self) -> bool:
        """Return whether the edit adds ``line`` at the end, unless the text has it anywhere."""
        selects = self.like or self.regex or self.after or self.before or self.marker
        return bool(self.line.strip()) and not (selects or self.absent or self.format)

    def _append(self, text: str) -> str:
        """Do what ``_set_line`` would, without the cost of splitting a long list into lines."""
        end = 0
        while (found := text.find(self.line.strip(), end)) >= 0:
            start = text.rfind("\n", 0, found) + 1
            end = text.find("\n", found) + 1 or len(text)
            if self._equals(text[start:end]):
                return text
        # The first line decides the line ending, and the rest may lack its last one.
        first, newline, rest = text.partition("\n")
        pieces = [piece for piece in (first + newline, rest) if piece]
        self._insert(pieces, [self.line], None)
        return "".join(pieces)

    def _replacement(self) -> str:
        pattern, text = compile_regex(self.regex), self.replace or ""
        try:
            if _ESCAPE_IN_PATH.search(text):
                raise ValueError(r"a backslash starts an escape: write \\ for each one in a path")
            return explicit_groups(text, pattern.groups)
        except ValueError as exc:
            raise ValueError(f"replace is invalid: {exc}") from exc

    def _substitute(self, text: str, warnings: list[NamedWarning]) -> str:
        edited, spanning = self._substitute_once(text)
        if edited != text and self._substitute_once(edited)[0] != edited:
            raise ValueError("would change again on every run: make regex skip the replaced text")
        if spanning and not _MEANT_MULTILINE.search(self.regex):
            warnings.append(spanning)
        return edited

    def _substitute_once(self, text: str) -> tuple[str, NamedWarning | None]:
        """Return the new text, and a warning if a match has run past the end of its line.

        The pattern sees every line ending as LF. Those outside a match keep their form.
        """
        import regex  # deferred: slow to import

        replacement = self._replacement()
        unix = text.replace("\r\n", "\n")
        # The offsets in unix of the line breaks that have lost a CR. Adding the number of those
        # before an offset gives the corresponding offset in text.
        crlf = [found.start() - count for count, found in enumerate(re.finditer("\r\n", text))]
        is_mostly_crlf = 2 * len(crlf) > unix.count("\n")
        ending = "\r\n" if is_mostly_crlf else "\n"

        # As in sed, there is no empty match after the last line, or right behind another match.
        after_last_line = -1
        if unix[-1:] in ("", "\n") and r"\Z" not in self.regex:
            after_last_line = len(unix)

        pieces: list[str] = []
        copied = 0  # the offset in text up to which pieces is complete
        size = 0  # of all replacements
        spanning: NamedWarning | None = None
        previous_end = -1
        pattern = compile_regex(self.regex, re.MULTILINE)
        for found in pattern.finditer(unix, timeout=_time_limit(len(text))):
            start, end = found.span()
            if start == end and end in (after_last_line, previous_end):
                continue
            previous_end = end
            try:
                new = found.expand(replacement) if "\\" in replacement else replacement
            except (regex.error, IndexError) as exc:
                raise ValueError(f"cannot be edited, because replace is invalid: {exc}") from exc
            new = new.replace("\r\n", "\n")
            if new == found[0]:
                continue
            size += len(new)
            if size > MAX_BYTES:
                raise ValueError(TOO_LARGE)
            if "\n" in found[0] and (spanning is None or spanning.is_advisory):
                takes_text = self._takes_later_text(found[0], new)
                is_certain = takes_text and not _DELIMITED.fullmatch(self.regex)
                is_doubtful = takes_text or _joins_lines(unix, start, end, new)
                if is_certain or (spanning is None and is_doubtful):
                    spanning = _spanning_warning(unix, start, is_advisory=not is_certain)
            pieces.append(text[copied : start + bisect_left(crlf, start)])
            pieces.append(new.replace("\n", ending))
            copied = end + bisect_left(crlf, end)
        return "".join(pieces) + text[copied:], spanning

    def _takes_later_text(self, old: str, new: str) -> bool:
        """Return whether replacing the match ``old`` with ``new`` loses text of a later line."""
        first, _, later = old.strip().partition("\n")
        if not later or later.strip() in new:
            return False
        if old.count("\n") > new.count("\n"):
            return True
        # A group has kept the line breaks. That is meant, unless the first line alone matches too.
        return bool(self._matching([first]))

    @property
    def _markers(self) -> list[str]:
        return [self.marker.replace("{mark}", mark) for mark in ("BEGIN", "END")]

    def _marker_positions(self, lines: list[str]) -> list[int]:
        markers = [marker.strip() for marker in self._markers]
        return [index for index, line in enumerate(lines) if line.strip() in markers]

    def _set_block(self, lines: list[str], warnings: list[NamedWarning]) -> None:
        begin, end = self._markers
        markers = [begin.strip(), end.strip()]
        body = self.block.replace("\r\n", "\n").removesuffix("\n").split("\n")
        if any(line.strip() in markers for line in body):
            raise ValueError("cannot hold a block that contains its own marker: change marker")
        block = [] if self.absent or not self.block else [begin, *body, end]
        positions = self._marker_positions(lines)
        is_anchored = self.after or self.before
        place = self._place(lines) if block and not (positions and is_anchored) else None
        warnings += self._place_warnings(lines, (), place)
        if not positions:
            if block:
                self._insert(lines, block, place)
        elif [lines[index].strip() for index in positions] != markers:
            raise ValueError(f"must have one {begin!r}, then one {end!r}: repair the markers")
        elif place and place.is_general and self._is_misplaced(lines, positions[0], body):
            del lines[positions[0] : positions[1] + 1]
            self._insert(lines, block, self._place(lines))
        elif block:
            first, last = positions
            lines[first + 1 : last] = [line + _line_ending(lines[first]) for line in body]
        else:
            del lines[positions[0] : positions[1] + 1]

    def _is_misplaced(self, lines: list[str], begin: int, body: list[str]) -> bool:
        """Return whether a general block is in a conditional section, and can be moved."""
        if self.format is None or self._first_line[:1].isspace():
            return False
        heads_later_lines = any(map(self.format.heading.match, body))
        return not (heads_later_lines or Layout(self.format, lines).around(begin).is_general)

    def _remove_lines(self, lines: list[str], warnings: list[NamedWarning]) -> None:
        try:
            place = self._place(lines) if self.after or self._playbook_heading() else None
            section = place.lines if place else self._section(lines)
        except ValueError:  # a missing section has no lines to remove
            return
        selected = self._matching(lines)
        removed = [i for i in section if lines[i] in selected or self._equals(lines[i])]
        # A missing anchor that is a comment was a default, which the line itself has replaced.
        if removed and self.before and (_is_active(self.before) or self._stanza(lines)):
            anchor = self._anchor(lines)
            removed = [index for index in removed if index <= anchor]
        if len(removed) > 1 and self.match in ("first", "last"):
            problem = f"match: {self.match} would remove another one on every run"
            hint = "narrow the pattern, or write match: all"
            raise ValueError(f"has {len(removed)} matching lines, so {problem}: {hint}")
        if place is None:
            warnings += self._anchor_warnings(lines, removed)
        is_removed = set(removed)
        is_removed.update(self._leaving_with_headings(lines, is_removed))
        lines[:] = [line for index, line in enumerate(lines) if index not in is_removed]

    def _leaving_with_headings(self, lines: list[str], removed: Collection[int]) -> list[int]:
        """Return the lines under removed headings that other edits remove.

        They go at once, since nothing would tell them from the lines of the section above later.
        """
        sections = Layout(self.format, lines).sections[1:] if self.format else []
        return [
            index
            for section in sections
            if section.lines.start in removed
            for index in section.lines[1:]
            if any(other._removes(lines[index], section.heading) for other in self.others())
        ]

    def _set_line(self, lines: list[str], warnings: list[NamedWarning]) -> None:
        """Replace the chosen lines with ``line``, or insert it if there are none."""
        selected = self._matching(lines) | self._respelled_matches(lines)
        place = self._place(lines, selected)
        warnings += self._place_warnings(lines, selected, place)

        found: list[int] = []
        chosen: list[int] = []
        for part in self._parts_to_search(lines, selected, place):
            found = [index for index in part if lines[index] in selected]
            chosen = self._choose(lines, part, found)
            if chosen:
                break
        if place is None:
            warnings += self._anchor_warnings(lines, chosen)
        elif self.match is None and (rivals := self._same_setting(lines, place)):
            warnings += self._loop_warnings(lines, rivals)
            chosen = [*rivals, *(index for index in chosen if _is_active(lines[index]))]
        for index in chosen:
            lines[index] = self._rewritten(lines[index])
        if not chosen:
            self._insert(lines, [self.line], place)

        if self.match is not None:  # the task says which match it means, so nothing is ambiguous
            return
        unchanged = [i for i in found if _is_active(lines[i]) and not self._equals(lines[i])]
        if unchanged:
            other = unchanged[0] + 1
            keyword = keyword_of(self.line)
            adds_up = self.format is not None and keyword in self.format.adds_up
            if adds_up and keyword_of(lines[unchanged[0]]) == keyword:
                hint = "both lines take effect: write match: all to replace it, or else match: last"
            else:
                hint = (
                    "write match: last for Ansible's behaviour, or narrow the pattern; "
                    "match: all overwrites every match"
                )
            message = f"line {other} matches too, but stays as it is: {hint}"
            warnings.append(NamedWarning(Warn.AMBIGUOUS_LINE, message, is_advisory=True))

    def _respelled_matches(self, lines: list[str]) -> set[str]:
        """Return the lines that match ``like`` as OpenSSH reads them, as ``port=22`` does."""
        keyword = setting_of(self.like)[0]
        if not (keyword and self.format and self.format.keeps_first_value):
            return set()
        same = (line for line in lines if keyword_of(line) == keyword.lower())
        return {line for line in same if matches(self.like, f"{keyword} {setting_of(line)[1]}")}

    def _same_setting(self, lines: list[str], place: Place) -> list[int]:
        """Return the lines that compete with ``line``, of which only one takes effect."""
        if self.format is None or self.format.heading.match(self.line):
            return []
        keyword = self.format.single_keyword(self.line)
        return [index for index in place.lines if keyword and keyword_of(lines[index]) == keyword]

    def _loop_warnings(self, lines: list[str], rivals: list[int]) -> Iterator[NamedWarning]:
        """Refuse to replace an earlier item's line, in a loop that takes the lines to add up."""
        replaced = {lines[index].strip() for index in rivals} - {self.line.strip()}
        if self.format and not replaced.isdisjoint(self.preceding(self.format).loop_lines):
            yield Warn.SETTING_WITHOUT_EFFECT.saying(
                f"an earlier item sets {setting_of(self.line)[0]} too, and only one such line "
                "takes effect: put all values into one line"
            )

    def _parts_to_search(
        self, lines: list[str], selected: set[str], place: Place | None
    ) -> list[Sequence[int]]:
        """Return the lines in which to look for the line to replace, the best ones first."""
        whole = range(len(lines))
        if self.format and place:
            is_meant_for_all = place.is_general and not (self.after or self.before)
            if is_meant_for_all and self.match:
                return [whole]
            if is_meant_for_all and self.format.last_heading and not has_effect(self.line):
                return [place.lines, whole]  # a line is commented out wherever it is
            return [place.lines]
        stanza = self._stanza(lines)
        stanza_has_match = any(self._is_old_line(lines[index], selected) for index in stanza)
        # An edit of the anchor itself would move the stanza for the next run.
        edits_anchor = any(matches(self.after or self.before, line) for line in selected)
        if stanza_has_match and not edits_anchor and self.match != "all":
            return [stanza, self._section(lines)]
        return [self._section(lines)]

    def _choose(self, lines: list[str], section: Sequence[int], found: list[int]) -> list[int]:
        """Return the lines that become ``line``, given the matches of the pattern."""
        active = [index for index in found if _is_active(lines[index])]
        wanted = self.line.strip()
        equal = [i for i in section if wanted in lines[i] and self._equals(lines[i])]
        if not found:
            if self.regex and self._matching([self.line]):
                return []  # the regex excludes the equal lines, by their indentation
            if equal:
                return self._pick(equal)
            # A commented-out default, such as "#Port 22", is the next best line to replace.
            word = _longest_word(self.like)
            commented = [i for i in section if word in lines[i] and not _is_active(lines[i])]
            defaults = [i for i in commented if matches(self.like, _COMMENT.sub("", lines[i]))]
            return self._pick(defaults)
        if self.match == "all":
            return found
        prefers_active = self.like and self.match is None and _is_active(self.line)
        chosen = self._pick(active if prefers_active and active else found)
        if self._matching([self._rewritten(lines[chosen[0]])]):
            return chosen
        # The new line does not match the pattern, so each later run would find another line to
        # replace. Replace all active matches at once instead.
        return active or self._pick(equal) or chosen

    def _pick(self, indexes: list[int]) -> list[int]:
        """Return the first or the last index, as ``match`` says, in a list that may be empty."""
        return indexes[:1] if self.match == "first" else indexes[-1:]

    def _rewritten(self, old: str) -> str:
        """Return ``line`` with the indentation and the line ending of the ``old`` line."""
        if self._equals(old):
            return old
        return old[: -len(old.lstrip())] + self.line.strip() + _line_ending(old)

    def _equals(self, line: str) -> bool:
        return bool(self.line) and line.strip() == self.line.strip()

    def _matching(self, lines: Sequence[str]) -> set[str]:
        """Return the lines that match ``like`` or ``regex``, within one time limit for all."""
        if not self.regex:
            if not self.like:
                return set()
            word = _longest_word(self.like)
            return {line for line in lines if word in line and matches(self.like, line)}
        search = compile_regex(self.regex).search
        deadline = time.process_time() + _time_limit(sum(map(len, lines)))
        return {
            line
            for line in set(lines)
            if search(line.rstrip("\r\n"), timeout=max(0, deadline - time.process_time()))
        }

    def _place(self, lines: list[str], selected: Collection[str] = ()) -> Place | None:
        """Return where the text belongs, or ``None`` if the file's sections do not decide that.

        An anchor wins. A line that is indented, or follows a heading in its loop, belongs to the
        playbook's preceding heading. Any other line is general, unless its pattern names an old
        value that only other sections have.
        """
        if self.format is None:
            return None
        layout, first = Layout(self.format, lines), self._first_line
        if self.format.heading.match(first) or (self.block and _first_word(first) == "Host"):
            if self.after or self.before:
                return None
            return Place(range(len(lines)), layout.for_heading(first, self._section_keywords()))
        if self.after or self.before:
            return self._anchored_place(lines, layout)
        if heading := self._playbook_heading():
            return layout.under(heading, {keyword_of(first)})
        old = [i for i, line in enumerate(lines) if self._is_old_line(line, selected)]
        place = layout.for_indented(old) if first[:1].isspace() else layout.general()
        if place.is_general and old and self._names_old_value([lines[index] for index in old]):
            found = [index for index in place.lines if lines[index] in selected]
            if not self._choose(lines, place.lines, found):
                return Place(old, old[-1] + 1)
        return place

    def _section_keywords(self) -> set[str]:
        """Return what a new section sets. The lines for a bare heading are in other edits."""
        texts = [self.block] if self.block else [each.line or each.block for each in self.others()]
        return {keyword_of(line) for text in texts for line in text.splitlines()}

    def _names_old_value(self, old_lines: list[str]) -> bool:
        """Return whether the pattern is for one value, and not for a default or for any value."""
        pattern = self.like or self.regex
        if not (pattern and self.line) or "#" in pattern or self.match:
            return False
        return not self._matching([self.line.strip(), *map(self._rewritten, old_lines)])

    def _playbook_heading(self) -> str:
        """Return the playbook's preceding heading, if the text belongs to it."""
        if self.format is None or self.before:
            return ""
        preceding = self.preceding(self.format)
        if self.absent and preceding.removed_heading:
            return preceding.removed_heading
        return preceding.heading if preceding.is_in_loop or self._first_line[:1].isspace() else ""

    @property
    def _first_line(self) -> str:
        """The first line of the new text that has an effect, or else its first line."""
        lines = (self.line or self.block).strip("\r\n").splitlines() or [""]
        return next(filter(has_effect, lines), lines[0])

    def _is_old_line(self, line: str, selected: Collection[str]) -> bool:
        return (line in selected and _is_active(line)) or self._equals(line)

    def _anchored_place(self, lines: list[str], layout: Layout) -> Place:
        try:
            anchor = self._anchor(lines)
        except ValueError:
            if layout.format.heading.match((self.after or self.before).replace("*", " *")):
                raise
            return layout.general()._replace(position=-1)  # the line may have replaced its anchor
        if self.after:
            return layout.below(anchor)
        top = layout.sections[0].lines
        # `before: Match *` names all headings, and so stands for the general lines above them.
        is_above_all = anchor >= top.stop and matches(self.before, lines[top.stop])
        if is_above_all and not (layout.format.last_heading or self._first_line[:1].isspace()):
            return layout.general()
        searched = layout.around(anchor - 1)
        if layout.format.single_keyword(self.line):  # a line at the anchor overrides those below
            searched = searched._replace(lines=[i for i in searched.lines if i <= anchor])
        return searched._replace(position=anchor, heading="")

    def _place_warnings(
        self, lines: list[str], selected: Collection[str], place: Place | None
    ) -> Iterator[NamedWarning]:
        """Refuse a general line that was very likely meant for one section."""
        first = self._first_line
        is_explicit = self.after or self.before or self._playbook_heading() or not has_effect(first)
        if not (self.format and place and place.is_general) or is_explicit:
            return
        if (preceding := self.preceding(self.format)).is_bare:
            heading = preceding.heading
            yield Warn.AMBIGUOUS_LINE.saying(
                f"the previous task adds {heading!r}, but this text would not be limited to it: "
                f"write after: {heading!r}, or move this task above that one if it is meant for all"
            )
        elif keyword_of(first) in self.format.locks_out and not self.match:
            old = [i for i, line in enumerate(lines) if self._is_old_line(line, selected)]
            if not old and (self.like or self.regex):
                old = [i for i, line in enumerate(lines) if keyword_of(line) == keyword_of(first)]
            if old and set(old).isdisjoint(place.lines):
                sections = Layout(self.format, lines).sections
                heading = next(each.heading.strip() for each in sections if old[-1] in each.lines)
                yield Warn.AMBIGUOUS_LINE.saying(
                    f"line {old[-1] + 1} is only for {heading!r}, but the new line would apply "
                    f"to every login: to change that line, write after: {heading!r}"
                )

    def _section(self, lines: list[str]) -> range:
        """Return the lines from an INI heading in ``after`` to the next heading, or else all."""
        if not self.after.startswith("["):
            return range(len(lines))
        first = self._anchor(lines) + 1
        rest = range(first, len(lines))
        return range(first, next((i for i in rest if lines[i].lstrip()[:1] == "["), len(lines)))

    def _stanza(self, lines: list[str]) -> range:
        """Return the lines that belong to the anchor, which are none if it is missing.

        Those are the lines above ``before``, or the lines from ``after`` to the next one that
        starts with the same word, such as ``interface`` or ``Host``, or to the end of its indented
        block.
        """
        if not (self.after or self.before):
            return range(0)
        try:
            anchor = self._anchor(lines)
        except ValueError:
            return range(0)
        if self.before:
            return range(anchor + 1)
        if self.after.startswith("["):
            return self._section(lines)
        keyword, end = _first_word(lines[anchor]), self._block_end(lines, anchor)
        if keyword[:1].isalpha() and keyword != _first_word(self.line or self.like):
            for index in range(anchor + 1, end):
                if _first_word(lines[index]) == keyword:
                    return range(anchor, index)
        return range(anchor, end)

    def _block_end(self, lines: list[str], anchor: int) -> int:
        """Return the end of the block indented below the anchor, or else of the file."""
        if self.match in ("last", "all") or not _is_active(lines[anchor]):
            return len(lines)
        rest = [
            i for i in range(anchor + 1, len(lines)) if lines[i].strip() and _is_active(lines[i])
        ]
        outer = [i for i in rest if _indentation(lines[i]) <= _indentation(lines[anchor])]
        # The block reaches to the end of the file, or nothing is indented below the anchor.
        if not outer or outer[0] == rest[0]:
            return len(lines)
        siblings = [lines[index] for index in outer]
        may_mean_sibling = self._matching(siblings) or any(map(self._equals, siblings))
        return len(lines) if may_mean_sibling else outer[0]

    def _anchor_warnings(self, lines: list[str], affected: list[int]) -> list[NamedWarning]:
        """Warn if the task settles for, edits or removes a line outside the anchor's stanza."""
        anchor, stanza = self.after or self.before, self._stanza(lines)
        outside = [index for index in affected if index not in stanza]
        if not anchor or not outside:
            return []
        if not stanza and not _is_active(anchor):
            return []  # a commented-out default, which the line itself has replaced
        param = "after" if self.after else "before"
        foreign = self._first_in_other_stanza(lines, outside) if stanza else None
        number = (outside[0] if foreign is None else foreign) + 1
        problem = f"line {number} matches, but is not where {param}: {anchor!r} points"
        if self.absent:
            hint = f"narrow the pattern, or remove {param} to remove every match in the file"
        elif foreign is None:
            hint = f"narrow the pattern, use block, or remove {param}"
        else:
            pattern = ""
            if self.like or self.regex:
                pattern = " and remove like" if self.like else " and remove regex"
            hint = (
                f"to add your line there and leave line {number} alone, rename line to block"
                f"{pattern}; give each block in the file its own marker"
            )
        message = f"{problem}: {hint}"
        return [NamedWarning(Warn.AMBIGUOUS_LINE, message, is_advisory=foreign is None)]

    def _first_in_other_stanza(self, lines: list[str], outside: list[int]) -> int | None:
        """Return the first of the ``outside`` lines that is in a stanza of the anchor's kind."""
        if self.match == "all":
            return None  # the task asks for every match
        anchor, candidates = self._anchor(lines), set(outside)
        keyword = _first_word(lines[anchor])
        heading: int | None = None
        is_flat = False  # whether the lines of the heading's stanza need no indentation
        for index, line in enumerate(lines):
            if not (line.strip() and _is_active(line)):
                continue
            if _first_word(line) == keyword:
                heading = None if self.after and index == anchor else index
                is_flat = keyword in _FLAT_STANZAS
            elif heading is None:
                continue
            elif _indentation(line) <= _indentation(lines[heading]) and not is_flat:
                heading = None
            elif index in candidates:
                return index
            elif keyword == "iface" and _indentation(line):  # `auto eth1` may end its stanza
                is_flat = False
        return None

    def _anchor(self, lines: list[str]) -> int:
        """Return the index of the line that ``after`` or ``before`` names, or raise ``ValueError``.

        If the file has a heading that equals the anchor exactly, that heading wins, and a ``*`` in
        it is no wildcard. A comment may follow a heading in the file.
        """
        anchor = (self.after or self.before).strip()
        tests: list[Callable[[str], bool]] = []
        if anchor.startswith("[") or (self.format and self.format.heading.match(anchor)):
            tests.append(lambda text: text.strip() == anchor)
        means_all_hosts = self.after and self.format and anchor == self.format.last_heading
        if anchor != _LIGHTDM_SEATS and not means_all_hosts:
            tests.append(lambda text: matches(anchor, text))
        for test in tests:
            found = [
                index
                for index, line in enumerate(lines)
                if test(line) or ((heading := _COMMENTED_HEADING.match(line)) and test(heading[1]))
            ]
            if found:
                return self._pick(found)[0]
        raise ValueError(f"has no line matching {anchor!r}{self._anchor_hint(anchor)}")

    def _anchor_hint(self, anchor: str) -> str:
        """Explain an anchor that is written as for Ansible's insertafter or insertbefore."""
        param = "after" if self.after else "before"
        if anchor == "EOF":
            return f": remove {param} to add the line at the end"
        if anchor == "BOF":
            return ": write before: '*' and match: first to add the line at the start"
        if _REGEX_ANCHOR.search(anchor):
            return f": only * is special in {param}, so write the whole line, as in 'exit *'"
        which = "first" if self.match == "first" else "last"
        return (
            f": {param} must match a whole line, with * for any text, as in 'Defaults*'; "
            f"the {which} matching line is used"
        )

    def _insert(self, lines: list[str], new_lines: list[str], place: Place | None) -> None:
        """Insert lines in their place, or else at the anchor, or else at the end."""
        if place and place.position >= 0:
            index = place.position
            if place.heading:
                new_lines = [place.heading, *new_lines]
        elif self.after:
            index = self._anchor(lines) + 1
        elif self.before:
            index = self._anchor(lines)
        else:
            index = len(lines)
        ending = "\r\n" if lines and lines[0].endswith("\r\n") else "\n"
        if index and not _line_ending(lines[index - 1]):
            lines[index - 1] += ending
        lines[index:index] = [line + ending for line in new_lines]


def matches(pattern: str, line: str) -> bool:
    """Return whether a line matches a pattern, in linear time. An empty one matches nothing."""
    text = _BLANKS.sub(" ", line.strip())
    head, *middle = _BLANKS.sub(" ", pattern.strip()).split("*")
    if not middle:
        return bool(head) and text == head
    tail = middle.pop()
    if not text.startswith(head):
        return False
    index = len(head)
    for part in middle:
        index = text.find(part, index)
        if index < 0:
            return False
        index += len(part)
    return text.endswith(tail) and len(text) - len(tail) >= index


def text_of(data: bytes) -> str:
    """Return the text of a file for reading. Unlike an edit, this may lose bytes."""
    bom, encoding = _encoding(data)
    return data[len(bom) :].decode(encoding, "replace")


def normal_block(block: str) -> str:
    """Return the text by which two blocks are compared."""
    return block.replace("\r\n", "\n").strip()


def _encoding(data: bytes) -> tuple[bytes, str]:
    bom = next((bom for bom in BOMS if data.startswith(bom)), b"")
    return bom, BOMS.get(bom, "utf-8")


def _longest_word(pattern: str) -> str:
    """Return text that is in every line which matches. Testing for it rules out most lines fast."""
    return max(pattern.replace("*", " ").split(), key=len, default="")


def _joins_lines(text: str, start: int, end: int, new: str) -> bool:
    """Return whether replacing a part of ``text`` with ``new`` pulls the next line up."""
    ends_line = (text[max(0, start - 1) : start] + new)[-1:] in ("", "\n")
    rest_is_empty = text[end : end + 1] in ("", "\n")
    return "\n" in text[start:end].lstrip() and "\n" not in new and not (ends_line or rest_is_empty)


def _spanning_warning(text: str, start: int, *, is_advisory: bool) -> NamedWarning:
    number = text.count("\n", 0, start) + 1
    hint = r"\s and [^…] match line breaks too: write [ \t] or [^…\n]"
    message = f"a match of regex continues past line {number}, because {hint}"
    return NamedWarning(Warn.MATCH_SPANS_LINES, message, is_advisory=is_advisory)


def _time_limit(characters: int) -> float:
    return REGEX_TIMEOUT_S * max(1, characters / 2**21)


def _indentation(line: str) -> int:
    return len(line) - len(line.lstrip())


def _first_word(line: str) -> str:
    words = line.split(maxsplit=1)
    return words[0] if words else ""


def _is_active(line: str) -> bool:
    return not _COMMENT.match(line)


def _line_ending(line: str) -> str:
    if line.endswith("\r\n"):
        return "\r\n"
    return "\n" if line.endswith("\n") else ""


def global_sshd_lines(path: str, lines: list[str], indexes: Iterable[int]) -> list[SshdLine]:
    """Return the settings among the lines at ``indexes`` that are above the first ``Match``."""
    top = Layout(SSHD, lines).sections[0].lines
    return [
        SshdLine(path, text, keyword, adds_up=not SSHD.single_keyword(text))
        for text in (lines[index].strip() for index in indexes if index in top)
        if (keyword := setting_of(text)[0])
    ]
