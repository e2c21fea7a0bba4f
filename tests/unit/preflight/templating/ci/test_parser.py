from __future__ import annotations

import pytest

from preflight.templating.parser import VALUES, check_template_file, parse


@pytest.mark.parametrize("word", ["true", "None"])
def test_keywords_are_not_variables(word: str) -> None:
    assert parse(f"{{{{ {word} }}}}", condition=False) == VALUES.parse(f"{{{{ {word} }}}}")


@pytest.mark.parametrize("word", ["item", "index"])
def test_loop_names_are_variables_outside_a_loop(word: str) -> None:
    assert parse(f"{{{{ {word} }}}}", condition=False) == VALUES.parse(f"{{{{ vars.{word} }}}}")


def test_constant_expression_error_has_a_line_number() -> None:
    assert check_template_file("{{ 'x'.a or 1 }}", ()) == (1, "'a' of a string is not defined")
