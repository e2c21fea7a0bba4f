r"""Find the sections and the settings of an INI text.

INI has no standard, and a file does not say which program reads it. Where programs differ, the
text itself decides. For example, a final backslash continues the line in ``ExecStart=player \``,
as for systemd, but not in ``Folder=C:\media\``, as for Windows.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field

from preflight.modules.settings_files.edit import line_number

_LINE = re.compile(r"(?=.)([ \t]*+)([^\n]*+)\n?", re.DOTALL)
_HEADING = re.compile(r"\[(.*?)\][ \t]*+(?:[;#].*|//.*)?")
_SETTING = re.compile(
    r"""
    (?:export[ \t]++(?=\w+=))?
    (?P<name> (?>[^=:\s]++ | :(?=\S) | \s++(?![=;\#]|:\s|:$))++ )
    (?P<separator> \s*+ (?:=|:(?!\S)) [ \t]*+ )
    """,
    re.VERBOSE,
)
_LOOKS_LIKE_SETTING = re.compile(r"\w[\w. \[\]-]*+\t*+(?:=(?!=)|:(?!\S))")
_FIRST_WORD = re.compile(r"([^\s:]*+)(\s*+(?:[;#].*)?$)?")
_QUOTED_LINES = re.compile(
    r"""(["'])(?>(?!\1)[^\n])*+\n(?>(?!\1).)*+\1(?=[ \t]*+\r?$)""", re.DOTALL | re.MULTILINE
)


@dataclass(slots=True)
class Setting:
    """A key with its value. The numbers are positions in the text."""

    name: str
    indent: str
    separator: str  # such as " = ", or empty for a key without a value
    start: int  # of its first line
    value_start: int
    value_end: int  # after any comment on that line
    end: int  # after the line end of its last line
    doubt: str = ""  # why it cannot be edited


@dataclass(slots=True)
class Section:
    """A heading with its settings. The lines above the first heading have the name ``None``."""

    name: str | None
    start: int = 0  # of the heading's line
    end: int = 0
    settings: list[Setting] = field(default_factory=list[Setting])


def parse(text: str) -> list[Section]:
    """Return the sections in the order of the file. Raises ``ValueError``."""
    sections = [Section(None)]
    last: Setting | None = None
    for match in _LINE.finditer(text):
        indent, line = match[1], match[2].rstrip()
        start, end = match.span()
        if last and start < last.end:  # inside quotes
            last.end = max(last.end, end)
        elif not line or line[0] in "#;":
            continue
        elif last and _continues(text, last, start, indent, line):
            last.value_end, last.end = match.start(2) + len(line), end
        elif line[0] == "[" and (heading := _HEADING.fullmatch(line)):
            sections.append(Section(heading[1].strip(), start, end))
            last = None
        elif line[0] in "[{<=":
            problem = f"line {line_number(text, start)} is neither a [section] nor a key"
            raise ValueError(f"is not a valid INI file: {problem}: repair it, or use file_line")
        else:
            setting = _setting(text, match, line)
            if last and indent:
                _note_nesting(last, setting)
            sections[-1].settings.append(last := setting)
    return sections


def _setting(text: str, match: re.Match[str], line: str) -> Setting:
    (start, end), offset = match.span(), match.start(2)
    if found := _SETTING.match(line):
        value_start, value_end = offset + found.end(), offset + len(line)
        if quoted := _QUOTED_LINES.match(text, value_start):
            value_end = end = quoted.end()
        name, separator = found.groups()
        return Setting(name, match[1], separator, start, value_start, value_end, end)
    word = _FIRST_WORD.match(line)
    assert word is not None
    doubt = "" if word[2] is not None else "has no = after the key"
    return Setting(
        word[1], match[1], "", start, offset + word.end(1), offset + len(line), end, doubt
    )


def _continues(text: str, last: Setting, start: int, indent: str, line: str) -> bool:
    """Return whether a line belongs to the value of the setting above it."""
    if not last.separator or not (indent or text[last.value_end - 1] == "\\"):
        return False
    ending = text[max(last.value_start, last.value_end - 2) : last.value_end]
    is_deeper = len(indent) > len(last.indent)
    # systemd skips the comments within a value, but an empty line ends the value.
    has_backslash = ending.endswith("\\") and not re.search(r"\n\s*\n", text[last.end - 1 : start])
    if has_backslash and (is_deeper or ending in (" \\", "\t\\")):
        return True
    if has_backslash or is_deeper:
        return not (_LOOKS_LIKE_SETTING.match(line) or _HEADING.fullmatch(line))
    return False


def _note_nesting(above: Setting, setting: Setting) -> None:
    """Mark indented keys below ``env =``. For Python they are its value, and for others, keys."""
    doubt = "may be part of a value with several lines"
    is_empty = above.separator and above.value_start == above.value_end
    if is_empty and len(setting.indent) > len(above.indent):
        above.doubt = setting.doubt = doubt
    elif above.doubt == doubt and setting.indent == above.indent:
        setting.doubt = doubt
