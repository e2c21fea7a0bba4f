"""The files of a project that ``sync`` never copies, because they may hold passwords."""

from __future__ import annotations

import os
from contextlib import suppress
from functools import lru_cache
from pathlib import Path

from preflight.errors import PreflightError
from preflight.parsing.nested import as_dict, texts_in
from preflight.parsing.source import read_source
from preflight.project.inventory.variable_files import FOLDERS
from preflight.project.root import CONFIG_NAME
from preflight.system.paths import resolve_path


def project_files(folder: Path) -> frozenset[str]:
    """Return the real paths of a project's config, its inventory and its folders of variables.

    There are none if ``folder`` has no ``preflight.yml``. Blocks.
    """
    try:
        status = os.stat(folder / CONFIG_NAME)
    except OSError:
        return frozenset()
    return _named_by_config(folder, (status.st_mtime_ns, status.st_size))


@lru_cache(maxsize=32)
def _named_by_config(folder: Path, _version: tuple[int, int]) -> frozenset[str]:
    inventory: dict[str, object] = {}
    with suppress(PreflightError):  # a run has already refused its own config if that is invalid
        inventory = as_dict(as_dict(read_source(folder / CONFIG_NAME).data).get("inventory"))
    hosts = [resolve_path(folder, name) for name in texts_in(inventory.get("hosts_file")) if name]
    named = [resolve_path(folder, name or ".") for name in texts_in(inventory.get("vars_dir"))]
    parents = [folder, *named, *(file.parent for file in hosts)]
    variables = [parent / name for parent in parents for name in FOLDERS]
    return frozenset(map(os.path.realpath, [folder / CONFIG_NAME, *hosts, *variables]))
