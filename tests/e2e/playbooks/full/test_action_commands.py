"""The expensive tests of ``../test_action_commands.py``."""

from __future__ import annotations

from pathlib import Path

from tests.e2e.playbooks.test_action_commands import server as server
from tests.support.command import preflight
from tests.support.git_server import GitServer


def test_apply_fetches_and_then_works_without_a_network(server: GitServer, tmp_path: Path) -> None:
    ref = f"{server.host}/org/repo/a@v1"
    for command in (["validate"], ["plan"], ["state", "diff"]):
        refused = preflight(tmp_path, *command, "play.yml")
        assert refused.code == 2
        assert f"{ref} has not been fetched: run preflight action fetch {ref}" in refused.err
    assert server.requests == []
    result = preflight(tmp_path, "apply", "play.yml")
    assert result.code == 0, result.err
    assert f"fetching {ref}\nfetched {ref}: " in result.err
    assert (tmp_path / "made").read_text() == "hello"
    server.requests.clear()
    for command in ("validate", "plan", "check", "apply"):
        again = preflight(tmp_path, command, "play.yml")
        assert (again.code, "fetch" in again.err) == (0, False)
    assert server.requests == []
