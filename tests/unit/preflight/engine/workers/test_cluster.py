"""Target assignment, the relay and TLS errors of a cluster."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight import __version__
from preflight.engine.workers import relay
from preflight.engine.workers.cluster import assign_by_site, connect, site_warnings
from preflight.errors import ConfigError
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.hosts import Host
from tests.support.wsman.tls import Authority


def plans(**sites: str) -> list[TargetPlan]:
    return [
        TargetPlan(host=Host(name=name), vars={"site": site} if site else {}, tasks=[])
        for name, site in sites.items()
    ]


@pytest.mark.parametrize(
    ("resources", "expected"),
    [
        ({"one": [], "two": []}, {"one": "abc", "two": "abc"}),
        ({"one": ["berlin"], "two": []}, {"one": "a", "two": "bc"}),
        ({"one": ["berlin"], "two": ["bonn", "GPU"]}, {"one": "ac", "two": "bc"}),
        ({"one": ["paris"], "two": []}, {"two": "abc"}),
    ],
)
def test_a_target_goes_to_its_site(
    resources: dict[str, list[str]], expected: dict[str, str]
) -> None:
    assigned = assign_by_site(plans(a="berlin", b="bonn", c=""), resources)
    assert {
        node: "".join(plan.host.name for plan in node_plans)
        for node, node_plans in assigned.items()
    } == expected


@pytest.mark.parametrize(
    ("version", "folder", "message"),
    [
        ("0.0.1", "/", "but the run needs 0.0.1"),
        (__version__, "/nowhere", "folder /nowhere not found"),
    ],
)
async def test_incompatible_machine_reports_the_reason(
    version: str, folder: str, message: str
) -> None:
    assert message in await relay.begin("x", version, folder, 1.0)
    assert await relay.receive("x") is None


async def test_error_names_each_invalid_certificate(tmp_path: Path) -> None:
    pytest.importorskip("distributed")
    import dask

    authority = Authority(tmp_path)
    certificate, key = map(str, authority.certificate("dask"))
    _, other = authority.certificate("other")
    gone = str(tmp_path / "gone")
    valid: dict[str, str | None] = {
        "ca-file": str(authority.file),
        "client.cert": certificate,
        "client.key": key,
    }
    for invalid, message in (
        ({"ca-file": None}, "set distributed.comm.tls.ca-file .* DASK_.*__TLS__CA_FILE$"),
        ({"client.cert": None}, "set distributed.comm.tls.client.cert .*__TLS__CLIENT__CERT$"),
        ({"client.cert": gone}, f"tls.client.cert: {gone}: No such file"),
        ({"client.key": str(other)}, "can't be used: .*mismatch"),
    ):
        settings = {
            f"distributed.comm.tls.{name}": value for name, value in (valid | invalid).items()
        }
        with dask.config.set(settings), pytest.raises(ConfigError, match=message):
            async with connect("tls://127.0.0.1:1"):
                pass


def test_a_site_that_falls_to_another_sites_worker_is_warned_about() -> None:
    targets = plans(a="berlin", b="Berlin", c="Berlin", d="")
    (warning,) = site_warnings(targets, {"w1": {"berlin"}, "w2": {"paris"}})
    assert "'Berlin'" in warning.text
    assert "from berlin, paris" in warning.text
    assert site_warnings(targets, {"w1": {"berlin"}, "general": set()}) == []
