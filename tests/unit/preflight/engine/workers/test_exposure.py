"""Which routes to a cluster's worker expose a secret. No address is contacted."""

import pytest

from preflight.engine.workers import exposure

HERE, THERE, ELSEWHERE = "127.0.0.1:1", "192.0.2.1:1", "192.0.2.2:1"


@pytest.mark.parametrize(
    ("scheduler", "node", "hop"),
    [
        (f"tcp://{HERE}", "tcp://localhost:2", ""),
        (f"tcp://{HERE}", f"tcp://{THERE}", f"tcp://{THERE}"),
        (THERE, f"tcp://{HERE}", THERE),
        (f"tls://{THERE}", f"tls://{ELSEWHERE}", ""),
        (f"tls://{THERE}", f"tcp://{THERE}", ""),
        (f"tls://{THERE}", f"tcp://{ELSEWHERE}", f"tcp://{ELSEWHERE}"),
    ],
)
def test_each_hop_between_computers_needs_tls(scheduler, node, hop):
    assert exposure.unencrypted_hop(scheduler, node) == hop
