"""Rules in firewalld. Each is a policy, which has a name and a direction and spans all zones."""

from __future__ import annotations

import hashlib
import html
import re
import shlex
from collections.abc import Iterator, Sequence

from preflight.module_support.params import invalid
from preflight.modules.firewalls.entries import ANY, FirewallEntry, InboundSsh, has_port

INSPECT = """
for listing in --list-all-policies --list-all-zones; do
  echo ---; firewall-cmd --permanent $listing || exit 1
  echo ---; firewall-cmd $listing || exit 1
done
echo ---; firewall-cmd --get-default-zone
"""
_WRITE = """
mkdir -p "${file%/*}" && printf '%s\\n' "$xml" >"$file.new" && sync "$file.new" &&
  mv "$file.new" "$file" && firewall-cmd --reload
"""
_PREFIX = "pf-"
# The address of a rule that is the remote one, by the policy's ingress and egress zone.
_REMOTE_SIDES: dict[tuple[str, ...], str] = {
    ("ANY", "HOST"): "source",
    ("HOST", "ANY"): "destination",
}
# Interfaces are left out: NetworkManager, Docker and libvirt assign theirs again after a reload.
_LISTS = ("services", "ports", "protocols", "sources", "source-ports", "icmp-blocks")
_SWITCHES = ("masquerade", "forward", "icmp-block-inversion")
_RICH_RULE = re.compile(
    r'rule family="ipv[46]" (?P<side>source|destination) address="(?P<network>[^"]+)" '
    r'(?:(?P<kind>port|source-port) port="(?P<ports>[\d-]+)" )?'
    r'(?:protocol(?: value)?="(?P<protocol>\w+)" )?(?P<action>accept|drop)'
)


class Firewalld:
    """Implements :class:`preflight.modules.firewalls.entries.Firewall`."""

    def __init__(self, name: str, output: str) -> None:
        _, *listings, default_zone = output.split("---\n")
        self._policies, running, self._zones, self._running_zones = map(_sections, listings)
        self._default_zone = default_zone.strip()
        self._name = name
        self._policy = _PREFIX + hashlib.sha256(name.encode()).hexdigest()[:12]  # the limit is 18
        self.entries = _entries(self._policies.get(self._policy, ""))
        self.running = _entries(running.get(self._policy, ""))
        self.note = ""
        running.pop(self._policy, None)  # the diff shows this one
        self.unsaved = [
            *_unsaved(self._running_zones, self._zones),
            *_unsaved(running, self._policies),
        ]

    def adapt(self, desired: Sequence[FirewallEntry]) -> list[FirewallEntry]:
        """Refuse entries that a rich rule cannot express."""
        if not self._name.isprintable():
            raise invalid("firewalld does not allow control characters in a name: remove them")
        if any(ANY not in (entry.ports, entry.remote_ports) for entry in desired):
            raise invalid("firewalld cannot match both ports and remote_ports: keep one")
        return list(desired)

    def displaced(self, desired: Sequence[FirewallEntry]) -> list[FirewallEntry]:
        """Return nothing, because policies are independent."""
        return []

    def withdraws_access(self, desired: Sequence[FirewallEntry], connection: InboundSsh) -> bool:
        """Consider both the rule and the unsaved permissions that a reload discards."""

        def allows(entries: Sequence[FirewallEntry]) -> bool:
            return any(entry.action == "allow" and entry.matches(connection) for entry in entries)

        others = (
            name for name in self._policies.keys() - {self._policy} if name.startswith(_PREFIX)
        )
        if allows(desired) or any(allows(_entries(self._policies[name])) for name in others):
            return False
        was_allowed = allows([*self.entries, *self.running])
        is_at_risk, is_open = was_allowed, True
        for name, running in self._running_zones.items():
            if name == self._default_zone or "active" in running.partition("\n")[0]:
                saved = self._zones.get(name, "")
                is_at_risk |= bool(_permissions(running) - _permissions(saved))
                is_open &= _opens(saved, connection.local_port)
        return is_at_risk and not is_open

    def change_script(self, desired: Sequence[FirewallEntry]) -> str:
        """Replace the policy's file and reload, which is the only way to load a new policy."""
        path = f"/etc/firewalld/policies/{self._policy}.xml"
        if not desired:
            return f"rm -f {path} && firewall-cmd --reload"
        ingress, egress = ("ANY", "HOST") if desired[0].inbound else ("HOST", "ANY")
        priority = -10 if desired[0].action == "allow" else -20  # both come before the zones
        lines = [
            f'<policy target="CONTINUE" priority="{priority}">',
            f"<short>{html.escape(self._name)}</short>",
            f'<ingress-zone name="{ingress}"/><egress-zone name="{egress}"/>',
            *map(_rule_xml, desired),
        ]
        xml = "\n  ".join(lines) + "\n</policy>"
        return f"file={path} xml={shlex.quote(xml)}{_WRITE}"


