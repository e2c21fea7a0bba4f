"""Collect the third-party libraries for ``preflight.pyz``: installed ones, or wheels."""

from __future__ import annotations

import platform
import re
import subprocess
import sys
from collections.abc import Collection, Mapping
from importlib.metadata import Distribution, PackageNotFoundError, distribution
from pathlib import Path
from zipfile import BadZipFile, ZipFile

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from preflight.bundles.manifest import Machine
from preflight.bundles.zipapp import PYTHON_VERSION, Libraries
from preflight.errors import ConfigError

_PRODUCT = "preflight-tui"
# Needed only to stage bundles and to reach other machines.
_CONTROLLER_ONLY = (
    "aiohappyeyeballs",
    "asyncssh",
    "bcrypt",
    "cryptography",
    "packaging",
    "pillow",
    "pip",
    "pyfastcdc",
    "pywinrm",
    "requests",
    "tzdata",
    "xxhash",
)
_WHEEL_TAGS = re.compile(r"-(?:cp3(?P<minor>\d+)|[^-]+)-(?P<platform>[^-]+)\.whl$")
_PROCESSORS = ("x86_64", "amd64", "aarch64", "arm64", "armv6l", "armv7l")
_PLATFORM_TAGS = {
    "windows/amd64": ["win_amd64"],
    "windows/arm64": ["win_arm64"],
    "linux/amd64": ["manylinux2014_x86_64", "manylinux_2_28_x86_64"],
    "linux/arm64": ["manylinux2014_aarch64", "manylinux_2_28_aarch64"],
    "darwin/amd64": ["macosx_12_0_x86_64"],
    "darwin/arm64": ["macosx_12_0_arm64"],
}


def installed_libraries(needed: Collection[str] = ()) -> Libraries:
    """Return the libraries of this installation, for machines like this one.

    ``needed``, here and below, names libraries that are otherwise only for the controller.
    """
    files = {
        file.as_posix(): Path(str(package.locate_file(file)))
        for package in _resolve({}, needed).values()
        if package is not None
        for file in package.files or ()
    }
    return Libraries(files, PYTHON_VERSION, f"{platform.system()}-{platform.machine()}".lower())


def download_wheels(
    directory: Path, machine: Machine, python: str, needed: Collection[str] = ()
) -> None:
    """Download the wheels for a platform with pip, at the versions that are installed here."""
    hint = "to use wheels from elsewhere, pass --engine-wheels DIR"
    if machine.platform not in _PLATFORM_TAGS:
        raise ConfigError(
            f"cannot download wheels for the platform of {machine.name}: install preflight on "
            f"that machine and leave out --with-engine, or, {hint}"
        )
    arguments = _download_args(directory, machine, python, needed)
    result = subprocess.run(
        [sys.executable, "-P", "-m", "pip", "--disable-pip-version-check", *arguments],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        check=False,
    )
    if result.returncode:
        lines = result.stderr.decode(errors="replace").strip().splitlines() or ["pip failed"]
        reason = lines[-1].removeprefix("ERROR: ")
        raise ConfigError(
            f"cannot download wheels for Python {python} on {machine.platform}: "
            f"{reason}; check the network and pip's settings, or, {hint}"
        )


def unpack_wheels(
    directory: Path, destination: Path, machine: Machine, python: str, needed: Collection[str] = ()
) -> Libraries:
    """Unpack a directory of wheels. ``machine`` and ``python`` only serve the error's hint."""
    wheels = {
        wheel: canonicalize_name(wheel.name.partition("-")[0])
        for wheel in sorted(directory.glob("*.whl"))
    }
    for requirement in _own_requirements(_markers(machine, python), needed):
        if canonicalize_name(requirement.name) not in wheels.values():
            command = " ".join(_download_args(directory, machine, python, needed))
            raise ConfigError(
                f"--engine-wheels {directory}: {requirement.name} is missing; run: pip {command}"
            )
    wheel_python = wheel_machine = ""
    for wheel, name in wheels.items():
        if name == _PRODUCT:
            continue
        tags = _WHEEL_TAGS.search(wheel.name)
        if tags and not tags["platform"].endswith(("any", "universal2")):
            wheel_machine = _machine(tags["platform"])
            if tags["minor"]:  # "abi3" and "none" fit every version
                wheel_python = f"3.{tags['minor']}"
        try:
            with ZipFile(wheel) as archive:
                archive.extractall(destination)
        except (BadZipFile, OSError) as exc:
            raise ConfigError(f"cannot unpack {wheel}: {exc}") from exc
    files = {file.relative_to(destination).as_posix(): file for file in destination.rglob("*")}
    return Libraries(files, wheel_python, wheel_machine)


def _download_args(
    directory: Path, machine: Machine, python: str, needed: Collection[str]
) -> list[str]:
    # pip evaluates environment markers for this machine, so list the target's packages explicitly.
    packages = _resolve(_markers(machine, python), needed)
    return [
        *("download", "-d", str(directory), "--only-binary=:all:", f"--python-version={python}"),
        *(f"--platform={tag}" for tag in _PLATFORM_TAGS.get(machine.platform, ["TAG"])),
        *sorted(f"{name}=={dist.version}" if dist else name for name, dist in packages.items()),
    ]


def _markers(machine: Machine, python: str) -> dict[str, str]:
    is_windows = machine.os == "windows"
    return {
        "python_version": python,
        "python_full_version": f"{python}.0",
        "os_name": "nt" if is_windows else "posix",
        "sys_platform": "win32" if is_windows else machine.os,
        "platform_system": machine.os.capitalize(),
    }


def _resolve(markers: Mapping[str, str], needed: Collection[str]) -> dict[str, Distribution | None]:
    """Return the transitive dependencies by name, with ``None`` for those not installed here."""
    packages: dict[str, Distribution | None] = {}
    pending = _own_requirements(markers, needed)
    seen: set[Requirement] = set()
    while pending:
        requirement = pending.pop()
        seen.add(requirement)
        name = canonicalize_name(requirement.name)
        try:
            packages[name] = package = distribution(name)
        except PackageNotFoundError:
            packages[name] = None
        else:
            pending += set(_requirements(package, requirement.extras, markers)) - seen
    return packages


def _own_requirements(markers: Mapping[str, str], needed: Collection[str]) -> list[Requirement]:
    return [
        requirement
        for requirement in _requirements(distribution(_PRODUCT), set(), markers)
        if requirement.name in needed or requirement.name not in _CONTROLLER_ONLY
    ]


def _requirements(
    package: Distribution, extras: set[str], markers: Mapping[str, str]
) -> list[Requirement]:
    environments = [{**markers, "extra": extra} for extra in ("", *extras)]
    return [
        requirement
        for requirement in map(Requirement, package.requires or ())
        if requirement.marker is None or any(map(requirement.marker.evaluate, environments))
    ]


def _machine(tag: str) -> str:
    """Translate a wheel's platform tag to the names that the ``platform`` module reports."""
    processor = next((name for name in _PROCESSORS if tag.endswith(name)), "")
    system = {"win": "windows", "mac": "darwin"}.get(tag[:3], "linux")
    return f"{system}-{processor}"
