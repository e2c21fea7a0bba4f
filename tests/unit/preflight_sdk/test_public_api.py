"""The SDK keeps what the manuals have shown, and imports only public standard modules.

``documented_api.txt`` lists those names with their parameters; ``=`` marks an optional one.
Plugins in stored bundles may use them.
"""

import inspect
import pkgutil
from pathlib import Path

DOCUMENTED = Path(__file__).with_name("documented_api.txt").read_text().splitlines()


def test_documented_names_accept_their_documented_arguments():
    for line in DOCUMENTED:
        name, *arguments = line.split()
        member = pkgutil.resolve_name(f"preflight_sdk{name}")
        if not arguments:
            continue
        parameters = inspect.signature(member).parameters
        names = [argument.rstrip("=") for argument in arguments]
        positional = names[: names.index("*")]
        flexible = [p.name for p in parameters.values() if p.kind is p.POSITIONAL_OR_KEYWORD]
        assert flexible[: len(positional)] == positional, line
        assert set(names) - {"*"} <= parameters.keys(), line
        named = [p for p in parameters.values() if p.kind is not p.VAR_POSITIONAL]
        assert {p.name for p in named if p.default is p.empty} <= {*arguments}, line
