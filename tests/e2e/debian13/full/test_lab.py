"""The machines of the Debian 13 lab are separate from each other, and from the network."""

import pytest

from tests.support.command import preflight
from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory

pytestmark = pytest.mark.timeout(TIMEOUT_S)


def test_machines_have_their_own_tools_and_no_network(tmp_path):
    with Debian13(tmp_path / "a", rust_tools=True) as rust, Debian13(tmp_path / "b") as gnu:
        write_inventory(tmp_path, rust=rust, gnu=gnu)
        outcome = preflight(tmp_path, "exec", "-t", "rust", "--become", "--", "touch", "/seen")
        assert outcome.code == 0, outcome
        assert (rust.root / "seen").exists()
        assert not (gnu.root / "seen").exists()
        assert gnu.run("ip -brief link show up | cut -d' ' -f1") == "lo"
        assert "sudo-rs" in rust.run("sudo --version 2>&1")
        assert "GNU" not in rust.run("dd --version")
        assert "GNU" in gnu.run("dd --version")
    assert not rust.root.exists()
