"""Value types exchanged between handlers and the host."""

from __future__ import annotations

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from os import PathLike
    from types import EllipsisType

_NOT_SHOWN: tuple[object, ...] = (
    ("data", dict[str, object]()),
    ("warnings", ()),
    ("needs_restart", None),
    ("settles_later", False),
    ("cannot_predict", False),
    ("changed", None),
    ("skipped", False),
    ("stopped_early", False),
    ("files_read", dict[str, float]()),
    ("interrupted", False),
    ("token", ""),
)


class _Value:
    """Slot-based equality and repr, which avoid the startup cost of ``dataclasses``."""

    __slots__: tuple[str, ...] = ()

    def __eq__(self, other: object) -> bool:
        if type(other) is not type(self):
            return NotImplemented
        return all(getattr(self, name) == getattr(other, name) for name in self.__slots__)

    def __hash__(self) -> int:
        return hash(tuple(getattr(self, name) for name in self.__slots__))

    def __repr__(self) -> str:
        public = [
            name
            for name in self.__slots__
            if name[0] != "_" and (name, getattr(self, name)) not in _NOT_SHOWN
        ]
        arguments = ", ".join(f"{name}={getattr(self, name)!r}" for name in public)
        return f"{type(self).__name__}({arguments})"


class Change(_Value):
    """A change that ``apply`` would make, shown as a diff. None means absent."""

    __slots__ = ("after", "before", "path")

    def __init__(self, path: str, before: str | None, after: str | None) -> None:
        self.path = path
        self.before = before
        self.after = after

    def to_wire(self) -> dict[str, object]:
        """Return this change as an entry of ``changes``."""
        sides = {"before": self.before, "after": self.after}
        return {
            "path": str(self.path),
            **{name: None if text is None else _shown(text) for name, text in sides.items()},
        }


class CheckResult(_Value):
    """The result of ``check``. A non-empty ``error`` fails the task.

    ``changes`` are shown as a diff, and the task fails if its apply leaves them as they are.
    ``data`` is JSON for ``register``, ``warnings`` are for the operator, and ``needs_restart`` is
    about the machine.

    ``cannot_predict`` says that only an apply can tell whether there is more to do than the listed
    ``changes``. It implies ``needs_change``, but only the listed changes count as drift.
    ``stopped_early`` adds that the check has not looked at all that an apply would do.
    ``skipped`` says that the task does not apply to this target. ``files_read`` maps the files on
    the controller that the call has read to the Unix time of that, so that the status tracks them.
    """

    __slots__ = (
        "cannot_predict",
        "changes",
        "data",
        "error",
        "files_read",
        "message",
        "needs_change",
        "needs_restart",
        "skipped",
        "stopped_early",
        "warnings",
    )

    def __init__(
        self,
        needs_change: bool | EllipsisType = ...,
        message: str = "",
        *,
        error: str = "",
        changes: Iterable[Change] = (),
        data: Mapping[str, object] | None = None,
        warnings: Iterable[str] = (),
        needs_restart: bool | None = None,
        cannot_predict: bool = False,
        skipped: bool = False,
        stopped_early: bool = False,
        files_read: Mapping[str, float] | None = None,
    ) -> None:
        self.skipped = bool(skipped)
        self.stopped_early = bool(stopped_early)
        self.files_read = dict(files_read or {})
        cannot_predict = cannot_predict or stopped_early
        if cannot_predict:
            needs_change = True
        elif needs_change is ...:
            raise TypeError("CheckResult is missing needs_change: pass True or False")
        self.cannot_predict = bool(cannot_predict)
        self.needs_change: bool = needs_change
        self.message = message
        self.error = error
        self.changes = tuple(changes)
        self.data = _data(data)
        self.warnings = _texts(warnings)
        self.needs_restart = needs_restart

    def __hash__(self) -> int:
        return hash((self.needs_change, self.message, self.error, self.changes))

    def to_wire(self, *, diff: bool = False, details: bool = False) -> dict[str, object]:
        """Return the protocol's result object. The flags add the members of extensions."""
        wire: dict[str, object] = {"needs_change": bool(self.needs_change)}
        _with_text(wire, self.message, self.error)
        if diff and self.changes:
            wire["changes"] = [change.to_wire() for change in self.changes]
        return {**wire, **_details(self)} if details else wire


