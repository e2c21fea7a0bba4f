"""Every name that a public module has exported in a release stays importable, with its methods."""

import pkgutil
from importlib import import_module
from pathlib import Path

import pytest

from tests.support.public_api import arguments

EXPORTS = {
    "engine": """
        Engine ModuleSet Prepared new_run_id prepare version
    """,
    "request": """
        REQUEST_NAME Request keep kept_request read_reviewed retry_request reviewed_request
        write_reviewed
    """,
    "control": """
        CancelRequest Elsewhere Outcome RunControl Scope Stopped finish kill_wanted killed_by
        unless
    """,
    "events": """
        AnyEvent By CancelFinished CancelRequested CancelSent Capabilities Change Counts
        Diagnostic Event ItemFinished Line Phase PlanRefused PlannedAction PlannedTask
        PluginCancelReceived PluginFailed PluginFile PluginPlace PluginReady PluginSpawned
        PluginStderr PluginStopped PluginWarning RunFinished RunStarted Status Stream
        TargetCounts TargetFinished TargetInfo TargetOpCancelled TargetReady TargetStarted
        TargetUnreachableEvent TaskFinished TaskOutput TaskProgress TaskSource TaskStarted
        Violation WireFrame decode encode status_word to_json
    """,
    "errors": """
        ConfigError ModuleError PluginError PreflightError Problem Reason TargetError
        TargetUnreachable in_order
    """,
}


@pytest.mark.parametrize("name", EXPORTS)
def test_released_names_are_importable(name):
    module = import_module(f"preflight.{name}")
    assert [export for export in EXPORTS[name].split() if not hasattr(module, export)] == []


def still_works(line):
    name, *released = line.split()
    try:
        member = pkgutil.resolve_name(name)
    except AttributeError:
        return False
    if not released:  # a property
        return not callable(member)
    current = arguments(member)
    old, new = ([each.rstrip("=") for each in names] for names in (released, current))
    required = {each for each in current if not each.endswith("=")}
    positional = old.index("*")
    return new[:positional] == old[:positional] and {*old} <= {*new} and required <= {*released}


def test_released_methods_accept_their_released_arguments():
    """``tests/support/public_api.py`` has listed those of every release. Never remove a line."""
    released = Path(__file__).with_name("released_methods.txt").read_text().splitlines()
    assert [line for line in released if not still_works(line)] == []
