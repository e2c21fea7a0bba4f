"""Runs on a dask cluster."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Generator
from pathlib import Path

import pyrage
import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.engine.workers import exposure, messages
from preflight.engine.workers.cluster import ClusterChannel
from preflight.errors import ConfigError
from preflight.request import Request
from tests.support.command import RunningCommand
from tests.support.dask_cluster import Cluster, cluster, cluster_skip_reason, tls_settings
from tests.support.fleet import inventory, shell, write_project
from tests.support.ssh_fixtures import Servers
from tests.support.waiting import TIMEOUT_S
from tests.support.wsman.tls import Authority

pytestmark = pytest.mark.skipif(bool(cluster_skip_reason()), reason=cluster_skip_reason())

NAMES = ["a", "b", "c", "d"]


@pytest.fixture
def dask(tmp_path_factory: pytest.TempPathFactory) -> Generator[Cluster]:
    """Start a cluster with TLS, which also covers the plain TCP code.

    Each test has its own, since most of them kill or freeze a part of it.
    """
    folder = tmp_path_factory.mktemp("dask")
    authority = Authority(folder)
    with pytest.MonkeyPatch.context() as patch:
        for name, value in tls_settings(authority.file, *authority.certificate("dask")).items():
            patch.setenv(name, value)
        with cluster(folder) as running:
            assert running.address.startswith("tls://")
            yield running


def start(folder: Path, args: list[str]) -> RunningCommand:
    """Start the command with the cluster's TLS settings."""
    settings = {name: text for name, text in os.environ.items() if name.startswith("DASK_")}
    return RunningCommand(folder, args, events=True, env=settings)


def test_a_rollout_halts_on_what_a_worker_finds_in_the_soak(
    dask: Cluster, servers: Servers, folder: Path, tmp_path: Path
) -> None:
    mark = f"{folder}/{{{{ target.name }}}}"
    args = write_project(tmp_path, inventory(servers.get(), NAMES), shell("Set", f"touch {mark}"))
    # The second check after the change fails.
    look = shell("Look", f"! test -e {mark} || mkdir {mark}.seen")
    playbook = json.loads((tmp_path / args[1]).read_text())
    (tmp_path / args[1]).write_text(json.dumps({**playbook, "health": [look]}))
    flags = "--waves", "1,rest", "--soak", "1ms", "--cluster", dask.address
    with start(tmp_path, [*args, *flags]) as command:
        assert command.finish(within_s=TIMEOUT_S) == 1, command.stderr()
    assert command.wait_for("health_checked", phase="soak")["verdict"] == "unhealthy"
    assert [name for name in NAMES if (folder / name).exists()] == ["a"]


async def test_worker_gets_only_its_own_secrets_and_none_over_tcp_to_another_computer(
    servers: Servers, folder: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    key = pyrage.x25519.Identity.generate()
    (tmp_path / "key").write_text(str(key))
    for name in "ab":
        (tmp_path / name).write_bytes(
            pyrage.encrypt(f"token-of-{name}".encode(), [key.to_public()])
        )
    hosts = {name: {"vars": {"token": f"secret:{name}"}} for name in "ab"}
    config = inventory(
        servers.get(), NAMES[:3], **hosts, c={"vars": {"room": "attic", "x": "soup"}}
    )
    config["secrets"] = {"identity": "key", "entries": {name: {"file": name} for name in "ab"}}
    script = "echo {{ token | default('none') }} {{ hostvars.c.room }}"
    script += f" >{folder}/{{{{ target.name }}}}"
    write_project(tmp_path, config, shell("Write", script))
    sent: dict[ClusterChannel, bytes] = {}

    def record(channel: ClusterChannel, data: bytes, send=ClusterChannel.send) -> None:
        fields = repr(messages.decode_to_worker(data)).encode()  # without JSON's base64
        sent[channel] = sent.get(channel, b"") + fields
        send(channel, data)

    async def apply(*targets: str, ignored: tuple[str, ...] = ()) -> int:
        options = {"cluster": dask.address, "targets": targets, "ignored_warnings": ignored}
        async with Engine(prepare(Request(playbook=tmp_path / "site.yml", **options))) as engine:
            return await engine.run()

    monkeypatch.setattr(ClusterChannel, "send", record)
    monkeypatch.setattr(exposure, "_is_this_computer", lambda _host: False)
    with cluster(tmp_path) as dask:
        with pytest.raises(ConfigError, match=r"secrets of a, b unencrypted.*cluster_unencrypted"):
            await apply("a", "b")
        assert not any(b"token-of" in data for data in sent.values())
        assert not (folder / "a").exists()

        assert await apply("c") == 0
        sent.clear()
        assert await apply("a", "b", ignored=("cluster_unencrypted",)) == 0
    assert (folder / "b").read_text() == "token-of-b attic\n"
    found = (set(re.findall(rb"token-of-.|AGE-SECRET|soup", data)) for data in sent.values())
    assert sorted(map(sorted, found)) == [[b"token-of-a"], [b"token-of-b"]]
