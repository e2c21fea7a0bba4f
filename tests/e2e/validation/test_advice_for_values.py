"""Following the advice of a refusal gives the result that the author meant."""

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request
from preflight.validation.lint import duplicate_addresses


@pytest.mark.parametrize(
    ("second", "is_duplicate"), [("port: 22", True), ("port: 2202", False), ("username: b", False)]
)
def test_jump_hosts_port_and_user_tell_two_sites_apart(tmp_path, second, is_duplicate):
    (tmp_path / "preflight.yml").write_text(
        "inventory:\n  hosts:\n"
        "    - {name: a, address: pc.invalid, jump: [{address: 127.0.0.1}]}\n"
        f"    - {{name: b, address: pc.invalid, jump: [{{address: 127.0.0.1, {second}}}]}}\n"
    )
    (tmp_path / "site.yml").write_text("tasks: []")
    hosts = prepare(Request(playbook=tmp_path / "site.yml")).project.hosts
    assert bool(list(duplicate_addresses(hosts))) is is_duplicate
