"""Local ``become``: the installed command, run by an ordinary account with the real sudo."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.become_fixtures import BecomeSandbox, become_skip_reason

pytestmark = [
    pytest.mark.skipif(bool(become_skip_reason()), reason=become_skip_reason() or "-"),
]


def test_sudo_in_exec_points_to_become(tmp_path: Path) -> None:
    sandbox = BecomeSandbox(tmp_path, "asks")
    inventory = "inventory: {hosts: [{name: a, transport: local}]}"
    (sandbox.folder / "preflight.yml").write_text(inventory)
    outcome = sandbox.run("exec", "-t", "a", "--", "sudo", "id")
    assert outcome.code == 1
    assert "use exec --become" in outcome.out + outcome.err