class ApplyResult(_Value):
    """The result of ``apply``. A non-empty ``error`` fails the task.

    ``settles_later`` says that a check cannot see the change yet, as while a projector warms up.
    It also saves the check after the apply. ``changed=False`` says that there was nothing to do.
    With an ``error``, ``changed`` says whether the apply changed anything before it failed.
    The other arguments are those of :class:`CheckResult`. ``data`` is laid over that of the check.
    """

    __slots__ = (
        "changed",
        "data",
        "error",
        "files_read",
        "message",
        "needs_restart",
        "settles_later",
        "skipped",
        "warnings",
    )

    def __init__(
        self,
        message: str = "",
        *,
        error: str = "",
        data: Mapping[str, object] | None = None,
        warnings: Iterable[str] = (),
        needs_restart: bool | None = None,
        settles_later: bool = False,
        changed: bool | None = None,
        skipped: bool = False,
        files_read: Mapping[str, float] | None = None,
    ) -> None:
        self.skipped = bool(skipped)
        self.files_read = dict(files_read or {})
        self.changed = None if changed is None else bool(changed)
        self.settles_later = bool(settles_later)
        self.message = message
        self.error = error
        self.data = _data(data)
        self.warnings = _texts(warnings)
        self.needs_restart = needs_restart

    def __hash__(self) -> int:
        return hash((self.message, self.error))

    def to_wire(self, *, diff: bool = False, details: bool = False) -> dict[str, object]:
        """Return the protocol's result object."""
        return _with_text(_details(self) if details else {}, self.message, self.error)


class Finding(_Value):
    """A mistake that ``validate`` has found. Without a ``file``, it is shown at the task.

    ``name`` is that of one of preflight's warnings, by which the user can overrule the finding.
    """

    __slots__ = ("file", "line", "message", "name")

    def __init__(
        self, message: str, file: str | PathLike[str] = "", line: int = 0, *, name: str = ""
    ) -> None:
        self.name = str(name)
        self.message = str(message)
        self.file = str(file)
        self.line = int(line)

    def to_wire(self) -> dict[str, object]:
        """Return this finding as an entry of ``errors`` or ``warnings``."""
        wire: dict[str, object] = {"message": self.message, "file": self.file, "line": self.line}
        return {**wire, "name": self.name} if self.name else wire


class ValidateResult(_Value):
    """The result of ``validate``. Any of the ``errors`` refuses the run.

    ``sources`` are further files and folders on the controller that decide what the task does.
    The status and reviews notice their edits.
    """

    __slots__ = ("errors", "sources", "warnings")

    def __init__(
        self,
        *,
        errors: Iterable[Finding | str] = (),
        warnings: Iterable[Finding | str] = (),
        sources: Iterable[str | PathLike[str]] = (),
    ) -> None:
        self.errors = _findings(errors)
        self.warnings = _findings(warnings)
        self.sources = (sources,) if isinstance(sources, str) else tuple(map(str, sources))

    def to_wire(self) -> dict[str, object]:
        """Return the protocol's result object."""
        return {
            "errors": [finding.to_wire() for finding in self.errors],
            "warnings": [finding.to_wire() for finding in self.warnings],
            "sources": list(self.sources),
        }


class RunResult(_Value):
    """The output and exit code of a script run on the target. It is true if ``ok``."""

    __slots__ = ("_raw_stderr", "_raw_stdout", "exit_code", "stderr", "stdout")

    def __init__(
        self,
        stdout: str = "",
        stderr: str = "",
        exit_code: int = 0,
        *,
        stdout_bytes: bytes | None = None,
        stderr_bytes: bytes | None = None,
    ) -> None:
        self.stdout = stdout
        self.stderr = stderr
        self.exit_code = exit_code
        self._raw_stdout = _raw_if_different(stdout, stdout_bytes)
        self._raw_stderr = _raw_if_different(stderr, stderr_bytes)

    def __bool__(self) -> bool:
        return self.ok

    @property
    def ok(self) -> bool:
        """Whether the script exited with 0."""
        return self.exit_code == 0

    @property
    def stdout_bytes(self) -> bytes:
        """The raw stdout, or the encoded text if the host lacks the ``bytes`` extension."""
        return _bytes_of(self.stdout, self._raw_stdout)

    @property
    def stderr_bytes(self) -> bytes:
        """The raw stderr, or the encoded text if the host lacks the ``bytes`` extension."""
        return _bytes_of(self.stderr, self._raw_stderr)


