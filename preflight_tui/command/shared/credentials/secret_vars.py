"""Parse ``--secret-var``, and keep its values out of the arguments of child processes.

An argument is ``NAME=VALUE``, ``NAME=@FILE``, or ``NAME`` to prompt for the value.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from preflight.events.bus import Bus, Sink
from preflight.secrets.prompts import question_for

FLAG = "--secret-var"


def inline_answers(arguments: Iterable[str]) -> dict[str, str]:
    """Map the prompt of each variable that was passed inline to its value."""
    pairs = [argument.partition("=") for argument in arguments]
    return {
        question_for(name): value for name, equals, value in pairs if equals and value[:1] != "@"
    }


def sources(arguments: Iterable[str]) -> dict[str, str]:
    """Map each variable to ``@FILE``, or to an empty string if it has no file."""
    pairs = [argument.partition("=") for argument in arguments]
    return {name: value if value[:1] == "@" else "" for name, _, value in pairs}


def without_values(argv: Sequence[str]) -> list[str]:
    """Return ``argv``, whose flags are written in full, without inline secret values."""
    redacted: list[str] = []
    follows_flag = False
    for argument in argv:
        flag, equals, value = argument.partition("=")
        is_flag = flag == FLAG
        if follows_flag:
            argument = _name_or_file(argument)
        elif is_flag and equals:
            argument = f"{flag}={_name_or_file(value)}"
        follows_flag = is_flag and not equals and not follows_flag
        redacted.append(argument)
    return redacted


def _name_or_file(argument: str) -> str:
    name, _, value = argument.partition("=")
    return argument if value[:1] == "@" else name


def hiding_plain_secrets(sink: Sink, overrides: Iterable[str]) -> Sink:
    """Keep each ``-e`` that looks like a secret out of a report, which may be published."""
    from preflight.validation.secrets import secret_overrides  # slow import

    masker = Bus()
    for _, value in secret_overrides(overrides):
        masker.hide(value)
    return lambda event: sink(masker.masked(event))
