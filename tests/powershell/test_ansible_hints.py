"""The example in each hint for a ``win_`` module does what that module does."""

import re
import socket

import yaml

from preflight.modules import BUILTINS
from preflight.project.playbook.ansible import module_hint
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


def tasks_in(hint):
    declared = re.findall(r"'(\w+)', as in (\{.*?\})(?:;|$)", hint)
    texts = [f"{module}: {params}" for module, params in declared] + re.findall("`(.+?)`", hint)
    return [yaml.safe_load(text) for text in texts]


def examples(name, replacements=()):
    """Return the module and params of each example in a hint."""
    hint = module_hint(name, BUILTINS)
    for old, new in replacements:
        hint = hint.replace(old, new)
    return [next(iter(task.items())) for task in tasks_in(hint)]


async def test_wait_for_is_met_once_the_port_opens(bench):
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        ((module, params),) = examples("win_wait_for", [("8080", str(server.getsockname()[1]))])
        assert (await bench.check(module, **params)).needs_change
        server.listen()
        await bench.apply(module, **params, timeout="50s")