class Item(_Value):
    """A batch item: its index in the task, and its args merged with the common args.

    ``interrupted`` says that an earlier apply of this item may have stopped halfway.
    """

    __slots__ = ("args", "index", "interrupted")

    def __init__(self, index: int, args: dict[str, object], *, interrupted: bool = False) -> None:
        self.index = index
        self.args = args
        self.interrupted = interrupted


class RunInfo(_Value):
    """Details of the current run. Fields that the host omits are empty."""

    __slots__ = ("dry_run", "environment", "id", "playbook", "project", "token")

    def __init__(
        self,
        *,
        id: str = "",
        playbook: str = "",
        project: str = "",
        environment: str = "",
        dry_run: bool = False,
        token: str = "",
    ) -> None:
        self.id = id
        self.playbook = playbook
        self.project = project
        self.environment = environment
        self.dry_run = dry_run
        self.token = token

    @classmethod
    def from_wire(cls, wire: dict[str, object]) -> RunInfo:
        """Parse ``run`` from ``configure``. Missing or invalid fields are empty."""
        names = ("id", "playbook", "project", "environment", "token")
        fields = {name: text for name in names if isinstance(text := wire.get(name), str)}
        return cls(**fields, dry_run=wire.get("dry_run") is True)


class Inventory(_Value):
    """What the inventory says about the target. It is empty without ``needs_inventory``.

    ``login`` is the account that logs in, and is empty in ``validate`` if the inventory has none.
    ``ansible_paths`` has the project's inventory if that is Ansible's. ``variables`` has the names
    of the variables for which the target gets another value from preflight than from Ansible.

    ``addresses``, ``members`` and ``variable_hosts`` describe the whole inventory: the address of
    each host, the hosts of each group, and the hosts that have each such variable, or ``all``.
    ``ports`` and ``logins`` have the hosts for which the inventory sets a port or a user name.
    ``selection`` has the hosts of the whole run, in all of its waves.
    """

    __slots__ = (
        "address",
        "addresses",
        "ansible_paths",
        "groups",
        "login",
        "logins",
        "members",
        "name",
        "playbook_folder",
        "ports",
        "selection",
        "variable_hosts",
        "variables",
    )

    def __init__(
        self,
        *,
        name: str = "",
        address: str = "",
        groups: Iterable[str] = (),
        login: str = "",
        ansible_paths: Iterable[str] = (),
        playbook_folder: str = "",
        variables: Iterable[str] = (),
        addresses: Mapping[str, str] | None = None,
        members: Mapping[str, Iterable[str]] | None = None,
        variable_hosts: Mapping[str, Iterable[str]] | None = None,
        ports: Mapping[str, int] | None = None,
        logins: Mapping[str, str] | None = None,
        selection: Iterable[str] = (),
    ) -> None:
        self.ports = dict(ports or {})
        self.logins = dict(logins or {})
        self.selection = _texts(selection)
        self.name = name
        self.address = address
        self.groups = _texts(groups)
        self.login = login
        self.ansible_paths = _texts(ansible_paths)
        self.playbook_folder = playbook_folder
        self.variables = _texts(variables)
        self.addresses = dict(addresses or {})
        self.members = {group: _texts(hosts) for group, hosts in (members or {}).items()}
        self.variable_hosts = {
            name: _texts(hosts) for name, hosts in (variable_hosts or {}).items()
        }

    def __hash__(self) -> int:
        return hash(self.name)  # the maps have no hash

    @classmethod
    def from_wire(cls, wire: dict[str, object]) -> Inventory:
        """Parse ``inventory`` from a call. Missing or invalid fields are empty."""
        names = ("name", "address", "login", "playbook_folder")
        fields = {name: text for name in names if isinstance(text := wire.get(name), str)}
        ports = _object_in(wire.get("ports"))
        return cls(
            groups=strings_in(wire.get("groups")),
            ansible_paths=strings_in(wire.get("ansible_paths")),
            variables=strings_in(wire.get("variables")),
            addresses=_texts_in(wire.get("addresses")),
            ports={host: port for host, port in ports.items() if isinstance(port, int)},
            logins=_texts_in(wire.get("logins")),
            selection=strings_in(wire.get("selection")),
            members=_lists_in(wire.get("members")),
            variable_hosts=_lists_in(wire.get("variable_hosts")),
            **fields,
        )


def _object_in(value: object) -> dict[str, object]:
    return value if isinstance(value, dict) else {}  # pyright: ignore[reportUnknownVariableType]  # JSON has only such objects


