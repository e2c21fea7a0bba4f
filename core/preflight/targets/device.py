"""``transport: none``: a projector or other device that only its plugins can talk to."""

from __future__ import annotations

from typing import NoReturn

from preflight.errors import Reason, TargetError
from preflight.events import TargetInfo
from preflight.interfaces.target import NO_SHELL, Account, Notice
from preflight.project.inventory.hosts import Host
from preflight.targets.connect_steps import begin_step
from preflight.targets.network import format_address
from preflight.targets.ssh.tcp import CONNECT_S, open_tcp
from preflight.templating.references import KNOWN_KEYS


class DeviceTarget:
    """A target without a shell. Connecting only tests its TCP port, if it has one."""

    def __init__(self, host: Host) -> None:
        self.name = host.name
        self.note_file = ""
        self.endpoint = host.address, host.port
        self.info = TargetInfo(name="device", runtime_kind=NO_SHELL)
        self.account = Account()
        self.notices: list[Notice] = []
        self._timeout_s = host.timeout or CONNECT_S

    async def __aenter__(self) -> DeviceTarget:
        address, port = self.endpoint
        if port:
            begin_step("device", format_address(address, port))
            (await open_tcp(address, port, within_s=self._timeout_s)).close()
        return self

    async def __aexit__(self, kind: object, exc: object, tb: object) -> None:
        pass

    async def facts(self) -> dict[str, object]:
        """Return empty facts, so that a condition such as ``facts.os.family == …`` is false."""
        known = KNOWN_KEYS["facts"] or {}
        nested = {name: dict.fromkeys(keys, "") for name, keys in known.items() if keys}
        memory = dict.fromkeys(nested["memory"], 0)
        empty: dict[str, object] = {"hostname": "", "cpus": 0, "disks": [], "network": []}
        return {**nested, **empty, "memory": memory, "env": {}}

    async def exec(self, *_: object, **__: object) -> NoReturn:
        message = f"{self.name} is a device without a shell (transport: none)"
        raise TargetError(message, Reason.UNSUPPORTED_ON_RUNTIME)

    put_file = get_file = exec
