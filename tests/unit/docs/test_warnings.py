"""Each warning is declared with a meaning and a fix, and ``help`` shows that declaration.

``test_modules.py`` checks that the generated page is current.
"""

from __future__ import annotations

import re

import pytest

from preflight.warnings import MERGED, RETIRED, Warn
from preflight_tui.command.shared.docs.warning_reference import descriptions

FIX = "**Fix:**"


@pytest.fixture(scope="module")
def described() -> dict[Warn, str]:
    return descriptions()


def test_every_warning_begins_with_its_meaning(described: dict[Warn, str]) -> None:
    first_paragraphs = {name: described.get(name, "").partition("\n\n")[0] for name in Warn}
    missing = [name for name, text in first_paragraphs.items() if not text or FIX in text]
    assert missing == [], "begin the docstring in warnings/catalogue.py with the meaning"


def test_every_warning_has_one_fix(described: dict[Warn, str]) -> None:
    fix = re.compile(rf"\n\n{re.escape(FIX)} \S")
    missing = [name for name in Warn if len(fix.findall(described.get(name, ""))) != 1]
    assert missing == [], f"give the docstring one paragraph that begins with {FIX}"


def test_every_warning_has_an_example(described: dict[Warn, str]) -> None:
    assert [name for name, text in described.items() if "`" not in text] == []


def test_no_name_is_declared_twice_or_retired() -> None:
    assert [name.upper() for name in Warn] == list(Warn.__members__)
    assert RETIRED.isdisjoint(Warn)
    assert MERGED.keys().isdisjoint([*Warn, *RETIRED])
