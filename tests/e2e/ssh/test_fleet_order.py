"""Coordination between targets: barriers, the concurrency limit and ``--fail-fast``."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.command import preflight
from tests.support.fleet import inventory, names, shell, write_project
from tests.support.ssh_fixtures import Servers
from tests.support.sshd import sshd_skip_reason

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


def test_fail_fast_text_names_unstarted_targets(servers: Servers, tmp_path: Path) -> None:
    config = inventory(servers.get(), ["bad", *names(2)])
    args = write_project(tmp_path, config, shell("Fail", "exit 3"))
    result = preflight(tmp_path, *args, "--fail-fast", "--concurrency", "1")
    assert result.code == 1
    last = result.out.splitlines()[-1]
    assert last.endswith("exit 1")
    assert "2 not started" in last
    assert [line for line in result.out.splitlines() if "web-001" in line]
