"""The expensive tests of ``../test_sync.py``."""

import pytest

from tests.support.become_fixtures import BecomeSandbox, become_skip_reason
from tests.support.folders import read_tree, write_tree


@pytest.mark.skipif(bool(become_skip_reason()), reason="needs sudo")
def test_become_on_the_local_machine(tmp_path):
    sandbox, out = BecomeSandbox(tmp_path, "free"), tmp_path / "out"
    write_tree(sandbox.folder, {"preflight.yml": b"{}", "films/a": b"1", "films/b": b"2"})
    sandbox.write(f"tasks: [{{name: Films, become: true, sync: {{src: films, dest: {out}}}}}]")
    outcome = sandbox.run("apply", "site.yml", "-t", "localhost")
    assert outcome.code == 0, outcome
    assert read_tree(out) == {"a": b"1", "b": b"2"}
    assert (out / "a").stat().st_uid == 0
