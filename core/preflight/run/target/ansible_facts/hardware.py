"""Count the memory and the processors of Linux as Ansible does."""

from __future__ import annotations

import re

from preflight.run.target.ansible_facts.report import Report, unknown

SCRIPT = r"""
grep '^MemTotal:' /proc/meminfo | report memory
grep -E '^(processor|physical id|siblings|cpu cores)[[:space:]]*:' /proc/cpuinfo | report cpuinfo
if [ -e /proc/xen ] || grep -qx xen /sys/hypervisor/type; then
  if grep '^flags' /proc/cpuinfo | grep -qv vme; then echo paravirtual=yes; fi
fi
"""
_COUNTS = ("processor_count", "processor_vcpus")
FACTS = ("memtotal_mb", *_COUNTS)
_KNOWN_MACHINES = re.compile("armv|aarch|x86_64|i[3-6]86")


def hardware_facts(report: Report) -> dict[str, object]:
    kilobytes = re.search(r"\d+", report.first("memory"))
    megabytes = int(kilobytes[0]) // 1024 if kilobytes else unknown("/proc/meminfo does not tell")
    return {"memtotal_mb": megabytes, **_processors(report)}


def _processors(report: Report) -> dict[str, object]:
    """Count the sockets. Where the kernel lists none, as on ARM, each core counts as one."""
    values: dict[str, list[int]] = {}
    for line in report.lines("cpuinfo"):
        key, _, value = map(str.strip, line.partition(":"))
        if value.isdecimal():
            values.setdefault(key, []).append(int(value))
    if "processor" not in values or not _KNOWN_MACHINES.match(report.first("machine")):
        return dict.fromkeys(
            _COUNTS, unknown("preflight does not have Ansible's rules for this processor")
        )
    listed = len(values["processor"])
    if "paravirtual" in report:
        return dict.fromkeys(_COUNTS, listed)
    sockets = len(set(values.get("physical id", ()))) or listed
    cores = values.get("cpu cores", [1])[0] or 1
    threads = round(values.get("siblings", [1])[0] / cores)
    return {"processor_count": sockets, "processor_vcpus": sockets * cores * threads}
