"""The ``firewall_rule`` module: manage a Windows Firewall rule by name.

A task sets only the fields that it gives, so an existing rule keeps its other limits. Windows
allows several rules with one name, and the task edits all that fit it best; see :func:`_select`.

The scripts use the COM interface ``INetFwRule``, which applies and validates each property as it is
set. The diff's steps therefore list the assignments in an order that Windows accepts.
"""

from __future__ import annotations

import contextlib
import ipaddress
import re
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.events import Change
from preflight.interfaces.module import Args, TaskContext
from preflight.module_support.base import Diff, changed
from preflight.module_support.params import bind, invalid
from preflight.modules.windows.support.scripted import ScriptedModule
from preflight.warnings import NamedWarning, Warn

_Port = Annotated[int, Meta(ge=0, le=65535, description="a port from 0 to 65535")]
_Program = Annotated[str, Meta(pattern=r"[\\/]|^System$", description="a full path")]
_DIRECTIONS = {"inbound": 1, "outbound": 2}
_ACTIONS = {"block": 0, "allow": 1}
_PROTOCOLS = {"tcp": 6, "udp": 17, "any": 256}
_PORT_PROTOCOLS = (_PROTOCOLS["tcp"], _PROTOCOLS["udp"])
_PROFILES = {"domain": 1, "private": 2, "public": 4}
_ALL_PROFILES = 0x7FFFFFFF
_ADDRESS_KEYWORDS = {
    name.lower(): name for name in ("LocalSubnet", "DefaultGateway", "DHCP", "DNS", "WINS")
}
_PROPERTIES = {
    "direction": "Direction",
    "action": "Action",
    "protocol": "Protocol",
    "ports": "LocalPorts",
    "enabled": "Enabled",
    "program": "ApplicationName",
    "profiles": "Profiles",
    "remote_addresses": "RemoteAddresses",
    "remote_ports": "RemotePorts",
    "icmp_types": "IcmpTypesAndCodes",
}
_PORTS = re.compile(r"[0-9]{1,5}(-[0-9]{1,5})?")


class FirewallRuleParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: Annotated[str, Meta(min_length=1, description="a non-empty name")]
    """The rule's name. It is only a label, so `SSH` does not select port 22."""
    direction: Literal["inbound", "outbound"] = "inbound"
    """The direction of a connection's first packet."""
    action: Literal["allow", "block"] = "allow"
    """What happens to the traffic."""
    protocol: Literal["tcp", "udp", "any"] | None = None
    """The default is `tcp` for a rule with ports, and otherwise `any`."""
    ports: _Port | str | list[_Port | str] = ""
    """The local ports: a number, `80,5000-5010`, a list, or `any`."""
    program: _Program | None = None
    """Windows only: the full path of the program that the rule applies to."""
    profiles: list[Literal["domain", "private", "public"]] | None = None
    """Windows only: the network profiles to which the rule applies. The default is all profiles."""
    remote_addresses: str | list[str] | None = None
    """Addresses such as `192.0.2.7`, `192.0.2.0/24`, `192.0.2.1-192.0.2.9` or `any`. Windows also
    takes `LocalSubnet`, `DefaultGateway`, `DHCP`, `DNS` and `WINS`."""
    remote_ports: _Port | str | list[_Port | str] | None = None
    """The ports of the remote side, written like `ports`. An outbound rule that sets `ports`
    must also set `remote_ports`, which may be `any`."""
    ensure: Literal["present", "absent"] = "present"
    """Whether the rule should exist."""


class Rule(msgspec.Struct, frozen=True, kw_only=True, rename=_PROPERTIES):
    """A rule, with the numeric constants of INetFwRule. The defaults are those of a new rule."""

    direction: int = _DIRECTIONS["inbound"]
    action: int = _ACTIONS["allow"]
    protocol: int = _PROTOCOLS["any"]
    ports: str = "*"
    enabled: bool = True
    program: str = ""
    profiles: int = _ALL_PROFILES
    remote_addresses: str = "*"
    remote_ports: str = "*"
    icmp_types: str = "*"


class DesiredRule(msgspec.Struct, frozen=True, kw_only=True):
    """The fields of :class:`Rule` that the task sets. Without any, the rule is removed."""

    name: str
    settings: dict[str, object] = {}
    opens_everything: bool = False  # if the rule is new, because nothing limits it


class FirewallState(msgspec.Struct, frozen=True, kw_only=True):
    """All existing rules with the requested name, and the expanded path of the program."""

    rules: list[Rule]
    program: str = ""


