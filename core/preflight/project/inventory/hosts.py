"""The host model, and the resolution of SSH jump hosts.

A :class:`HostEntry` is a host as the inventory writes it. ``assembly.py`` calls :func:`make_hosts`
to turn the entries into the :class:`Host` objects that the rest of the engine uses.

A *route* is the list of jump hosts that lead to a host, and a *hop* is one of them. A *direct* host
is a host without its route.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Mapping
from typing import Annotated, Literal, cast

import msgspec
from msgspec import UNSET, Meta, UnsetType

from preflight.parsing.booleans import parse_answer
from preflight.project.schema import Violation, convert, violations
from preflight.project.settings import Duration, parse_duration
from preflight.project.untemplated import CREDENTIAL_FIELDS, as_reference
from preflight.system.patterns import lazy_pattern
from preflight.templating.scope import TargetNames

Transport = Literal["local", "ssh", "winrm", "none"]
KeyPolicy = Literal["accept-new", "strict", "insecure"]
WinrmAuth = Literal["ntlm", "kerberos", "credssp", "certificate", "basic"]
PROCESSORS = {"x86_64": "amd64", "aarch64": "arm64"}
"""Kernel architecture names, mapped to the names used in facts and platforms."""
HOST_PREFIX = "host:"
"""Marks a name in a selector as that of a host rather than a group."""
MAC_NAME = lazy_pattern(r"mac([ _-]?address)?", re.IGNORECASE)
"""The names of a column or variable that holds a host's MAC address."""
OUT_OF_SERVICE = "out_of_service"
"""The field, column or variable with the reason why runs leave a host out."""
_NO_REASON = ("n", "-", "n/a", "none", "in service")

_Port = Annotated[int, Meta(ge=1, le=65535, description="a port from 1 to 65535")]

_HOP = lazy_pattern(
    r"(?:(?P<user>[^@\s,]+)@)?(?:\[(?P<ipv6>[0-9A-Fa-f:.%\w]+)\]|(?P<name>[^\[\]@:\s,]+))"
    r"(?::(?P<port>[0-9]{1,5}))?"
)
_HOP_SYNTAX = "[user@]host[:port], an IPv6 address in brackets, or the name of a target"