def _sections(listing: str) -> dict[str, str]:
    """Split a listing of zones or policies by name."""
    return {text.split()[0]: text for text in re.split(r"\n(?=\S)", listing) if text.strip()}


def _values(section: str, field: str) -> list[str]:
    lines: list[str] = re.findall(rf"(?m)^ +{field}:(.*)", section)
    return " ".join(lines).split()


def _rich_rules(section: str) -> list[str]:
    return re.findall(r"(?m)^\s+(rule .*\S)", section)


def _settings(section: str) -> set[str]:
    return {
        *(f"{field[:-1]} {value}" for field in _LISTS for value in _values(section, field)),
        *(field for field in _SWITCHES if _values(section, field) == ["yes"]),
        *(f"forward-port {value}" for value in re.findall(r"port=\S+:proto=\S+", section)),
        *_rich_rules(section),
    }


def _unsaved(running: dict[str, str], saved: dict[str, str]) -> Iterator[str]:
    """Yield what a reload does to the running zones or policies."""
    for name, section in running.items():
        before, after = _settings(section), _settings(saved.get(name, ""))
        yield from (f"{name} loses {setting}" for setting in sorted(before - after))
        yield from (f"{name} gets {setting}" for setting in sorted(after - before))


def _permissions(zone: str) -> set[str]:
    accepting = (rule for rule in _rich_rules(zone) if " accept" in rule)
    return {*_values(zone, "(?:services|ports|protocols|sources)"), *accepting}


def _opens(zone: str, port: str) -> bool:
    """Return whether a zone opens a TCP port to everyone."""
    ranges = [text.removesuffix("/tcp") for text in _values(zone, "ports") if text.endswith("/tcp")]
    return (
        _values(zone, "target") == ["ACCEPT"]
        or (port == "22" and "ssh" in _values(zone, "services"))
        or any(has_port(ports, port) for ports in ranges if ports.replace("-", "").isdigit())
    )


def _entries(policy: str) -> list[FirewallEntry]:
    """Parse a policy. Anything that this module would not have written compares as different."""
    zones = _values(policy, "(?:ingress|egress)-zones")
    inbound = zones == ["ANY", "HOST"]
    side = _REMOTE_SIDES.get(tuple(zones), "")
    entries: list[FirewallEntry] = []
    for rule in (*_rich_rules(policy), *_values(policy, "(?:services|ports|protocols)")):
        match = _RICH_RULE.fullmatch(rule)
        if match is None or match["side"] != side:
            entries.append(FirewallEntry(f"({rule})", inbound, ANY, ANY, ANY, ANY))
            continue
        ports = match["ports"] or ANY
        local, remote = (ports, ANY) if (match["kind"] == "port") == inbound else (ANY, ports)
        action = "allow" if match["action"] == "accept" else "block"
        protocol = match["protocol"] or ANY
        entries.append(FirewallEntry(action, inbound, protocol, local, match["network"], remote))
    return entries


def _rule_xml(entry: FirewallEntry) -> str:
    local, remote = ("port", "source-port") if entry.inbound else ("source-port", "port")
    element = "" if entry.protocol == ANY else f'<protocol value="{entry.protocol}"/>'
    for tag, ports in ((local, entry.ports), (remote, entry.remote_ports)):
        if ports != ANY:
            element = f'<{tag} port="{ports}" protocol="{entry.protocol}"/>'
    family = "ipv6" if ":" in entry.remote_network else "ipv4"
    address = f'<{"source" if entry.inbound else "destination"} address="{entry.remote_network}"/>'
    action = "accept" if entry.action == "allow" else "drop"
    return f'<rule family="{family}">{address}{element}<{action}/></rule>'
