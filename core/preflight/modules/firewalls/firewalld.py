"""Rules in firewalld. Each is a policy, which has a name and a direction and spans all zones."""

from __future__ import annotations

import hashlib
import html
import re
import shlex
from collections.abc import Iterator, Sequence
from itertools import groupby

from preflight.module_support.params import invalid
from preflight.modules.file_writes.scripts import REPLACE_FILE
from preflight.modules.firewalls.entries import ANY, FirewallEntry, InboundSsh, has_port

INSPECT = """
for listing in --list-all-policies --list-all-zones; do
  echo ---; firewall-cmd --permanent $listing || exit 1
  echo ---; firewall-cmd $listing || exit 1
done
echo ---; firewall-cmd --get-default-zone
"""
_WRITE = REPLACE_FILE + """replace_file "$file" "" printf '%s\\n' "$xml" || exit"""
# A reload discards the runtime rules. The listings lack the direct rules and the entries of IP
# sets, which fail2ban uses, so these scripts note and restore them.
_RELOAD = """
kept=$(mktemp -d) || exit
trap 'rm -rf "$kept"' EXIT
for kind in chain rule passthrough; do
  firewall-cmd --direct --get-all-${kind}s >"$kept/$kind" 2>/dev/null
done
sets=$(firewall-cmd --get-ipsets)
for set in $sets; do firewall-cmd --ipset="$set" --get-entries >"$kept/set-$set" 2>/dev/null; done
firewall-cmd --reload || exit
code=0
"""
_RESTORE_UNLISTED = """
for set in $sets; do
  ! grep -q . "$kept/set-$set" ||
    firewall-cmd --ipset="$set" --add-entries-from-file="$kept/set-$set" || code=1
done
for kind in chain rule passthrough; do
  grep -q . "$kept/$kind" || continue
  firewall-cmd --direct --get-all-${kind}s >"$kept/now"  # Docker adds its own again
  grep -vxF -f "$kept/now" "$kept/$kind" | xargs -r -L 1 firewall-cmd --direct --add-$kind || code=1
done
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
        self._running_policies = running
        self._default_zone = default_zone.strip()
        self._name = name
        self._policy = _PREFIX + hashlib.sha256(name.encode()).hexdigest()[:12]  # the limit is 18
        self.entries = _entries(self._policies.get(self._policy, ""))
        self.running = _entries(running.get(self._policy, ""))
        self.note = ""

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
        """Return whether the rule admits the connection, and no other rule or zone will."""

        def allows(entries: Sequence[FirewallEntry]) -> bool:
            return any(entry.action == "allow" and entry.matches(connection) for entry in entries)

        others = (
            name for name in self._policies.keys() - {self._policy} if name.startswith(_PREFIX)
        )
        if allows(desired) or any(allows(_entries(self._policies[name])) for name in others):
            return False
        is_open = all(
            _opens(zone, connection.local_port)
            for name, running in self._running_zones.items()
            if name == self._default_zone or "active" in running.partition("\n")[0]
            for zone in (running, self._zones.get(name, ""))
        )
        return allows([*self.entries, *self.running]) and not is_open

    def change_script(self, desired: Sequence[FirewallEntry]) -> str:
        """Change the saved and the running policy, and leave all other running rules in place."""
        saved = self._policies.get(self._policy, "")
        running = self._running_policies.get(self._policy, "")
        scope = f"--policy={self._policy}"
        if not desired:  # the running policy stays, empty, until the next reload
            delete = [f"firewall-cmd --permanent --delete-policy={self._policy}"] if saved else []
            return " &&\n".join([*delete, *_commands(scope, "remove", _settings(running))])
        zones = ["ANY", "HOST"] if desired[0].inbound else ["HOST", "ANY"]
        priority = "-10" if desired[0].action == "allow" else "-20"  # both come before the zones
        frame = [priority, "CONTINUE", *zones]
        fields = "(?:priority|target|ingress-zones|egress-zones)"
        if any(_values(policy, fields) != frame for policy in (saved, running)):
            return self._load_script(desired, zones, priority)
        wanted = {("rich-rule", _rule_text(entry)) for entry in desired}
        commands: list[str] = []
        for where, policy in ((f"--permanent {scope}", saved), (scope, running)):
            commands += _commands(where, "add", wanted - _settings(policy))
            commands += _commands(where, "remove", _settings(policy) - wanted)
        return " &&\n".join(commands)

    def _load_script(
        self, desired: Sequence[FirewallEntry], zones: list[str], priority: str
    ) -> str:
        """Write the policy's file and reload, which is the only way to load a new policy."""
        lines = [
            f'<policy target="CONTINUE" priority="{priority}">',
            f"<short>{html.escape(self._name)}</short>",
            f'<ingress-zone name="{zones[0]}"/><egress-zone name="{zones[1]}"/>',
            *map(_rule_xml, desired),
        ]
        xml = "\n  ".join(lines) + "\n</policy>"
        path = f"/etc/firewalld/policies/{self._policy}.xml"
        restore = "".join(f"{command} || code=1\n" for command in self._restoring_commands())
        variables = f"file={path} xml={shlex.quote(xml)}"
        return f"{variables}{_WRITE}{_RELOAD}{restore}{_RESTORE_UNLISTED}exit $code"

    def _restoring_commands(self) -> list[str]:
        """Return the commands that undo what a reload does to the other zones and policies."""
        removals: list[str] = []  # they come first, because a source can be in only one zone
        additions: list[str] = []
        for kind, running, saved in (
            ("zone", self._running_zones, self._zones),
            ("policy", self._running_policies, self._policies),
        ):
            for name in sorted((running.keys() & saved.keys()) - {self._policy}):
                scope = shlex.quote(f"--{kind}={name}")
                before, after = _settings(running[name]), _settings(saved[name])
                removals += _commands(scope, "remove", after - before)
                additions += _commands(scope, "add", before - after)
        return removals + additions