def bind_firewall_rule(args: Args) -> DesiredRule:
    """Validate the params, without access to a target."""
    params = bind(args, FirewallRuleParams)
    if params.ensure == "absent":
        return DesiredRule(name=params.name)
    for name in ("profiles", "remote_addresses", "remote_ports"):
        if getattr(params, name) in ("", []):  # an empty variable must not open the rule to all
            raise invalid(f"{name} is empty: list at least one, or leave it out")

    settings: dict[str, object] = {}
    if args.get("direction"):  # the default must not turn an existing outbound rule around
        settings["direction"] = _DIRECTIONS[params.direction]
    settings["action"] = _ACTIONS[params.action]
    if params.protocol:
        settings["protocol"] = _PROTOCOLS[params.protocol]
    if params.ports not in ("", []):
        settings["ports"] = _format_ports("ports", params.ports)
    settings["enabled"] = True
    if params.program:
        settings["program"] = params.program.replace("/", "\\")
    if params.profiles:
        bits = {_PROFILES[name] for name in params.profiles}
        settings["profiles"] = _ALL_PROFILES if len(bits) == len(_PROFILES) else sum(bits)
    if params.remote_addresses:
        settings["remote_addresses"] = _format_addresses(params.remote_addresses)
    if params.remote_ports is not None:
        settings["remote_ports"] = _format_ports("remote_ports", params.remote_ports)

    is_limited = settings.keys() & {"ports", "remote_ports", "remote_addresses", "program"}
    admits = (params.action, params.direction) == ("allow", "inbound")
    if params.protocol == "any":
        if _has_ports(settings):
            raise invalid("ports require protocol tcp or udp")
        settings |= {"ports": "*", "remote_ports": "*"}
    return DesiredRule(
        name=params.name, settings=settings, opens_everything=admits and not is_limited
    )


def open_ports_warning(name: str) -> NamedWarning:
    """Return the warning for a rule that admits everyone to every port without saying so."""
    problem = f"the rule {name} would open every port to everyone"
    return Warn.FIREWALL_WIDE_OPEN.saying(f"{problem}: set ports, or write ports: any")


def _has_ports(settings: dict[str, object]) -> bool:
    return any(settings.get(name, "*") != "*" for name in ("ports", "remote_ports"))


def _format_addresses(addresses: str | list[str]) -> str:
    """Return the addresses in the firewall's format. ``*`` means all addresses."""
    text = addresses if isinstance(addresses, str) else ",".join(addresses)
    parts: list[str] = []
    for part in text.split(","):
        if not (address := _canonical_address(part.strip())):
            expected = "an IP address, a network, a range, LocalSubnet or any"
            raise invalid(f"remote_addresses: {part!r} must be {expected}")
        parts.append(address)
    return "*" if "*" in parts else ",".join(parts)


def _canonical_address(text: str) -> str | None:
    """Return one spelling for equal addresses: Windows reports them with netmasks or as ranges."""
    if text.lower() in ("any", "*"):
        return "*"
    with contextlib.suppress(ValueError, TypeError):
        if "-" in text:
            first, last = map(ipaddress.ip_address, text.split("-"))
            network, *others = ipaddress.summarize_address_range(first, last)
            if others:
                return f"{first}-{last}"
        else:
            network = ipaddress.ip_network(text, strict=False)
        if network.prefixlen == 0:
            return f"{network[0]}-{network[-1]}"
        return str(network[0] if network.num_addresses == 1 else network)
    return _ADDRESS_KEYWORDS.get(text.lower())


def _format_ports(name: str, ports: int | str | list[int | str]) -> str:
    """Return the ports in the firewall's format. ``*`` means all ports."""
    listed = ports if isinstance(ports, list) else [ports]
    parts = [part.strip() for item in listed for part in str(item).split(",")]
    parts = [part for part in parts if part and part.lower() not in ("any", "*")]
    for part in parts:
        ends = [int(end) for end in part.split("-")] if _PORTS.fullmatch(part) else [65536]
        if ends[-1] > 65535 or ends[0] > ends[-1]:
            raise invalid(f"{name}: {part!r} is neither a port nor a range such as 5000-5010")
    return ",".join(parts) or "*"


def _diff(desired: DesiredRule, state: FirewallState) -> Diff:
    name = desired.name
    if not desired.settings:
        count = len(state.rules)
        existing = {0: None, 1: "a rule"}.get(count, f"{count} rules")
        return Diff(changes=changed(name, existing, None), steps={"name": name, "remove": count})
    settings = {**desired.settings, "program": state.program} if state.program else desired.settings
    if not state.rules:
        rule = _edited(Rule(), settings)
        fields = [field for field in _PROPERTIES if getattr(rule, field) not in ("", "*")]
        steps = {"name": name, "create": _assignments(rule, fields)}
        return Diff(changes=changed(name, None, _summary(rule)), steps=steps)
    changes: list[Change] = []
    edits: list[object] = []
    rules = _select(state.rules, settings)
    for number, actual in enumerate(rules, 1):
        rule = _edited(actual, settings)
        before, after = _display_fields(actual), _display_fields(rule)
        fields = [field for field in after if before[field].lower() != after[field].lower()]
        title = f"{name} #{number}" if len(rules) > 1 else name
        for field in fields:
            changes += changed(title, before[field], after[field], attribute=field)
        if fields:
            edits.append({"before": actual, "settings": _edit_assignments(actual, rule, fields)})
    return Diff(changes=changes, steps={"name": name, "edits": edits})


