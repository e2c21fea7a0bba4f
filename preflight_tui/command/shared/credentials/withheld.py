"""Give a stored request or a saved review the values of its variables again.

A value from ``-e`` or ``--secret-var`` replaces the stored variable of that name. A secret or
withheld variable keeps its kind, whichever flag has the value. The value is therefore never
stored, and the same value does not count as a change.
"""

from __future__ import annotations

from argparse import Namespace
from collections.abc import Collection

from msgspec.structs import replace

from preflight.errors import ConfigError, PreflightError
from preflight.request import Request, withheld_names
from preflight.secrets.prompts import question_for
from preflight.secrets.vault import read_variable_file
from preflight.templating.template import has_template
from preflight_tui.command.shared.credentials.prompts import make_prompter
from preflight_tui.command.shared.credentials.secret_vars import sources


def with_given_values(
    request: Request, args: Namespace, only: Collection[str] | None = None
) -> Request:
    """Take the command's variables, or ``only`` some, and prompt for other withheld values.

    Values of secret variables go into ``args.secret_answers``. Raises :class:`ConfigError`.
    """
    withheld = withheld_names(request)
    secrets = {k: v for k, v in sources(args.secret_var).items() if only is None or k in only}
    plain = {_name(text): text for text in args.var if _name(text) not in secrets}
    secret_values: dict[str, str] = {}

    for name in withheld:
        # Earlier requests may have a name both as withheld and as secret, and the secret counts.
        if name not in plain and name not in request.secret_vars:
            value = _read_withheld(name, secrets.pop(name, ""), args)
            if has_template(value):  # as an -e, it would be rendered
                secret_values[name] = value
            else:
                plain[name] = f"{name}={value}"
    for name in plain.keys() & request.secret_vars.keys():
        if _has_literal_value(plain[name]):
            secret_values[name] = plain.pop(name).partition("=")[2]

    args.secret_answers = {question_for(name): value for name, value in secret_values.items()}
    secrets = {**request.secret_vars, **secrets, **dict.fromkeys(secret_values, "")}
    kept = [text for text in request.overrides if text in withheld or _name(text) not in plain]
    overrides = [plain.get(text) if text in withheld else text for text in kept]
    overrides += [text for name, text in plain.items() if name not in withheld]
    return replace(
        request,
        overrides=list(filter(None, overrides)),
        secret_vars={name: source for name, source in secrets.items() if name not in plain},
        withheld=[name for name in withheld if _has_literal_value(plain.get(name, ""))],
    )


def _name(override: str) -> str:
    return override.partition("=")[0]


def _has_literal_value(override: str) -> bool:
    _, equals, value = override.partition("=")
    return bool(equals) and not has_template(value)


def _read_withheld(name: str, source: str, args: Namespace) -> str:
    if source:
        try:
            return read_variable_file(name, source[1:])
        except PreflightError as exc:
            raise ConfigError(exc.message) from exc
    try:
        return make_prompter(args)(question_for(name))
    except ConfigError:
        raise ConfigError(
            f"the value of -e {name} was not stored, because it may be a plugin's password: "
            f"pass -e {name}=VALUE again, or --secret-var {name}=@FILE"
        ) from None
