"""Find Jinja's block tags, such as ``{% if %}``, in a task's strings and in variables.

These strings are often scripts. Only Jinja's own words make a tag, and a comment, which counts as a
tag here, begins with a space or a dash. ``date +{%Y}``, ``${#name}`` and CSS's ``print{#menu``
therefore stay as they are written.
"""

from __future__ import annotations

import re

from preflight.system.patterns import lazy_pattern

TAG_START, TAG_END = "\ue000%", "%\ue000"
"""The delimiters that Jinja is given instead of ``{%`` and ``%}``, and which nobody types."""
COMMENT_START, COMMENT_END = "\ue000#", "#\ue000"
"""The same for ``{#`` and ``#}``."""

_ESCAPED_BRACES = "{{ '{{' }}"
_ESCAPED_TAGS = {"{%": "{{ '{%' }}", "{#": "{{ '{#' }}"}
_WORDS = "if|elif|else|endif|for|endfor|set|raw|macro|include|filter|with"
# Other languages have these too, so they are tags only in a string with one of the words above.
_OTHER_WORDS = "end(?:set|macro|filter|with|block|call)|import|from|extends|block|call"
_STRING = r"""(?:'(?>\\.|[^'\\])*+'|"(?>\\.|[^"\\])*+")"""
_PART = lazy_pattern(
    rf"\{{\{{(?>{_STRING}|(?!\}}\}}|\{{\{{).)*+\}}\}}"
    r"|\{%(?P<raw>[-+]?\s*raw\s*[-+]?)%\}(?P<text>.*?)\{%(?P<endraw>[-+]?\s*endraw\s*[-+]?)%\}"
    r"|(?<!\$)\{#(?P<comment>[\s-](?>(?!#\}|\{#[\s-]).)*+)#\}"
    rf"|\{{%(?P<tag>[-+]?\s*(?:(?P<word>{_WORDS})|{_OTHER_WORDS})\b"
    rf"(?>{_STRING}|(?!%\}}|\{{%).)*+)%\}}",
    re.DOTALL,
)


def has_tags(text: str) -> bool:
    """Return whether a string has a block tag or a comment outside ``{{ }}``."""
    if "{%" not in text and "{#" not in text:
        return False
    return any(part["raw"] or part["word"] or part["comment"] for part in _PART.finditer(text))


def is_template(text: str) -> bool:
    """Return whether a string has a placeholder or a block tag."""
    return "{{" in text or has_tags(text)


def with_marked_tags(text: str) -> str:
    """Return a string with :data:`TAG_START` and :data:`TAG_END` around its tags."""

    def marked(part: re.Match[str]) -> str:
        if part["raw"]:
            start, end = (TAG_START + part[name] + TAG_END for name in ("raw", "endraw"))
            return start + part["text"] + end
        if part["comment"]:
            return COMMENT_START + part["comment"] + COMMENT_END
        return TAG_START + part["tag"] + TAG_END if part["tag"] else part[0]

    return _PART.sub(marked, text)


def with_literal_tags(text: str) -> str:
    """Return a template that writes out its tags, and still renders its placeholders."""

    def escaped(part: re.Match[str]) -> str:
        return _ESCAPED_TAGS.get(part[0][:2], "{{") + part[0][2:]

    while has_tags(text):  # a raw block may have tags inside
        text = _PART.sub(escaped, text)
    return text


def as_literal(text: str) -> str:
    """Return a template that gives exactly ``text``."""
    return with_literal_tags(text.replace("{{", _ESCAPED_BRACES))


def from_literal(template: str) -> str:
    """Undo :func:`as_literal`."""
    for start, escaped in _ESCAPED_TAGS.items():
        template = template.replace(escaped, start)
    return template.replace(_ESCAPED_BRACES, "{{")
