"""Name a distribution and its version as Ansible does.

Ansible has special rules for many distributions. Those listed here are tested against its code.
For any other, the facts are unknown, because a plausible guess would switch tasks on or off.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from preflight.run.target.ansible_facts.report import Report, unknown

_BY_ID = {  # the ID in os-release: Ansible's distribution and os_family
    "almalinux": ("AlmaLinux", "RedHat"),
    "alpine": ("Alpine", "Alpine"),
    "arch": ("Archlinux", "Archlinux"),
    "archarm": ("Archlinux", "Archlinux"),
    "centos": ("CentOS", "RedHat"),
    "debian": ("Debian", "Debian"),
    "fedora": ("Fedora", "RedHat"),
    "linuxmint": ("Linux Mint", "Debian"),
    "ol": ("OracleLinux", "RedHat"),
    "raspbian": ("Debian", "Debian"),
    "rhel": ("RedHat", "RedHat"),
    "rocky": ("Rocky", "RedHat"),
    "ubuntu": ("Ubuntu", "Debian"),
}
_FACTS = (
    *("distribution", "os_family"),
    *("distribution_version", "distribution_major_version", "distribution_release"),
)
_NONE = "NA"
_LSB_LABELS = {
    "Distributor ID": "id",
    "Description": "description",
    "Release": "release",
    "Codename": "codename",
}
_LSB_SETTINGS = {f"DISTRIB_{key.upper()}": key for key in _LSB_LABELS.values()}


def distribution_facts(report: Report) -> dict[str, object]:
    """Return ``os_family``, ``distribution``, and that distribution's versions."""
    system, release = report.first("system"), _pairs(report.lines("os-release"), "=")
    if system == "Darwin":
        version = report.first("macos")
        values = "MacOSX", "Darwin", version, version.partition(".")[0], report.first("kernel")
    elif system == "Linux" and release.get("ID") in _BY_ID:
        values = _linux(release, report)
    else:
        name = release.get("NAME") or system
        return dict.fromkeys(_FACTS, unknown(f"preflight does not have Ansible's rules for {name}"))
    return dict(zip(_FACTS, values, strict=True))


def lsb_facts(report: Report) -> dict[str, str]:
    """Return what the program ``lsb_release`` prints, or else what ``/etc/lsb-release`` sets."""
    settings = _pairs(report.lines("lsb-release"), "=")
    facts = _lsb_output(report) or _renamed(settings, _LSB_SETTINGS)
    if "release" in facts:
        facts["major_release"] = facts["release"].partition(".")[0]
    return facts


def _linux(release: Mapping[str, str], report: Report) -> tuple[str, str, str, str, str]:
    name, family = _BY_ID[release["ID"]]
    if release.get("NAME") == "LMDE":
        name = "Linux Mint Debian Edition"
    version = _version(release, report)
    major = version.partition(".")[0]
    if name == "Alpine":
        version = report.first("alpine-release") or version
    return name, family, version, major, _codename(name, release, report)


def _version(release: Mapping[str, str], report: Report) -> str:
    versions = [release.get("VERSION_ID", ""), _lsb_output(report).get("release", "")]
    if release["ID"] == "debian":
        return _most_precise([*versions, report.first("debian_version")])
    if release["ID"] == "centos":
        versions += re.findall(r"release (\d[\d.]*)", report.first("centos-release"))
        return ".".join(_most_precise(versions).split(".")[:2])
    return next(filter(None, versions), _NONE)


def _most_precise(versions: list[str]) -> str:
    return max(filter(None, versions), key=lambda version: version.count("."), default=_NONE)


def _codename(name: str, release: Mapping[str, str], report: Report) -> str:
    if "CentOS Stream" in report.first("centos-release"):
        return "Stream"
    if name == "Debian" and (match := re.search(r" \((.+?)\)", release.get("PRETTY_NAME", ""))):
        return match[1]
    for key in ("VERSION_CODENAME", "UBUNTU_CODENAME"):
        if key in release:
            return release[key]  # Fedora's is empty
    if match := re.search(r"\((\D+)\)", release.get("VERSION", "")):
        return match[1]
    return _lsb_output(report).get("codename") or _NONE


def _lsb_output(report: Report) -> dict[str, str]:
    return _renamed(_pairs(report.lines("lsb_release"), ":"), _LSB_LABELS)


def _pairs(lines: list[str], separator: str) -> dict[str, str]:
    parts = (line.partition(separator) for line in lines)
    return {key.strip(): value.strip().strip("'\"") for key, found, value in parts if found}


def _renamed(values: Mapping[str, str], names: Mapping[str, str]) -> dict[str, str]:
    return {names[key]: value for key, value in values.items() if key in names}
