"""Convert the agent's reports to the info and facts that all targets share.

The facts have no serial number if WMI is unavailable, since that has no other source.
"""

from __future__ import annotations

from typing import TypedDict, cast

from preflight.events import TargetInfo
from preflight.targets.network import network_fact

_ARCHITECTURES = {"AMD64": "amd64", "ARM64": "arm64", "X86": "386"}
_FIRST_BUILD_OF_11 = 22000
_KB_PER_GB = 1024 * 1024


class _Adapter(TypedDict):
    name: str
    mac: str
    addresses: list[str]


def parse_info(hello: dict[str, object]) -> TargetInfo:
    """Return the target info in the agent's handshake."""
    version = str(hello.get("version", ""))
    architecture = str(hello.get("architecture", ""))
    return TargetInfo(
        family="windows",
        name=_product_name(version),
        version=version,
        arch=_ARCHITECTURES.get(architecture.upper(), architecture.lower()),
        hostname=str(hello.get("hostname", "")),
        runtime_kind="windows-powershell",
    )


def parse_facts(info: TargetInfo, report: dict[str, object]) -> dict[str, object]:
    """Return the fact tree for the result of ``facts.ps1``."""
    disks = cast("list[dict[str, int]]", report.get("disks") or [])
    adapters = cast("list[_Adapter]", report.get("adapters") or [])
    return {
        "hostname": info.hostname,
        "os": {
            "family": info.family,
            "name": info.name,
            "version": info.version,
            "codename": "",
            "build": _build_number(info.version),
            "arch": info.arch,
            "hostname": info.hostname,
            "package_manager": "",
            "init": "",
        },
        "disks": [
            {
                "path": disk["path"],
                "total_gb": _kb_to_gb(disk["total"] / 1024),
                "used_gb": _kb_to_gb((disk["total"] - disk["free"]) / 1024),
                "free_gb": _kb_to_gb(disk["free"] / 1024),
            }
            for disk in disks
        ],
        "memory": {
            "total_gb": _kb_to_gb(cast("int", report.get("memory_kb", 0))),
            "available_gb": _kb_to_gb(cast("int", report.get("available_kb", 0))),
        },
        "cpus": report.get("cpus", 0),
        "machine": {
            key: str(report.get(key) or "").strip() for key in ("vendor", "model", "serial")
        },
        "network": network_fact(
            [
                (adapter["name"], address)
                for adapter in adapters
                for address in adapter["addresses"]
            ],
            {adapter["name"]: adapter["mac"].replace("-", ":") for adapter in adapters},
        ),
        "env": report.get("env", {}),
    }


def _build_number(version: str) -> int:
    build = version.split(".")[2:3]
    return int(build[0]) if build and build[0].isdigit() else 0


def _product_name(version: str) -> str:
    """Return the product name. Windows 11 also reports version 10.0, so the build decides."""
    if version.startswith("10."):
        return "Windows 11" if _build_number(version) >= _FIRST_BUILD_OF_11 else "Windows 10"
    return f"Windows {'.'.join(version.split('.')[:2])}".strip()


def _kb_to_gb(kb: float) -> float:
    return round(kb / _KB_PER_GB, 2)
