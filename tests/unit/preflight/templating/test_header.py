"""Whitespace defaults of template files, and the ``#jinja2:`` header that overrides them."""

import pytest

from preflight.errors import PreflightError
from preflight.templating.scope import Scope
from preflight.templating.template import (
    check_template_file,
    mentioned_vars,
    render_text,
    required_vars,
)

BLOCK = "  {% if x %}\na\n  {% endif %}\nb\n"
BRACKETS = "#jinja2:variable_start_string:'[,', variable_end_string: \":]\"\n"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (BLOCK, "a\nb\n"),
        ("#jinja2: trim_blocks: False\n" + BLOCK, "\na\n\nb\n"),
        ('#jinja2:lstrip_blocks: "false",\n' + BLOCK, "  a\n  b\n"),
        ("#jinja2: keep_trailing_newline: False\r\na\r\nb\r\n", "a\r\nb"),
        ("#jinja2: newline_sequence: '\\r\\n'\na\n", "a\r\n"),
        ("#jinja2: line_statement_prefix: '%'\n% if x\na\n% endif\n", "a\n"),
        (BRACKETS + "{{ .Name }} [, x :]", "{{ .Name }} 1"),
        ("#jinja2:", ""),
        ("a\n#jinja2: x\n", "a\n#jinja2: x\n"),
    ],
)
def test_rendering(text, expected):
    assert check_template_file(text) == (0, "")
    assert render_text(text, Scope(vars={"x": 1})) == expected


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("trim_block: True", "did you mean 'trim_blocks'"),
        ("extensions: 'jinja2.ext.do'", "unknown option 'extensions'"),
        ("trim_blocks=True", "comma-separated"),
        ("trim_blocks: maybe", "True or False"),
        ("block_end_string: ''", "non-empty string"),
        ("block_start_string: '{{'", "different start strings"),
        ("newline_sequence: 'x'", "newline_sequence must be"),
    ],
)
def test_invalid_header_is_rejected(options, expected):
    text = f"#jinja2: {options}\nplain\n"
    line, message = check_template_file(text)
    assert line == 1
    assert expected in message
    with pytest.raises(PreflightError, match=expected):
        render_text(text, Scope())


def test_line_numbers_count_the_header():
    assert check_template_file(BRACKETS + "a\n{% include 'x' %}")[0] == 3


def test_variables_are_found_between_custom_delimiters():
    text = BRACKETS + "[, x :]"
    assert required_vars(text, file=True) == mentioned_vars(text, file=True) == {("x",)}