def _texts_in(value: object) -> dict[str, str]:
    return {name: text for name, text in _object_in(value).items() if isinstance(text, str)}


def _lists_in(value: object) -> dict[str, Iterable[str]]:
    return {name: strings_in(member) for name, member in _object_in(value).items()}


class TargetInfo(_Value):
    """Facts about the target. Unknown values are empty strings.

    ``runtime_kind`` is the language of ``run_command``: ``posix-shell`` or ``windows-powershell``.
    For a device it is ``none``, and ``address`` and ``port`` are those of the inventory.
    """

    __slots__ = (
        "address",
        "arch",
        "family",
        "hostname",
        "init",
        "name",
        "package_manager",
        "port",
        "runtime_kind",
        "version",
    )

    def __init__(
        self,
        *,
        family: str = "",
        name: str = "",
        version: str = "",
        arch: str = "",
        hostname: str = "",
        package_manager: str = "",
        init: str = "",
        runtime_kind: str = "",
        address: str = "",
        port: int = 0,
    ) -> None:
        self.family = family
        self.name = name
        self.version = version
        self.arch = arch
        self.hostname = hostname
        self.package_manager = package_manager
        self.init = init
        self.runtime_kind = runtime_kind
        self.address = address
        self.port = port

    @classmethod
    def from_wire(cls, wire: dict[str, object]) -> TargetInfo:
        """Parse ``target`` from ``initialize``. Missing or non-string fields are empty."""
        fields = {name: text for name in cls.__slots__ if isinstance(text := wire.get(name), str)}
        fields.pop("port", None)
        port = wire.get("port")
        return cls(**fields, port=port if isinstance(port, int) else 0)


def _shown(content: object) -> str:
    if not isinstance(content, bytes):
        return str(content)
    is_utf16 = content.startswith((b"\xff\xfe", b"\xfe\xff"))
    return content.decode("utf-16" if is_utf16 else "utf-8", "backslashreplace")


def _data(data: Mapping[str, object] | None) -> dict[str, object]:
    if data and not hasattr(data, "keys"):
        raise TypeError(f"data must be a dict, not {type(data).__name__}: pass {{'name': value}}")
    return dict(data or {})


def _texts(texts: Iterable[str]) -> tuple[str, ...]:
    return (texts,) if isinstance(texts, str) else tuple(map(str, texts))


def strings_in(value: object) -> list[str]:
    """Return the strings of a JSON array, or none for any other value."""
    items: list[object] = value if isinstance(value, list) else []  # pyright: ignore[reportUnknownVariableType]
    return [item for item in items if isinstance(item, str)]


def _findings(findings: Iterable[Finding | str]) -> tuple[Finding, ...]:
    each = [findings] if isinstance(findings, str) else findings
    return tuple(item if isinstance(item, Finding) else Finding(item) for item in each)


def _details(result: CheckResult | ApplyResult) -> dict[str, object]:
    wire: dict[str, object] = {}
    # A subclass may have an __init__ that sets none of these.
    for name in ("data", "warnings", "settles_later"):
        if value := getattr(result, name, None):
            wire[name] = value
    if (needs_restart := getattr(result, "needs_restart", None)) is not None:
        wire["needs_restart"] = bool(needs_restart)
    return wire


def outcome_members(result: CheckResult | ApplyResult) -> dict[str, object]:
    """Return the members that the extension ``preflight-tui/outcomes`` adds to a result."""
    members: dict[str, object] = {
        name: value
        for name in ("stopped_early", "files_read")
        if (value := getattr(result, name, None))
    }
    if getattr(result, "cannot_predict", False):
        return {"cannot_predict": True, **members}
    if getattr(result, "skipped", False):
        return {"skipped": True, **members}
    changed = getattr(result, "changed", None)
    return {"changed": changed, **members} if isinstance(changed, bool) else members


def _raw_if_different(text: str, raw: bytes | None) -> bytes | None:
    """Return ``raw`` only if it differs from ``text``, so equal results compare equal."""
    return None if raw is None or raw == _bytes_of(text, None) else raw


def _bytes_of(text: str, raw: bytes | None) -> bytes:
    return text.encode("utf-8", "surrogatepass") if raw is None else raw


def _with_text(wire: dict[str, object], message: str, error: str) -> dict[str, object]:
    if message:
        wire["message"] = str(message)
    if error:
        wire["error"] = str(error)
    return wire
