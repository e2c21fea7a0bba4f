"""Collect what a plugin needs on a bundle's machine, and start it from those files.

:func:`stage_plugin` runs while staging. It copies the plugin's build for the machine's platform,
its own files and its dependencies into a scratch folder, and starts that copy as a test. A copy
that fails is an error, unless the controller's platform or Python may be the cause.
:func:`as_bundled` runs on the machine, and for that test.
"""

from __future__ import annotations

import os
import re
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from tempfile import mkdtemp
from typing import NamedTuple

from msgspec.structs import replace

from preflight.bundles.binaries import detect_format
from preflight.bundles.manifest import BundledModule, Machine, this_machine
from preflight.bundles.zipapp import PYTHON_VERSION
from preflight.errors import ConfigError, PluginError, Problem
from preflight.plugins.discovery import (
    FILES_SUFFIX,
    PLATFORM_FOLDERS,
    PREFIX,
    DiscoveredPlugin,
    platform_of,
)
from preflight.plugins.exec_errors import (
    ON_WINDOWS,
    installed_python,
    is_python,
    not_executable_reason,
)
from preflight.plugins.inspection import inspect
from preflight.plugins.launch import plugin_environment
from preflight.plugins.own_files import own_files
from preflight.plugins.pins import pin_mismatch
from preflight.plugins.protocol import Handshake
from preflight.plugins.requirements import bundle_python_problem, has_dependencies, install_for
from preflight.project.settings import Settings
from preflight.warnings import NamedWarning, Warn

_LIBRARIES = "_packages"
_WHEEL_TAG = re.compile(
    r"^Tag: [^-]+-(?:cp3(?P<minor>\d+)\w*|[^-]+)-(?P<platform>\S+)", re.MULTILINE
)
# These hold paths of the controller, or the time of the installation.
_NOT_REPRODUCIBLE = ("bin", "Scripts", ".lock", "*.dist-info/direct_url.json", "*/uv_cache.json")
# Windows' embeddable Python reads neither PYTHONPATH nor the folder of a script.
_LAUNCHER = """\
import os, runpy, site, sys
_, packages, script = sys.argv
sys.path[:0] = [os.path.dirname(script), packages]
site.addsitedir(packages)
del sys.argv[1:]
runpy.run_path(script, run_name="__main__")
"""


class StagedPlugin(NamedTuple):
    """A plugin's manifest entry, and a folder with its files under their names in a bundle.

    ``handshake`` is missing if the copy cannot start on the controller.
    """

    module: BundledModule
    root: Path
    handshake: Handshake | None = None


def as_bundled(
    plugin: DiscoveredPlugin, module: BundledModule | None, start: Path
) -> DiscoveredPlugin:
    """Make the copy of a plugin in a bundle use the files that were bundled with it.

    A Python plugin runs on the engine's Python if it has dependencies, or cannot start by itself.
    It cannot start if its first line names uv or a Python that the machine is missing, or if the
    home folder is mounted with ``noexec``. On such a mount, a compiled plugin cannot run at all.
    """
    plugin = replace(plugin, start=str(start))
    if module is not None and module.python not in ("", PYTHON_VERSION):
        problem = (
            f"the dependencies of plugin {plugin.name} are for Python {module.python}, but this is "
            f"{PYTHON_VERSION}: stage the bundle with --plugin-python {PYTHON_VERSION}"
        )
        return replace(plugin, problem=problem)
    packages = plugin.path.with_name(_LIBRARIES)
    is_executable = not ON_WINDOWS and os.access(plugin.path, os.X_OK)  # not on a noexec mount
    starts_itself = is_executable and installed_python(plugin.path) is not None
    has_packages = module is not None and module.has_packages
    if has_packages or (is_python(plugin.path) and not starts_itself):
        return replace(plugin, launcher=(sys.executable, "-P", "-c", _LAUNCHER, str(packages)))
    return plugin


