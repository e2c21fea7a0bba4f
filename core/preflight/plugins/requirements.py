"""Read the dependencies that a Python plugin declares as in PEP 723, and install them with uv."""

from __future__ import annotations

import asyncio
import os
import platform
import re
import shutil
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile

import msgspec

from preflight.errors import PluginError, Reason
from preflight.plugins.discovery import LOCK_SUFFIX
from preflight.plugins.exec_errors import installed_python, is_python
from preflight.plugins.python import needs_our_python
from preflight.plugins.stderr import StderrTail
from preflight.system.cancellation import run_shielded
from preflight.system.processes import KILL_S, Process

_BLOCK = re.compile(r"^# /// script\n((?:#(?: .*)?\n)+)# ///$", re.MULTILINE)
_SUPPLIED = ("preflight-sdk", "preflight-tui")
_UV_SYSTEMS = {"linux": "unknown-linux-gnu", "windows": "pc-windows-msvc", "darwin": "apple-darwin"}


class _Uv(msgspec.Struct):
    sources: dict[str, object] = {}


class _Tools(msgspec.Struct):
    uv: _Uv = msgspec.field(default_factory=_Uv)


class _Metadata(msgspec.Struct, rename="kebab"):
    dependencies: list[str] = []
    requires_python: str = ""
    tool: _Tools = msgspec.field(default_factory=_Tools)


def has_dependencies(path: Path) -> bool:
    """Return whether a plugin declares dependencies. Raises :class:`PluginError`."""
    return bool(_read_metadata(path).dependencies)


def has_requirements(path: Path) -> bool:
    """Return whether a plugin declares dependencies or a Python. Raises :class:`PluginError`."""
    metadata = _read_metadata(path)
    return bool(metadata.dependencies or metadata.requires_python)


def find_uv() -> str | None:
    return shutil.which(os.environ.get("UV", "uv")) or shutil.which("uv")


async def choose_python(path: Path, environment: Mapping[str, str]) -> str | None:
    """Return a Python that meets the plugin's requirements, or None for that of its first line.

    Raises :class:`PluginError`.
    """
    has_uv = find_uv() is not None
    if has_uv and has_dependencies(path):
        return await _create_environment(path, environment)
    # Without uv, the Python of the first line may still have the dependencies.
    required = _read_metadata(path).requires_python
    version = await _first_line_version(path, environment) if required else ""
    if not version or _allows(path, [version]):
        return None
    if _allows(path, [platform.python_version()]):
        return sys.executable
    if has_uv:
        return await _create_environment(path, environment)
    problem = f"{path} requires Python {required}, but would start with {version}"
    raise PluginError(Reason.PLUGIN_START, f"{problem}: install uv, or change its first line")


async def _first_line_version(path: Path, environment: Mapping[str, str]) -> str:
    """Return the version of the Python that starts a plugin, or "" if it does not say."""
    python = sys.executable if needs_our_python(path) else installed_python(path)
    if python is None:
        return ""
    with suppress(OSError):
        code, output, _ = await _run([python, "--version"], path, environment)
        if code == 0 and (version := re.match(rb"Python (\d+\.\d+\.\d+)", output)):
            return version[1].decode()
    return ""


def bundle_python_problem(path: Path, python: str) -> str:
    """Return why a plugin cannot run on a Python such as ``3.12``, or an empty string."""
    required = _read_metadata(path).requires_python
    if not required or _allows(path, [f"{python}.0", f"{python}.99"]):
        return ""
    return f"{path} requires Python {required}, but the bundle is for {python}: see --plugin-python"


def _allows(path: Path, versions: list[str]) -> bool:
    """Return whether the plugin's ``requires-python`` allows one of the versions."""
    from packaging.specifiers import SpecifierSet  # the zipapp leaves `packaging` out

    try:
        return any(SpecifierSet(_read_metadata(path).requires_python).filter(versions))
    except ValueError as exc:
        raise _invalid(path, str(exc)) from exc


async def _create_environment(path: Path, environment: Mapping[str, str]) -> str:
    await _uv_offline_first(path, environment, "sync", *_script_options(path))
    found = await _uv(path, environment, "python", "find", "--script", _script(path))
    return os.fsdecode(found).strip()


