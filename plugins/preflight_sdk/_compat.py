"""Keep the import paths of earlier releases working, such as ``preflight_sdk.fake_target``."""

from __future__ import annotations

import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec
    from types import ModuleType

# Each former module, with the modules that now hold its names.
_MOVED = {
    "batch": ("handlers",),
    "calls": ("dispatch",),
    "extensions": ("protocol",),
    "fake_target": ("testing",),
    "files": ("handle",),
    "forks": ("process",),
    "frames": ("protocol",),
    "framing": ("codec",),
    "handshake": ("protocol",),
    "interrupts": ("context",),
    "ops": ("connection",),
    "port": ("connection",),
    "progress": ("handlers",),
    "rules": ("params",),
    "served": ("dispatch",),
    "session": ("serve",),
    "system": ("process",),
    "violations": ("serve", "process"),
    "wire": ("connection", "process"),
}
# The former name of everything that was renamed, by its current name.
_FORMER_NAMES = {
    "Dispatcher": "Served",
    "EXTENSIONS": "ALL",
    "Handshake": "Agreement",
    "INTERRUPT_SIGNAL": "KNOCK",
    "MAX_THREADS": "MOST_THREADS",
    "MIN_LIMIT": "LEAST_LIMIT",
    "OPTIONAL_METHODS": "METHODS",
    "claim_stdio": "claim",
    "download": "get",
    "error_frame": "refusal",
    "guard_forks": "guard",
    "interrupt_thread": "knock",
    "is_writable": "takes_more",
    "list_files": "below",
    "log": "say",
    "negotiate": "agree",
    "result_frame": "answer",
    "rule_violations": "broken_rules",
    "terminate_group": "end_group",
    "upload": "put",
    "watch_termination": "wake_on_end",
}


class FormerModules:
    """An import finder and loader that builds a former module from the current ones."""

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        package, _dot, module = name.rpartition(".")
        if package != __package__ or module not in _MOVED:
            return None
        from importlib.util import spec_from_loader

        return spec_from_loader(name, self)  # type: ignore[arg-type]  # the base class is slow to import

    def create_module(self, _spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        for source in _MOVED[module.__name__.rpartition(".")[2]]:
            for name, value in vars(_import(source)).items():
                if not name.startswith("_"):
                    setattr(module, _FORMER_NAMES.get(name, name), value)


def former_module(name: str) -> ModuleType:
    """Import a former module on attribute access: importing the package used to load most."""
    if name not in _MOVED:
        raise AttributeError(f"module {__package__!r} has no attribute {name!r}")
    return _import(name)


def _import(module: str) -> ModuleType:
    __import__(f"{__package__}.{module}")
    return sys.modules[f"{__package__}.{module}"]
