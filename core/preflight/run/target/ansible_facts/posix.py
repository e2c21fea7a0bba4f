"""Ansible's facts about Linux and macOS, gathered without Python."""

from __future__ import annotations

import re
from collections.abc import Collection
from ipaddress import IPv4Interface

from preflight.run.target.ansible_facts import hardware
from preflight.run.target.ansible_facts.distributions import distribution_facts, lsb_facts
from preflight.run.target.ansible_facts.report import Report, unknown
from preflight.scripting.posix import compact

_BASICS = r"""
LC_ALL=C PATH=$PATH:/sbin:/usr/sbin; export LC_ALL
exec 2>/dev/null
has() { command -v "$1" >/dev/null; }
report() { while IFS= read -r line || [ -n "$line" ]; do printf '%s=%s\n' "$1" "$line"; done; }
report_file() { [ ! -r "$2" ] || report "$1" <"$2"; }
printf 'system=%s\nnodename=%s\nmachine=%s\n' "$(uname -s)" "$(uname -n)" "$(uname -m)"
"""
_RELEASE = r"""
if [ -r /etc/os-release ]; then report_file os-release /etc/os-release
else report_file os-release /usr/lib/os-release
fi
for name in debian_version alpine-release centos-release; do report_file "$name" "/etc/$name"; done
if has sw_vers; then sw_vers -productVersion | report macos; uname -r | report kernel; fi
"""
_LSB = r"""
has lsb_release && text=$(lsb_release -a) && printf '%s\n' "$text" | report lsb_release
report_file lsb-release /etc/lsb-release
"""
# Like Python's getfqdn: from the name to its first address, and from there back to the names.
_FQDN = r"""
if has getent; then
  set -- $(getent ahosts "$(uname -n)")
  printf 'names=%s\n' "$([ $# = 0 ] || getent hosts "$1" | head -n 1)"
fi
"""
# Ansible asks for the route to this address. That only reads the routing table, and sends nothing.
_ROUTE = r"""
if has ip; then
  route=$(ip -4 route get 8.8.8.8 | head -n 1)
  printf 'route=%s\n' "$route"
  ip -4 addr | report addresses
  set -- ${route#* dev }
  device=/sys/class/net/${1-}
  for name in address mtu type; do report_file "link_$name" "$device/$name"; done
  for name in bridge bonding; do [ ! -d "$device/$name" ] || echo "link_kind=$name"; done
fi
"""
# Like Python's getuser, which trusts the environment.
_USER = r"""
user=${LOGNAME:-${USER:-${LNAME:-${USERNAME:-$(id -un)}}}}
printf 'user=%s\n' "$user"
{ getent passwd "$user" || getent passwd "$(id -u)"; } | cut -d: -f6 | report home
"""
_VERSIONS = ("distribution_version", "distribution_major_version", "distribution_release")
_PARTS = {  # each with the facts that need it
    _RELEASE: ("distribution", "os_family", *_VERSIONS),
    _LSB: ("lsb", *_VERSIONS),
    _FQDN: ("fqdn",),
    _ROUTE: ("default_ipv4",),
    _USER: ("user_id", "user_dir"),
    hardware.SCRIPT: hardware.FACTS,
}
_LINK_TYPES = {"1": "ether", "512": "ppp", "772": "loopback", "65534": "tunnel"}


def script(wanted: Collection[str]) -> str:
    parts = (part for part, facts in _PARTS.items() if any(name in wanted for name in facts))
    return compact("".join((_BASICS, *parts, "exit 0\n")))


def parse(report: Report) -> dict[str, object]:
    system, nodename, machine = map(report.first, ("system", "nodename", "machine"))
    facts: dict[str, object] = {
        "system": system,
        **distribution_facts(report),
        "lsb": lsb_facts(report),
        "architecture": "i386" if re.fullmatch("i[3-6]86", machine) else machine,
        "hostname": nodename.partition(".")[0],
        "nodename": nodename,
        "fqdn": _fqdn(report),
        "user_id": report.first("user") or unknown("the account has no name"),
        "user_dir": report.first("home") or unknown("the program getent did not tell"),
        **hardware.hardware_facts(report),
    }
    if system != "Linux":
        facts["default_ipv4"] = unknown(f"preflight does not read the routes of {system}")
    elif "route" in report:  # without the program ip, Ansible has no such fact either
        facts["default_ipv4"] = _default_ipv4(report)
    return facts


def _fqdn(report: Report) -> object:
    if "names" not in report:
        return unknown("the program getent is missing on the target")
    names = report.first("names").split()[1:] or [report.first("nodename")]
    return next((name for name in names if "." in name), names[0])


def _default_ipv4(report: Report) -> dict[str, object]:
    route = report.first("route").split()
    keys = {"interface": "dev", "address": "src", "gateway": "via"}
    facts: dict[str, object] = {
        key: value for key, word in keys.items() if (value := _after(word, route))
    }
    for words in map(str.split, report.lines("addresses")):
        if words[:1] != ["inet"] or words[1].partition("/")[0] != facts.get("address"):
            continue
        network = IPv4Interface(words[1]).network
        mtu, link_type = report.first("link_mtu"), report.first("link_type")
        facts |= {
            "broadcast": _after("brd", words),
            "netmask": str(network.netmask),
            "network": str(network.network_address),
            "prefix": str(network.prefixlen),
            "macaddress": report.first("link_address"),
            **({"mtu": int(mtu)} if mtu.isdigit() else {}),
            "type": report.first("link_kind") or _LINK_TYPES.get(link_type, "unknown"),
            "alias": words[-1],
        }
    return facts


def _after(word: str, words: list[str]) -> str:
    return words[words.index(word) + 1] if word in words[:-1] else ""
