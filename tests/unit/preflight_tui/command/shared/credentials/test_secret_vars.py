"""Values of secret variables stay out of the command line of the engine."""

from __future__ import annotations

import pytest

from preflight.secrets.prompts import question_for
from preflight_tui.command.parser import parse
from preflight_tui.command.shared.credentials.secret_vars import (
    inline_answers,
    sources,
    without_values,
)


@pytest.mark.parametrize(
    ("args", "expected"),
    [
        (["--secret-var", "a=b"], ["--secret-var", "a"]),
        (["--secret-var=a=b=c"], ["--secret-var=a"]),
        (
            ["--secret-var", "a=@f", "--secret-var=b=@f"],
            ["--secret-var", "a=@f", "--secret-var=b=@f"],
        ),
        (["--secret-var", "a", "-e", "x=y"], ["--secret-var", "a", "-e", "x=y"]),
        (
            ["--secret-var", "--secret-var", "-e", "x=y"],
            ["--secret-var", "--secret-var", "-e", "x=y"],
        ),
    ],
)
def test_a_value_is_removed_from_a_command_line(args: list[str], expected: list[str]) -> None:
    assert without_values(["apply", "site.yml", *args]) == ["apply", "site.yml", *expected]


def test_inline_values_and_file_sources() -> None:
    args = ["a=b=c", "b=@file", "c", "d="]
    assert inline_answers(args) == {question_for("a"): "b=c", question_for("d"): ""}
    assert sources(args) == {"a": "", "b": "@file", "c": "", "d": ""}


def test_abbreviated_flag_loses_its_value_too() -> None:
    args = parse(["retry", "--secret-v", "a=b", "--secret=c=d"], "preflight")
    assert without_values(args.argv) == ["retry", "--secret-var", "a", "--secret-var=c"]
