"""A lazy pattern acts like a compiled one, and each of ours compiles."""

import copy
import re
from importlib import import_module

import pytest

from preflight.system.patterns import lazy_pattern
from tests.support.pages import ROOT


def test_pattern_matches_with_its_flags():
    pattern = lazy_pattern("a+", re.IGNORECASE)
    assert [pattern.sub("-", "bAab"), pattern.sub("-", "ab")] == ["b-b", "-b"]
    assert copy.copy(pattern).pattern == "a+"
    assert lazy_pattern(rb"\d").findall(b"1a2") == [b"1", b"2"]


def test_pattern_is_compiled_only_when_used():
    pattern = lazy_pattern("(")
    with pytest.raises(re.error):
        pattern.search("")


def test_each_lazy_pattern_of_the_source_compiles():
    """An import does not reveal a mistake in one."""
    compiled = []
    for root, package in ((ROOT / "core", "preflight"), (ROOT, "preflight_tui")):
        for file in (root / package).rglob("*.py"):
            dotted = ".".join(file.relative_to(root).with_suffix("").parts)
            for name in re.findall(r"^(\w+) = lazy_pattern\(", file.read_text("utf-8"), re.M):
                module = import_module(dotted.removesuffix(".__init__"))
                compiled.append(getattr(module, name).pattern)
    assert compiled
