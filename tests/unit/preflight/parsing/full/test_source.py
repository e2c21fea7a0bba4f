"""The expensive tests of ``../test_source.py``."""

from __future__ import annotations

from preflight.parsing.source import parse_source


def test_inventory_of_100_000_hosts_is_within_the_limit():
    host = "- {name: pc%d, address: a, port: 22, groups: [a, b], vars: {a: 1, b: 2, c: 3}}\n"
    text = "hosts:\n" + "".join(host % number for number in range(100_000))
    assert len(parse_source("hosts.yml", text).data["hosts"]) == 100_000
