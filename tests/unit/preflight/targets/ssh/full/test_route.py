"""The expensive tests of ``../ci/test_route.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.errors import TargetUnreachable
from preflight.project.inventory.hosts import Host
from preflight.targets.ssh.route import route_to
from tests.unit.preflight.targets.ssh.ci.test_route import config
from tests.unit.preflight.targets.ssh.ci.test_route import home as home


@pytest.mark.parametrize(
    ("field", "written", "settings"),
    [
        ("port", 22, "Port 2200"),
        ("username", "inv", "User conf"),
        ("connect_timeout", 0, "ConnectTimeout 7"),
        ("policy", "accept-new", "StrictHostKeyChecking yes"),
        ("known_hosts_file", "~/mine", "UserKnownHostsFile ~/theirs"),
    ],
)
def test_explicit_default_overrides_ssh_config(
    home: Path, field: str, written: object, settings: str
) -> None:
    """``port: 22`` is not the same as no port."""
    config(home, f"Host web\n  {settings}\n")
    name = {"policy": "host_key_policy", "connect_timeout": "timeout"}.get(field, field)
    (explicit,) = route_to(Host(name="web", address="web", **{name: written or 30.0}))  # pyright: ignore[reportArgumentType]  # one of its fields
    (omitted,) = route_to(Host(name="web", address="web"))
    if field == "known_hosts_file":
        assert (explicit.known_hosts.path, omitted.known_hosts.path) == (
            home / "mine",
            home / "theirs",
        )
    else:
        assert getattr(explicit, field) == written
        assert getattr(omitted, field) != written


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"address": "in$(reboot)"}, r"shell metacharacters in 'in\$\(reboot\)'"),
        ({"username": "-oProxyCommand=x"}, "shell metacharacters in '-oProxy"),
        ({"username": "me; reboot"}, "shell metacharacters in 'me; reboot'"),
        ({"username": "me\\"}, "shell metacharacters in"),
        ({"address": "by-fd"}, "ProxyUseFdpass is not supported"),
        ({"address": "odd"}, "can't expand '%C'"),
    ],
)
def test_unsafe_or_unsupported_proxy_command_is_reported(
    home: Path, fields: dict[str, str], message: str
) -> None:
    config(
        home,
        "Host odd\n  ProxyCommand nc %C\nHost *\n  ProxyCommand nc %h %p\n"
        "Host by-fd\n  ProxyUseFdpass yes\n",
    )
    host = {"name": "x", "address": "x", **fields}
    with pytest.raises(
        TargetUnreachable, match=f"config:[24]: ProxyCommand can't be run: {message}"
    ):
        route_to(Host(**host))
    assert route_to(Host(**host, jump=()))
