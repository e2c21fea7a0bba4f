"""List the members of the public classes, as ``released_methods.txt`` holds them.

For a new release, run this file with that release on PYTHONPATH, and merge with ``sort -u``.
"""

import inspect
from functools import cached_property
from importlib import import_module

ENGINE = [f"preflight.{name}" for name in ("engine", "request", "control", "events", "errors")]


def public_classes():
    for module in map(import_module, [*ENGINE, "preflight_sdk", "preflight_sdk.testing"]):
        exported = set(getattr(module, "__all__", ()))  # dir() lacks the lazy ones
        for name in exported.union(dir(module)):
            cls = getattr(module, name, None)
            if name.startswith("_") or not inspect.isclass(cls):
                continue
            if name in exported or cls.__module__.startswith(module.__name__):
                yield f"{module.__name__}:{name}", cls


def arguments(method):
    """Return the names of the parameters. ``=`` marks optional ones, and keywords follow ``*``."""
    parameters = inspect.signature(method).parameters.values()

    def names(kind):
        return [
            p.name + "=" * (p.default is not p.empty) for p in parameters if p.kind.name == kind
        ]

    return [*names("POSITIONAL_OR_KEYWORD"), "*", *names("KEYWORD_ONLY")]


if __name__ == "__main__":
    for path, cls in public_classes():
        for name, member in inspect.getmembers(cls):
            if name.startswith("_"):
                continue
            if isinstance(member, property | cached_property):
                print(f"{path}.{name}")
            elif inspect.isfunction(member) or inspect.ismethod(member):
                print(f"{path}.{name}", *arguments(member))
