"""Runs on a dask cluster."""

from __future__ import annotations

import json
import os
from collections.abc import Generator
from pathlib import Path

import pytest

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