def _select(rules: list[Rule], settings: dict[str, object]) -> list[Rule]:
    """Return the rules that the task refers to: installers give one name to TCP and UDP rules."""
    for field in ("direction", "protocol", "program"):
        desired = str(settings.get(field)).lower()
        rules = [rule for rule in rules if str(getattr(rule, field)).lower() == desired] or rules
    return rules


def _edited(rule: Rule, settings: dict[str, object]) -> Rule:
    """Return a rule with the task's settings. Ports imply TCP, unless the rule is for UDP."""
    if _has_ports(settings) and rule.protocol not in _PORT_PROTOCOLS:
        settings = {"protocol": _PROTOCOLS["tcp"], **settings}
    return msgspec.structs.replace(rule, **settings)


def _edit_assignments(actual: Rule, rule: Rule, fields: list[str]) -> list[dict[str, object]]:
    """Return the properties to set, in order, to turn ``actual`` into ``rule``.

    An ICMP rule is disabled while its protocol is changed, and loses its ICMP types.
    """
    if "protocol" not in fields or actual.protocol in _PROTOCOLS.values():
        return _assignments(rule, fields)
    # An ICMP rule is disabled meanwhile, or it would briefly match every port of its new protocol.
    preparation: list[dict[str, object]] = [{"name": _PROPERTIES["enabled"], "value": False}]
    if actual.icmp_types not in ("", "*"):  # Windows rejects another protocol while these are set
        preparation.append({"name": _PROPERTIES["icmp_types"], "value": "*"})
    return preparation + _assignments(rule, [*fields, "enabled"])


def _assignments(rule: Rule, fields: list[str]) -> list[dict[str, object]]:
    """Return the properties to set, the scope first. Ports can only be set under TCP or UDP."""
    transport = ["protocol", "ports", "remote_ports"]
    if rule.protocol not in _PORT_PROTOCOLS:
        transport.reverse()
    scope = ["program", "remote_addresses", "profiles", *transport]
    return [
        {"name": _PROPERTIES[field], "value": getattr(rule, field)}
        for field in (*scope, "direction", "action", "enabled")
        if field in fields
    ]


def _display_fields(rule: Rule) -> dict[str, str]:
    """Return a rule's fields as the diff shows and compares them, in one spelling."""

    def label(names: dict[str, int], number: int) -> str:
        return next((name for name, item in names.items() if item == number), str(number))

    def listing(parts: list[str]) -> str:
        return ",".join(sorted(set(parts) - {"", "*"})) or "all"

    addresses = [_canonical_address(part) or part for part in rule.remote_addresses.split(",")]
    return {
        "direction": label(_DIRECTIONS, rule.direction),
        "action": label(_ACTIONS, rule.action),
        "protocol": label(_PROTOCOLS, rule.protocol),
        "ports": listing(rule.ports.split(",")),
        "enabled": "yes" if rule.enabled else "no",
        "program": rule.program or "any",
        "profiles": ",".join(name for name, bit in _PROFILES.items() if rule.profiles & bit),
        "remote_addresses": listing(addresses),
        "remote_ports": listing(rule.remote_ports.split(",")),
    }


def _summary(rule: Rule) -> str:
    fields, defaults = _display_fields(rule), _display_fields(Rule())
    summary = "{action} {direction} {protocol}, ports {ports}".format_map(fields)
    for field in ("program", "profiles", "remote_addresses", "remote_ports"):
        if fields[field] != defaults[field]:
            summary += f", {field} {fields[field]}"
    return summary


class WindowsFirewallRule(ScriptedModule[DesiredRule, FirewallState]):
    def warnings(
        self, desired: DesiredRule, state: FirewallState, _diff: Diff, _ctx: TaskContext
    ) -> list[NamedWarning]:
        is_open = desired.opens_everything and not state.rules  # an existing rule keeps its limits
        return [open_ports_warning(desired.name)] if is_open else []


MODULE = WindowsFirewallRule(
    "firewall_rule",
    bind=bind_firewall_rule,
    query=lambda desired: {"name": desired.name, "program": desired.settings.get("program", "")},
    state=FirewallState,
    diff=_diff,
    title=lambda desired: f"the firewall rule {desired.name}",
    resource=lambda desired, _: ("firewall", desired.name),
)
