"""Find and hash the files that belong to a plugin besides its executable, without starting it."""

from __future__ import annotations

import ast
import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

from preflight.plugins.discovery import FILES_SUFFIX, LOCK_SUFFIX, PREFIX, SHIPPED_MAIN
from preflight.plugins.exec_errors import SUFFIXES, is_python
from preflight.sources.digests import IGNORED_FOLDERS, source_digest

# A name that is added here voids each stored pin that lists such a file.
_GENERATED = {"__pycache__", ".DS_Store", "Thumbs.db", *IGNORED_FOLDERS}
_IMPORTERS = ("import_module", "__import__")


class OwnFiles(NamedTuple):
    """Files and folders beside a plugin, and the modules that neither they nor Python provide."""

    paths: list[Path]
    missing: set[str]


def own_files(plugin: Path) -> OwnFiles:
    """Return a plugin's folder of files, and the modules beside it that it imports."""
    real = Path(os.path.realpath(plugin))
    if plugin.name == SHIPPED_MAIN:  # its whole package belongs to it
        names = set(os.listdir(real.parent)) - _GENERATED - {SHIPPED_MAIN}
        return OwnFiles([real.with_name(name) for name in sorted(names)], set())
    name = (plugin.stem if plugin.suffix.lower() in SUFFIXES else plugin.name).removeprefix(PREFIX)
    folder = real.with_name(f"{PREFIX}{name}{FILES_SUFFIX}")
    own = OwnFiles([folder] if os.path.isdir(folder) else [], set())
    pending, seen = [real] if is_python(plugin) else [], {"preflight_sdk"}
    while pending:
        with suppress(OSError):  # the plugin cannot import it either
            for module, is_certain in _imports(pending.pop().read_bytes()):
                if module in seen:
                    continue
                if sources := _module_files(real.parent, module):
                    seen.add(module)
                    own.paths.extend(sources)
                    for source in sources:
                        pending += source.rglob("*.py") if source.is_dir() else [source]
                elif is_certain and module not in sys.stdlib_module_names:
                    own.missing.add(module)
    return own


def own_digests(plugin: Path) -> dict[str, str]:
    """Return the SHA-256 of each own file, and of uv's lock, by its path from their folder."""
    paths = own_files(plugin).paths
    if os.path.isfile(lock := plugin.with_name(plugin.name + LOCK_SUFFIX)):
        paths.append(lock)
    files = {file.relative_to(path.parent): file for path in paths for file in _files_in(path)}
    return {
        os.fsencode(name.as_posix()).decode("utf-8", "backslashreplace"): source_digest(file)
        for name, file in sorted(files.items())
    }


def _files_in(path: Path, outer: tuple[str, ...] = ()) -> Iterator[Path]:
    if not os.path.isdir(path):
        yield path
    elif (real := os.path.realpath(path)) not in outer:
        with suppress(OSError):
            for name in set(os.listdir(path)) - _GENERATED:
                yield from _files_in(path / name, (*outer, real))


def _module_files(folder: Path, name: str) -> list[Path]:
    """Return a module or package as Python would find it: a data folder is neither."""
    if (folder / name / "__init__.py").is_file():
        return [folder / name]
    files = [file for file in folder.glob(f"{name}.*") if file.suffix in (".py", ".so", ".pyd")]
    is_namespace = name not in sys.stdlib_module_names and any((folder / name).rglob("*.py"))
    return files or ([folder / name] if is_namespace else [])


@lru_cache(maxsize=256)
def _imports(source: bytes) -> frozenset[tuple[str, bool]]:
    """Return each imported top-level name, and whether it is imported unconditionally."""
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError):  # starting the plugin shows whether this matters
        return frozenset()
    guards = (node for node in ast.walk(tree) if isinstance(node, ast.If | ast.Try))
    guarded = {inner for guard in guards for inner in ast.walk(guard)}
    found: list[tuple[str, bool]] = []
    for node in ast.walk(tree):
        match node:
            case ast.Import():
                found += [(item.name, node not in guarded) for item in node.names]
            case ast.ImportFrom(module=str(module), level=0):
                found.append((module, node not in guarded))
            case ast.Call(
                func=ast.Name(id=function) | ast.Attribute(attr=function),
                args=[ast.Constant(value=str(module)), *_],
            ) if function in _IMPORTERS and module.partition(".")[0].isidentifier():
                found.append((module, False))
            case _:
                pass
    return frozenset((module.partition(".")[0], is_certain) for module, is_certain in found)