async def stage_plugin(
    plugin: DiscoveredPlugin,
    machine: Machine,
    *,
    python: str,
    scratch: Path,
    settings: Settings,
    warn: Callable[[NamedWarning], None],
) -> StagedPlugin:
    """Copy a plugin for a platform and start the copy if possible. Raises :class:`ConfigError`."""
    build = _choose_build(plugin, machine)
    root = Path(mkdtemp(dir=scratch))
    folder = root / "plugins" / plugin.name
    folder.mkdir(parents=True)
    try:
        if mismatch := pin_mismatch(build):
            raise ConfigError(mismatch)
        has_packages = has_dependencies(build.path)
        if has_packages:
            environment = plugin_environment(os.environ, settings.keep_from_plugins)
            await install_for(
                build.path,
                environment,
                folder / _LIBRARIES,
                system=machine.os,
                arch=machine.arch,
                python=python,
            )
            _make_reproducible(folder / _LIBRARIES)
        elif problem := bundle_python_problem(build.path, python):
            warn(Warn.BUNDLE_INCOMPLETE.saying(problem))
        unknown = _copy_own_files(build.path, folder)
        # A plugin that is a single file gets no folder of its own.
        path = (folder if any(folder.iterdir()) else folder.parent) / build.path.name
        shutil.copyfile(build.path, path)
        path.chmod(0o755)
    except (PluginError, OSError) as exc:
        raise ConfigError(f"cannot bundle plugin {plugin.name}: {exc}") from exc
    if unknown and not has_packages:
        message = f"plugin {plugin.name} imports {', '.join(sorted(unknown))}, which is not bundled"
        warn(Warn.BUNDLE_INCOMPLETE.saying(f"{message}: declare it in a '# /// script' block"))
    is_compiled, compiled_for = _wheel_requirements(folder / _LIBRARIES)
    if is_compiled and f"{machine.os}-{machine.arch}" not in PLATFORM_FOLDERS:
        raise ConfigError(
            f"cannot bundle plugin {plugin.name}: it has compiled dependencies, "
            f"which cannot be chosen for the platform of {machine.name}, {machine.platform}"
        )
    binary = detect_format(path)
    module = BundledModule(
        name=plugin.name,
        kind="plugin",
        path=path.relative_to(root).as_posix(),
        interpreter="python3" if has_packages or binary.interpreter == "uv" else binary.interpreter,
        has_packages=has_packages,
        python=compiled_for,
    )
    # Start the copy, unless something shows beforehand that it cannot run on the controller.
    copy = DiscoveredPlugin(name=plugin.name, path=path, source="", folder=plugin.folder)
    copy = as_bundled(copy, module, Path.cwd())
    is_foreign = machine.platform != this_machine().platform
    obstacle = ""
    if is_foreign and (binary.os or is_compiled):
        obstacle = "it is built for that platform"
    elif copy.problem:
        obstacle = f"its dependencies are for Python {compiled_for}"
    elif not copy.launcher:
        obstacle = not_executable_reason(path)

    if not obstacle:
        (result,) = await inspect([copy], emit=lambda event: None, settings=settings)
        if result.handshake is not None:
            module = replace(module, version=result.handshake.version)
            return StagedPlugin(module, root, result.handshake)
        obstacle = result.error_line.replace(str(path), str(build.path))
        is_for_elsewhere = is_foreign and (has_packages or build.path != plugin.path)
        is_for_other_python = has_packages and python != PYTHON_VERSION
        if not (is_for_elsewhere or is_for_other_python):
            files = "files that it does not import" if is_python(path) else "files that it reads"
            hint = f"{files} belong in {PREFIX}{plugin.name}{FILES_SUFFIX}"
            message = f"cannot bundle plugin {plugin.name}: its staged copy fails: {obstacle}"
            raise ConfigError([Problem(message), Problem(hint)])
    warn(
        Warn.BUNDLE_INCOMPLETE.saying(
            f"could not start plugin {plugin.name} for {machine.platform} here: {obstacle}"
        )
    )
    return StagedPlugin(module, root)


def _choose_build(plugin: DiscoveredPlugin, machine: Machine) -> DiscoveredPlugin:
    """Return the file that runs on a machine. Raises :class:`ConfigError` if there is none."""
    folder = f"{machine.os}-{machine.arch}"
    builds = {platform_of(item.path): item for item in (*plugin.builds, plugin)}
    build = builds.get(folder) or builds.get("")
    if build is None:
        raise ConfigError(
            f"plugin {plugin.name} has builds for {', '.join(sorted(builds))}, "
            f"but {machine.name} needs one in a folder {folder}"
        )
    binary, hint = detect_format(build.path), f"add a build in a folder {folder}"
    if binary.os and (binary.os, binary.arch) != (machine.os, machine.arch):
        raise ConfigError(
            f"plugin {plugin.name}: {build.path} is built for {binary.os}/{binary.arch}, "
            f"but {machine.name} is {machine.platform}: {hint}"
        )
    if machine.os == "windows" and (reason := not_executable_reason(build.path, windows=True)):
        raise ConfigError(f"plugin {plugin.name}: {build.path} cannot run on Windows: {reason}")
    return build


def _copy_own_files(plugin: Path, into: Path) -> set[str]:
    """Copy a plugin's own files. Return the other modules that it needs."""
    own = own_files(plugin)
    for source in own.paths:
        _copy(source, into)
    return own.missing - {file.stem for file in into.glob(f"{PREFIX}*{FILES_SUFFIX}/**/*")}


def _copy(source: Path, into: Path) -> None:
    if source.is_dir():
        shutil.copytree(source, into / source.name, ignore=shutil.ignore_patterns("__pycache__"))
    else:
        shutil.copy(source, into)


def _make_reproducible(packages: Path) -> None:
    """Remove the installed files that differ between runs, and their rows in each ``RECORD``."""
    for path in [path for pattern in _NOT_REPRODUCIBLE for path in packages.glob(pattern)]:
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
    for record in packages.glob("*.dist-info/RECORD"):
        rows = record.read_bytes().splitlines(keepends=True)
        kept = [row for row in rows if (packages / os.fsdecode(row.split(b",")[0])).exists()]
        record.unlink()  # it may be a hard link into uv's cache
        record.write_bytes(b"".join(kept))


def _wheel_requirements(packages: Path) -> tuple[bool, str]:
    """Return whether a package is for one platform, and the Python version that one needs."""
    texts = (file.read_text("utf-8", "replace") for file in packages.glob("*.dist-info/WHEEL"))
    tags = [tag for text in texts for tag in _WHEEL_TAG.finditer(text)]
    python = next((f"3.{tag['minor']}" for tag in tags if tag["minor"]), "")
    return any(tag["platform"] != "any" for tag in tags), python
