"""Regular expressions that are compiled on first use."""

from __future__ import annotations

import re
from typing import AnyStr, cast


class _LazyPattern:
    def __init__(self, source: str | bytes, flags: int) -> None:
        self._source = source
        self._flags = flags

    def __getattr__(self, name: str) -> object:
        if name.startswith("_"):  # copy and pickle ask before __init__ has run
            raise AttributeError(name)
        value = getattr(re.compile(self._source, self._flags), name)
        setattr(self, name, value)  # Python finds it there from now on, and skips this method
        return value


def lazy_pattern(source: AnyStr, flags: int = 0) -> re.Pattern[AnyStr]:
    """Return a stand-in for ``re.compile(source, flags)``, for a constant that few commands use.

    Compiling a pattern can take longer than importing its file. Call the result's methods: the
    functions of ``re`` do not accept it.
    """
    return cast("re.Pattern[AnyStr]", _LazyPattern(source, flags))