async def install_for(
    path: Path, environment: Mapping[str, str], into: Path, *, system: str, arch: str, python: str
) -> None:
    """Install a plugin's dependencies for any platform. Raises :class:`PluginError`."""
    options = _script_options(path)
    if problem := bundle_python_problem(path, python):
        raise PluginError(Reason.PLUGIN_START, problem)
    processor = "aarch64" if arch == "arm64" else "x86_64"
    with TemporaryDirectory(prefix="preflight-") as scratch:
        # `uv pip install` alone would ignore the script's indexes and its lock file.
        lock = os.path.join(scratch, "pylock.toml")
        export = "export", *options, "--no-editable", "--output-file", lock
        await _uv_offline_first(path, environment, *export)
        _drop_python_requirement(Path(lock))
        await _uv_offline_first(
            path,
            environment,
            *("pip", "install", "--requirements", lock, "--target", str(into)),
            *("--python", sys.executable, "--python-version", python),
            *("--python-platform", f"{processor}-{_UV_SYSTEMS.get(system, _UV_SYSTEMS['linux'])}"),
        )


def _drop_python_requirement(lock: Path) -> None:
    """uv would compare it with the Python that installs, rather than the target's."""
    lock.write_bytes(re.sub(rb"(?m)^requires-python = .*", b"", lock.read_bytes(), count=1))


def _read_metadata(path: Path) -> _Metadata:
    try:
        text = path.read_text("utf-8-sig", "replace") if is_python(path) else ""
    except OSError:  # reported by the start
        text = ""
    block = _BLOCK.search(text)
    if block is None:
        return _Metadata()
    toml = "\n".join(line[2:] for line in block[1].split("\n"))
    try:
        return msgspec.toml.decode(toml, type=_Metadata)
    except msgspec.MsgspecError as exc:
        raise _invalid(path, str(exc)) from exc


def _script_options(path: Path) -> list[str]:
    """Return the options that make uv resolve a script. Raises :class:`PluginError`."""
    # Imported late: the zipapp leaves `packaging` out, and a bundle resolves nothing.
    from packaging.requirements import Requirement
    from packaging.specifiers import SpecifierSet
    from packaging.utils import canonicalize_name

    metadata, script = _read_metadata(path), _script(path)
    try:
        names = [item.name for item in map(Requirement, metadata.dependencies) if not item.url]
        fits = SpecifierSet(metadata.requires_python).contains(platform.python_version(), True)
    except ValueError as exc:
        raise _invalid(path, str(exc).partition("\n")[0]) from exc
    for name in names:  # whatever an index has under such a name is not ours
        if canonicalize_name(name) in _SUPPLIED and name not in metadata.tool.uv.sources:
            raise _invalid(path, f"remove {name} from dependencies: preflight supplies the SDK")
    options = ["--script", script]
    if fits:  # uv's choice may be too old for the SDK
        options += ["--python", sys.executable]
    if os.path.exists(f"{script}{LOCK_SUFFIX}"):
        options.append("--locked")
    return options


def _script(path: Path) -> str:
    """Follow links, since a lock file and relative indexes are beside the real file."""
    return os.path.realpath(path)


def _invalid(path: Path, reason: str) -> PluginError:
    return PluginError(Reason.PLUGIN_START, f"{path}: invalid '# /// script' block: {reason}")


async def _uv_offline_first(path: Path, environment: Mapping[str, str], *args: str) -> None:
    """Use the network only if uv's cache does not suffice."""
    with suppress(PluginError):
        await _uv(path, environment, *args, "--offline")
        return
    await _uv(path, environment, *args)


async def _uv(path: Path, environment: Mapping[str, str], *args: str) -> bytes:
    """Run uv and return its output. Raises :class:`PluginError`."""
    failure = f"cannot install the dependencies of {path}"
    uv = find_uv()
    if uv is None:
        raise PluginError(Reason.PLUGIN_START, f"{failure}: install uv, or add it to PATH")
    try:
        code, output, errors = await _run([uv, *args, "--color", "never"], path, environment)
    except OSError as exc:
        raise PluginError(Reason.PLUGIN_START, f"{failure}: {uv}: {exc.strerror}") from exc
    if code:
        raise PluginError(Reason.PLUGIN_START, f"{failure}: uv {args[0]} failed: {errors}")
    return output


async def _run(
    argv: list[str], path: Path, environment: Mapping[str, str]
) -> tuple[int | None, bytes, str]:
    """Run a program in the plugin's folder. Return its exit code, output and last errors.

    A cancel kills it. Raises ``OSError``.
    """
    with TemporaryFile() as output:
        process = Process(
            argv,
            env=environment,
            cwd=os.path.dirname(_script(path)),
            stdin=subprocess.DEVNULL,
            stdout=output.fileno(),
        )
        stderr = StderrTail(process.stderr_fd, lambda lines: None)
        try:
            await process.wait_exit()
        except asyncio.CancelledError:
            await run_shielded(process.kill(), within_s=KILL_S + 1)
            raise
        finally:
            stderr.close()
            process.reap()
        output.seek(0)
        return process.returncode, output.read(), " ".join(" ".join(stderr.excerpt).split())