class Platform(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A target's declared OS and architecture, which allow staging without connecting."""

    os: Literal["windows", "linux", "darwin"]
    arch: Literal["amd64", "arm64", "x86_64", "aarch64", "armv6l", "armv7l"]

    def __post_init__(self) -> None:
        msgspec.structs.force_setattr(self, "arch", PROCESSORS.get(self.arch, self.arch))


class Jump(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """An SSH jump host. Omitted fields are empty, 0 or ``UNSET``."""

    address: str
    port: _Port = 0
    username: str = ""
    password: str = ""
    private_key: str = ""
    private_key_passphrase: str = ""
    known_hosts_file: str = ""
    host_key_policy: KeyPolicy | UnsetType = UNSET


class Place(msgspec.Struct, frozen=True):
    """Where the inventory expects a host. Workers get this for all hosts, so it has no address."""

    address_digest: str
    transport: Transport
    port: int

    def is_same_machine(self, other: Place) -> bool:
        """Two ports may be forwarded to two machines, but SSH and WinRM each need a port."""
        ports_agree = self.port == other.port or self.transport != other.transport
        return self.address_digest == other.address_digest and ports_agree


class _HostFields(msgspec.Struct, frozen=True, kw_only=True):
    """The fields that :class:`Host` and :class:`HostEntry` share."""

    name: str
    address: str = ""
    transport: Transport = "ssh"
    platform: Platform | None = None
    username: str = ""
    password: str = ""
    private_key: str = ""
    private_key_passphrase: str = ""
    known_hosts_file: str = ""
    host_key_policy: KeyPolicy | UnsetType = UNSET
    host_key_algorithms: list[str] = []
    https: bool = False
    auth: WinrmAuth = "ntlm"
    ca_file: str = ""
    certificate: str = ""
    groups: list[str] = []
    vars: dict[str, object] = {}
    ssh_config: bool = True
    mac: str = ""


class Host(_HostFields, frozen=True, kw_only=True):
    """An inventory target. Omitted fields are empty, 0 or ``UNSET``; the transport fills them.

    ``jump`` lists the jump hosts in connection order. It is ``None`` if unspecified, and empty to
    force a direct connection. ``timeout`` is in seconds. ``template_name`` replaces the name in
    templates. ``sudo_password`` is filled in from a variable by the commands that may need it.
    ``project_known_hosts`` receives new host keys if the usual file cannot be written.
    ``out_of_service`` is the reason why runs leave the host out, and empty while it is in service.
    """

    port: int = 0
    timeout: float = 0.0
    jump: tuple[Jump | Host, ...] | None = None
    template_name: str = ""
    sudo_password: str = ""
    project_known_hosts: str = ""
    out_of_service: str = ""

    @property
    def effective_port(self) -> int:
        """The configured port or the transport's default; 0 if it has none."""
        defaults = {"local": 0, "none": 0, "ssh": 22, "winrm": 5986 if self.https else 5985}
        return self.port or defaults[self.transport]

    @property
    def endpoint(self) -> str:
        """The transport, address and port, which decide which machine a name stands for."""
        return f"{self.transport}://{self.address}:{self.effective_port}"

    @property
    def place(self) -> Place:
        digest = hashlib.sha256(self.address.lower().encode(errors="replace")).hexdigest()[:16]
        return Place(digest, self.transport, self.effective_port)

    def names(self) -> TargetNames:
        """Return the ``target`` mapping for templates."""
        names = TargetNames(
            name=self.template_name or self.name,
            hostname=self.template_name or self.name,
            address=self.address,
            transport=self.transport,
            port=self.effective_port,
            groups=list(self.groups),
        )
        names.username, names.has_port = self.username, bool(self.port)
        return names


LOCALHOST = Host(name="localhost", address="localhost", transport="local")
"""The controller itself, which is the target when there is no inventory."""


class HostEntry(_HostFields, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A host as written in the inventory, before :func:`make_hosts` resolves its ``jump``."""

    port: _Port | None = None
    timeout: Duration | None = None
    jump: object = None
    placeholder: bool = False  # it counts only while the inventory has no other host
    out_of_service: str | bool | int | None = None


class _NamedHop(msgspec.Struct, frozen=True):
    """A hop written as a string: the name of a target, or an address."""

    name: str
    port: int
    username: str


_Routes = dict[str, list[_NamedHop | Jump]]


def make_hosts(
    entries: list[HostEntry], project_known_hosts: str = ""
) -> tuple[list[Host], list[tuple[int, Violation]]]:
    """Resolve jump hosts. Return the hosts, and any violations with the index of their entry.

    ``jump`` is a comma-separated string, a map, or a list of both. A string may name another target
    and override its user and port. Only the first hop uses its own ``jump``; each later hop is
    reached from the previous one.
    """
    direct = {entry.name: _direct_host(entry, project_known_hosts) for entry in entries}
    routes: _Routes = {}
    problems: list[tuple[int, Violation]] = []
    for index, entry in enumerate(entries):
        if entry.jump is not None:
            route, errors = _parse_route(entry.jump)
            routes[entry.name] = route
            if not errors:
                errors = _transport_violations(entry, route, direct)
            problems += [(index, violation) for violation in errors]
    for index, entry in enumerate(entries):
        if entry.name in routes and _has_cycle(entry.name, routes):
            message = f"the jump route to {entry.name!r} forms a cycle"
            problems.append((index, Violation((), message)))
    if problems:
        return [], problems
    resolved: dict[str, Host] = {}
    return [_resolve_route(entry.name, routes, direct, resolved) for entry in entries], []


def _parse_route(value: object) -> tuple[list[_NamedHop | Jump], list[Violation]]:
    """Return the hops in a value of ``jump``, and the violations of the invalid ones."""
    hops: list[_NamedHop | Jump] = []
    errors: list[Violation] = []
    parts = cast("list[object]", value) if isinstance(value, list) else [value]
    for index, part in enumerate(parts):
        path = (index,) if isinstance(value, list) else ()
        if part == "none":  # forces a direct connection
            continue
        if isinstance(part, str):
            for text in part.split(","):
                hop = _parse_hop(text.strip())
                if hop is not None:
                    hops.append(hop)
                else:
                    invalid = f"{text.strip()!r} is not a valid jump host: write {_HOP_SYNTAX}"
                    errors.append(Violation(path, invalid))
        elif isinstance(part, dict):
            invalid = violations(cast("object", part), Jump, templates=False)
            errors += [error._replace(path=(*path, *error.path)) for error in invalid]
            if not invalid:
                hops.append(convert(cast("object", part), Jump))
        else:
            errors.append(Violation(path, f"must be {_HOP_SYNTAX}; or a map, or a list of these"))
    return hops, errors


def _parse_hop(text: str) -> _NamedHop | None:
    match = _HOP.fullmatch(text.removeprefix("ssh://"))
    if match is None or int(match["port"] or 1) not in range(1, 65536):
        return None
    return _NamedHop(match["ipv6"] or match["name"], int(match["port"] or 0), match["user"] or "")


def _transport_violations(
    entry: HostEntry, route: list[_NamedHop | Jump], direct: Mapping[str, Host]
) -> list[Violation]:
    if entry.transport != "ssh" and route:
        return [Violation((), f"'jump' needs the ssh transport, not {entry.transport}")]
    named = [direct[hop.name] for hop in route if isinstance(hop, _NamedHop) and hop.name in direct]
    return [
        Violation((), f"{hop.name!r} cannot be a jump host: it uses {hop.transport}, not ssh")
        for hop in named
        if hop.transport != "ssh"
    ]


def _has_cycle(name: str, routes: _Routes) -> bool:
    """Return whether a host is on its own route. Only a first hop brings a route of its own."""
    seen: set[str] = set()
    first = name
    while first not in seen and routes.get(first):
        seen.add(first)
        names = [hop.name if isinstance(hop, _NamedHop) else "" for hop in routes[first]]
        if name in names:
            return True
        first = names[0]
    return False


def _resolve_route(
    name: str, routes: _Routes, direct: Mapping[str, Host], resolved: dict[str, Host]
) -> Host:
    """Return a host with its hops, memoized in ``resolved`` because many hosts share them."""
    if name in resolved:
        return resolved[name]
    hops: list[Jump | Host] = []
    for hop in routes.get(name, ()):
        if isinstance(hop, Jump):
            hops.append(msgspec.structs.replace(hop, **_credentials(hop)))
        elif hop.name not in direct:
            hops.append(Jump(address=hop.name, port=hop.port, username=hop.username))
        else:
            # Only the first hop keeps its own route. A later hop is reached from the one before.
            jump_host = (
                direct[hop.name] if hops else _resolve_route(hop.name, routes, direct, resolved)
            )
            if hop.username or hop.port:
                user, port = hop.username or jump_host.username, hop.port or jump_host.port
                jump_host = msgspec.structs.replace(jump_host, username=user, port=port)
            hops.append(jump_host)
    resolved[name] = direct[name]
    if name in routes:
        resolved[name] = msgspec.structs.replace(direct[name], jump=tuple(hops))
    return resolved[name]


def _direct_host(entry: HostEntry, project_known_hosts: str) -> Host:
    """Convert an entry to a host, ignoring its ``jump``."""
    fields = msgspec.structs.asdict(entry)
    default_address = "localhost" if entry.transport == "local" else entry.name
    if entry.transport == "ssh" and not entry.address:  # as for ssh, a name may be USER@ADDRESS
        username, _, default_address = entry.name.rpartition("@")
        fields["username"] = entry.username or username
    seconds = parse_duration(entry.timeout) if entry.timeout else 0.0
    fields.update(
        address=entry.address or default_address, port=entry.port or 0, timeout=seconds, jump=None
    )
    fields.update(_credentials(entry))
    fields[OUT_OF_SERVICE] = reason_for_absence(entry.out_of_service)
    del fields["placeholder"]
    return Host(**fields, project_known_hosts=project_known_hosts)


def reason_for_absence(mark: object) -> str:
    """Return why a host is out of service, on one line, or "" if it is in service."""
    text = " ".join(str(mark or "").split())
    answer = False if text.lower() in _NO_REASON else parse_answer(text)
    if answer is None:
        return text
    return "no reason given" if answer else ""


def _credentials(login: HostEntry | Jump) -> dict[str, str]:
    return {field: as_reference(getattr(login, field)) for field in CREDENTIAL_FIELDS}
