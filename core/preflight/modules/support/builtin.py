"""The declaration that each built-in module exports as ``BUILTIN``."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

import msgspec

from preflight.interfaces.module import Args, Module, Requirements


class Builtin(NamedTuple):
    """A built-in module with its params type and its requirements.

    ``validate`` raises ``ModuleError`` for params that match their type but are invalid on every
    target. ``sources`` lists the params that name a file or folder on the controller, and
    ``optional_sources`` those that may. ``templates`` lists the sources that are rendered.
    Reviews, the state and bundles all rely on these declarations.

    If ``list_folder`` is set, the sources are folders. It takes one and the ``exclude`` param, and
    returns the relative names that the module reads.
    """

    params: type[msgspec.Struct]
    module: Module
    requires: Requirements = Requirements()
    validate: Callable[[Args], object] | None = None
    sources: tuple[str, ...] = ()
    optional_sources: tuple[str, ...] = ()
    templates: tuple[str, ...] = ()
    list_folder: Callable[[Path, Sequence[str]], list[str]] | None = None
