"""Get the ``-e`` values again that a stored request or a saved review has withheld."""

from __future__ import annotations

from argparse import Namespace

from msgspec.structs import replace

from preflight.errors import ConfigError
from preflight.request import Request, withheld_names
from preflight.secrets.prompts import question_for
from preflight_tui.command.shared.credentials.prompts import make_prompter


def with_withheld_values(request: Request, args: Namespace) -> Request:
    """Take each value from the command's ``-e``, or prompt for it. Raises :class:`ConfigError`."""
    given = {text.partition("=")[0]: text for text in args.var}
    for name in withheld_names(request):
        if name not in given and name not in request.secret_vars:
            try:
                given[name] = f"{name}={make_prompter(args)(question_for(name))}"
            except ConfigError:
                raise ConfigError(
                    f"the value of -e {name} was not stored, because it may be a plugin's "
                    f"password: pass -e {name}=VALUE again"
                ) from None
    overrides = [text if "=" in text else given.get(text) for text in request.overrides]
    return replace(request, overrides=list(filter(None, overrides)))
