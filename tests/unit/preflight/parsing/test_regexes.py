"""Users' patterns match the same text as with Python's ``re``."""

import random
import re

import pytest

from preflight.parsing.regexes import compile_regex

TOKENS = (
    *"{}deis1,x.|",
    *("{d}", "{id}", "{e<=1}", "{1i+1d<2}", "{2}", "{1,}", "{,2}", "{,}", "{}"),
    *(r"\{", r"\\", r"\\p", r"\$", "[{]", "[^x-{]", r"\N{DIGIT ONE}"),
)


def test_braces_mean_the_same_as_in_re():
    rng, compared = random.Random(0), 0
    for _ in range(500):
        pattern = "".join(rng.choices(TOKENS, k=rng.randint(1, 4)))
        text = "xx11" + pattern + pattern.replace("\\", "")
        try:
            expected = re.sub(pattern, r"<\g<0>>", text)
        except re.error:
            continue
        assert compile_regex(pattern).sub(r"<\g<0>>", text) == expected, pattern
        compared += 1
    assert compared > 300


def test_unicode_properties_of_json_schema_patterns():
    assert compile_regex(r"\p{Lu}\P{Lu}").findall("Äb cd") == ["Äb"]


@pytest.mark.parametrize(
    ("pattern", "message"), [("a(", "missing ) at position 2"), ("{a(", "missing )")]
)
def test_error_has_a_position_only_if_it_is_accurate(pattern, message):
    with pytest.raises(ValueError, match=f"^{re.escape(message)}$"):
        compile_regex(pattern)