def _sections(listing: str) -> dict[str, str]:
    """Split a listing of zones or policies by name."""
    return {text.split()[0]: text for text in re.split(r"\n(?=\S)", listing) if text.strip()}


def _values(section: str, field: str) -> list[str]:
    lines: list[str] = re.findall(rf"(?m)^ +{field}:(.*)", section)
    return " ".join(lines).split()


def _rich_rules(section: str) -> list[str]:
    return re.findall(r"(?m)^\s+(rule .*\S)", section)


def _settings(section: str) -> set[tuple[str, str]]:
    """Return the settings of a zone or policy, each as the name of its option and its value."""
    return {
        *((field[:-1], value) for field in _LISTS for value in _values(section, field)),
        *((field, "") for field in _SWITCHES if _values(section, field) == ["yes"]),
        *(
            ("forward-port", re.sub(r":to(port|addr)=(?=:|$)", "", value))
            for value in re.findall(r"port=\S+:proto=\S+", section)
        ),
        *(("rich-rule", rule) for rule in _rich_rules(section)),
    }


def _commands(scope: str, verb: str, settings: set[tuple[str, str]]) -> Iterator[str]:
    """Yield a command that adds or removes the settings of each kind."""
    for option, group in groupby(sorted(settings), key=lambda setting: setting[0]):
        flags = (f"--{verb}-{option}={value}".removesuffix("=") for _, value in group)
        yield f"firewall-cmd {scope} {shlex.join(flags)}"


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


def _rule_parts(entry: FirewallEntry) -> tuple[str, list[str], str]:
    """Return a rich rule's family, conditions and action, which its text and its XML share."""
    local, remote = ("port", "source-port") if entry.inbound else ("source-port", "port")
    traffic = [] if entry.protocol == ANY else [f'protocol value="{entry.protocol}"']
    for tag, ports in ((local, entry.ports), (remote, entry.remote_ports)):
        if ports != ANY:
            traffic = [f'{tag} port="{ports}" protocol="{entry.protocol}"']
    family = "ipv6" if ":" in entry.remote_network else "ipv4"
    address = f'{"source" if entry.inbound else "destination"} address="{entry.remote_network}"'
    return family, [address, *traffic], "accept" if entry.action == "allow" else "drop"


def _rule_text(entry: FirewallEntry) -> str:
    family, conditions, action = _rule_parts(entry)
    return " ".join([f'rule family="{family}"', *conditions, action])


def _rule_xml(entry: FirewallEntry) -> str:
    family, conditions, action = _rule_parts(entry)
    elements = "".join(f"<{element}/>" for element in (*conditions, action))
    return f'<rule family="{family}">{elements}</rule>'
