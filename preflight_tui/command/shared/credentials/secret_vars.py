"""Parse ``--secret-var``, and keep its values out of the arguments of child processes.

An argument is ``NAME=VALUE``, ``NAME=@FILE``, or ``NAME`` to prompt for the value.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from preflight.events.bus import Bus, Sink
from preflight.events.masking.credentials import has_credential
from preflight.events.masking.names import is_sensitive_name
from preflight.secrets.prompts import question_for
from preflight.warnings import NamedWarning, Warn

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


def _plain_secrets(overrides: Iterable[str]) -> list[tuple[str, str]]:
    """Return the name and value of each ``-e`` that looks like a secret."""
    return [
        (name, value)
        for name, _, value in (override.partition("=") for override in overrides)
        if is_sensitive_name(name.split(".")[-1]) or has_credential(value)
        if value not in ("", "true", "false") and not value.startswith("secret:")
    ]


def safer_way(name: str, usual: str) -> str:
    """Return the ``usual`` advice for a password in ``-e``, unless that would not work either."""
    is_ansibles = name.startswith("ansible_") and name.endswith(("_pass", "_password"))
    return "see 'preflight help ansible_setting_lost'" if is_ansibles else usual


def plain_secret_warnings(overrides: Iterable[str]) -> list[NamedWarning]:
    """Warn about each ``-e`` that looks like a secret. The run stores it, as a retry needs it."""
    return [
        Warn.PLAINTEXT_PASSWORD.saying(
            f"-e {name} may be printed, and is stored in plain text: "
            + safer_way(name, f"use {FLAG}")
        )
        for name, _ in _plain_secrets(overrides)
    ]


def hiding_plain_secrets(sink: Sink, overrides: Iterable[str]) -> Sink:
    """Keep such values out of a report, which may be posted to a pull request."""
    masker = Bus()
    for _, value in _plain_secrets(overrides):
        masker.hide(value)
    return lambda event: sink(masker.masked(event))
