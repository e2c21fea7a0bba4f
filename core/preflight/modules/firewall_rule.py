"""Opens or blocks ports in the firewall.

```yaml
- name: SSH from the office
  firewall_rule: {name: SSH, ports: 22, remote_addresses: 192.0.2.0/24}
```

## Firewall rules on Linux

The task describes the whole rule, so if you remove a param from the task, that setting of the rule
returns to its default. If a `block` rule and an `allow` rule match the same traffic, the traffic is
blocked.

The task refuses a change that could lock out your SSH connection. If you connect through a VPN or
tunnel, take care: the task does not notice a change that would block the VPN or tunnel itself. If
you run preflight locally on the target, the task refuses a change that would lock out anyone who is
connected over SSH.

The module uses firewalld if that is running, and otherwise ufw.

### Rules in ufw

The module does not enable ufw or set its default policy.

The task marks its rule with the comment `preflight: NAME`, and replaces any manually created rule
for the same traffic. The task compares only ufw's saved rules, so a direct change with `iptables`
goes unnoticed.

### Rules in firewalld

Each rule becomes a policy for all zones, named `pf-` plus a hash. Policies need firewalld 0.9 or
later. A rule cannot have both `ports` and `remote_ports`.

## Firewall rules on Windows

If the rule exists, the task enables it and sets its `action`. If you leave out any other param, the
rule keeps its current value for that setting. To clear `program`, remove the rule and create it
again. If you change the protocol of an ICMP rule, the rule is briefly disabled, and loses its ICMP
types.

Several rules can have [the same
name](../limits.md#firewall_rule-with-several-rules-of-one-name-on-windows).
`ensure: absent` always removes all rules of that name.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from ipaddress import ip_address, ip_network, summarize_address_range
from itertools import product
from typing import NamedTuple

from msgspec.structs import replace

from preflight.errors import ModuleError
from preflight.interfaces.effects import Effects
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.module_support.base import Applied, Diff, StateModule, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.effects import claims_on, configured_by
from preflight.module_support.elevation import ALWAYS
from preflight.module_support.params import bind, invalid, refuse_windows_params
from preflight.module_support.script_output import NEED, NO_TOOL, expect, flush
from preflight.module_support.trial import Machine, Trial, ensure_trial
from preflight.modules.firewalls import firewalld, ufw
from preflight.modules.firewalls.entries import (
    ALL_ADDRESSES,
    ANY,
    Firewall,
    FirewallEntry,
    InboundSsh,
)
from preflight.modules.windows.firewall_rule import (
    FirewallRuleParams,
    bind_firewall_rule,
    open_ports_warning,
)
from preflight.project.playbook.model import TaskSpec
from preflight.warnings import NamedWarning, Warn

_INSPECT = f"""{NEED}
ss -Htnp state established 2>/dev/null | awk '/"(sshd|dropbear)/ {{ print "session=" $4, $3 }}'
if firewall-cmd --state >/dev/null 2>&1; then echo firewall=firewalld {firewalld.INSPECT}
elif command -v ufw >/dev/null; then {ufw.INSPECT}
else echo "ufw or running firewalld" >&2; exit {NO_TOOL}
fi
"""


class Rule(NamedTuple):
    """The desired rule. Without entries, it is removed."""

    name: str
    entries: list[FirewallEntry]
    opens_everything: bool = False


class FirewallState(NamedTuple):
    """The firewall, and the connections that it must continue to admit."""

    firewall: Firewall
    connections: list[InboundSsh]


class LinuxFirewallRule(StateModule[Rule, FirewallState]):
    """Manages a named rule in firewalld if that is running, and otherwise in ufw."""

    def bind(self, args: Args) -> Rule:
        """Validate the params and expand them into entries."""
        params = bind(args, FirewallRuleParams)
        if params.ensure == "absent":
            return Rule(params.name, [])
        refuse_windows_params(params, "program", "profiles")
        desired = bind_firewall_rule(args)
        settings = desired.settings
        ports = list(_port_ranges(str(settings.get("ports", "*"))))
        remote_ports = list(_port_ranges(str(settings.get("remote_ports", "*"))))
        networks = _networks(str(settings.get("remote_addresses", "*")))
        protocol = params.protocol or (ANY if ports == remote_ports == [ANY] else "tcp")
        is_inbound = params.direction == "inbound"
        entries = (
            FirewallEntry(params.action, is_inbound, protocol, local, network, remote)
            for local, network, remote in product(ports, networks, remote_ports)
        )
        return Rule(params.name, list(dict.fromkeys(entries)), desired.opens_everything)

    def title(self, rule: Rule) -> str:
        return f"the firewall rule {rule.name}"

    def resources(self, _rule: Rule, _state: FirewallState) -> list[Resource]:
        """Lock the whole firewall, because a change is safe only given the other rules."""
        return [("firewall",)]

    async def inspect(self, rule: Rule, ctx: TaskContext) -> FirewallState:
        """Read the firewall and this connection; if that is unknown, protect all SSH sessions."""
        result = await ctx.exec(_INSPECT)
        expect(result, "cannot inspect the firewall")
        if result.truncated:
            raise ModuleError("cannot inspect the firewall: it has too many rules")
        backend = firewalld.Firewalld if "firewall=firewalld\n" in result.text else ufw.Ufw
        login = replace(ctx, become=None)  # sudo removes the variable
        variable = await login.exec('echo "${SSH_CONNECTION:-}"', short=True)
        sessions = re.findall(r"(\S+) (\d+) (\S+) (\d+)", variable.text)
        sessions = sessions or re.findall(r"(?m)^session=(\S+):(\d+) (\S+):(\d+)", result.text)
        connections = [
            InboundSsh(remote_address, remote_port, local_address, local_port)
            for remote_address, remote_port, local_address, local_port in sessions
        ]
        return FirewallState(backend(rule.name, result.text), connections)

    def warnings(
        self, rule: Rule, state: FirewallState, _diff: Diff, _ctx: TaskContext
    ) -> list[NamedWarning]:
        found = [open_ports_warning(rule.name)] if rule.opens_everything else []
        if rule.entries and state.firewall.note:
            found.append(
                Warn.FIREWALL_INACTIVE.saying(
                    "ufw is inactive, so its rules have no effect: allow SSH, then enable it"
                )
            )
        return found

    def diff(self, rule: Rule, state: FirewallState) -> Diff:
        """Compare the entries; raise if the change could prevent the next login."""
        firewall, title = state.firewall, self.title(rule)
        desired = firewall.adapt(rule.entries)
        after = _listing(desired)
        changes = changed(rule.name, _listing(firewall.entries), after)
        changes = changes or changed(
            rule.name, _listing(firewall.running), after, attribute="running"
        )
        if not changes:
            return Diff(message=f"{title} is up to date{firewall.note if desired else ''}")
        for connection in state.connections:
            source = f"SSH from {connection.remote_address} to port {connection.local_port}"
            if any(entry.action == "block" and entry.matches(connection) for entry in desired):
                message = f"{title} would lock out {source}: narrow its ports or remote_addresses"
                raise ModuleError(message, obstacle=title)
            if firewall.withdraws_access(desired, connection):
                hint = "allow that in another firewall_rule first"
                raise ModuleError(f"changing {title} could lock out {source}: {hint}")
        changes += changed(
            rule.name, _listing(firewall.displaced(desired)), None, attribute="replaces"
        )
        return Diff(changes=changes)

    async def change(
        self, rule: Rule, state: FirewallState, _diff: Diff, ctx: TaskContext
    ) -> Applied[FirewallState]:
        firewall, title = state.firewall, self.title(rule)
        script = firewall.change_script(firewall.adapt(rule.entries))
        script = f"{NEED}(\n:\n{script}\n) || exit{flush('/etc')}"
        expect(await ctx.exec(script), f"cannot change {title}", prefer=("ERROR", "Error"))
        message = f"changed {title}{firewall.note}" if rule.entries else f"removed {title}"
        return Applied(message=message)


def _listing(entries: list[FirewallEntry]) -> str | None:
    return "\n".join(sorted(map(str, entries))) or None


def _port_ranges(ports: str) -> Iterator[str]:
    if ports == "*":
        yield ANY
        return
    for part in ports.split(","):
        ends = sorted({int(end) for end in part.split("-")})
        if ends[0] == 0:
            raise invalid("port 0 is not supported on Linux: start at 1")
        yield "-".join(map(str, ends))


def _networks(addresses: str) -> Iterator[str]:
    for part in ALL_ADDRESSES if addresses == "*" else addresses.split(","):
        first, _, last = part.partition("-")
        try:
            networks = (
                list(summarize_address_range(ip_address(first), ip_address(last)))
                if last
                else [ip_network(first)]
            )
        except ValueError:
            message = f"remote_addresses: {part} is supported only on Windows"
            raise invalid(f"{message}; specify a network") from None
        yield from (str(net[0] if net.num_addresses == 1 else net) for net in networks)


def _lint(task: TaskSpec) -> Iterator[NamedWarning]:
    params = task.params
    is_outbound = params.get("direction") == "outbound" and params.get("ensure") != "absent"
    has_ports = params.get("ports") and str(params.get("ports")).lower() not in ("any", "*")
    if is_outbound and has_ports and "remote_ports" not in params:
        message = "ports are local, and an outbound connection usually has a random local port"
        yield Warn.OUTBOUND_LOCAL_PORTS.saying(
            f"{message}: set remote_ports to match the destination"
        )


def _trial(machine: Machine) -> Trial | None:
    """On Windows, a rule that blocks an unassigned port."""
    if not machine.windows:
        return None
    named, rule = {"name": machine.name}, {"action": "block", "ports": 4}
    return ensure_trial("firewall_rule", named, rule, {"ports": 6}, privileged=True)


def _effects(args: Args) -> Effects:
    aspects = "direction action protocol ports program remote_addresses"
    claims = claims_on(args, "rule", "name", aspects)
    return Effects(configured_by("/etc/ufw", "/etc/firewalld"), claims=claims)


BUILTIN = Builtin(
    FirewallRuleParams,
    ByRuntime(LinuxFirewallRule(), "firewall_rule"),
    Requirements(runtimes=EVERYWHERE, root=True),
    bind_firewall_rule,
    category="system",
    effects=_effects,
    elevation=ALWAYS,
    lint=_lint,
    ansible={"firewall_rule ufw firewalld": "{name: Web, ports: 80, protocol: tcp}"},
    trial=_trial,
    param_hints={
        "localport": "write `ports: 80`",
        "from_ip remoteip": "write `remote_addresses: 192.0.2.0/24`",
        "rule": "write `action: allow`, or block",
        "rule=limit action=limit": "a rule here has no rate limit: write `action: allow` to do "
        "without one, or run ufw limit with 'shell'",
    },
)
