"""Tell from the text of templates which secrets they may read."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from preflight.system.patterns import lazy_pattern
from preflight.templating.scope import REFERENCE, SECRET_NAME
from preflight.templating.tags import is_template

# A group matches only if the whole argument is one plain string.
_CALL = lazy_pattern(r"""\bsecret[\s)]*\((?:\s*(?:"([^"\\]+)"|'([^'\\]+)')\s*\))?""")


def secret_names(texts: Iterable[str], known: Collection[str] = ()) -> set[str]:
    """Return the names that ``texts`` spell out, and all ``known`` ones if a name is computed.

    ``texts`` must include the values of the variables that they use. A name need not exist.
    """
    names: set[str] = set()
    is_computed = False
    for text in texts:
        if text.startswith(REFERENCE):
            name = text.removeprefix(REFERENCE)
            is_computed |= is_template(name)
            if name in known or SECRET_NAME.fullmatch(name):
                names.add(name)
        for double_quoted, single_quoted in _CALL.findall(text):
            if name := double_quoted or single_quoted:
                names.add(name)
            else:
                is_computed = True
    return names.union(known) if is_computed else names
