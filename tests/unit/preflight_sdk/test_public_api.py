"""The SDK keeps the API of every release and imports only public standard modules.

``released_api.txt`` lists each released name with its parameters; ``=`` marks an optional one.
Add lines for a new release, and never remove one.
"""

import ast
import inspect
import pkgutil
import subprocess
import sys
from pathlib import Path

import preflight_sdk

RELEASED = Path(__file__).with_name("released_api.txt").read_text().splitlines()


def test_released_names_accept_their_released_arguments():
    for line in RELEASED:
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


def test_imports_only_public_standard_modules():
    imported = set()
    for path in Path(preflight_sdk.__file__).parent.rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_bytes())):
            if isinstance(node, ast.Import):
                imported.update(alias.name.partition(".")[0] for alias in node.names)
            elif isinstance(node, ast.ImportFrom):
                imported.add(node.module.partition(".")[0])
    public = {name for name in sys.stdlib_module_names if not name.startswith("_")}
    assert imported - public == {"__future__", "preflight_sdk"}


def test_former_modules_import_in_every_form():
    code = (
        "import preflight_sdk; served = preflight_sdk.served.Served\n"
        "from preflight_sdk import files; import preflight_sdk.system\n"
        "from preflight_sdk.fake_target import FakeTarget\n"
        "assert served is preflight_sdk.dispatch.Dispatcher\n"
        "assert FakeTarget is preflight_sdk.testing.FakeTarget\n"
        "assert not hasattr(preflight_sdk, 'unknown')\n"
    )
    subprocess.run([sys.executable, "-c", code], check=True)
