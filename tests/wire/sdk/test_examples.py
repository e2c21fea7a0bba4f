"""The example plugins as a host starts them: executables, with nothing installed."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.support.fake_host import FakeHost, Frame, members
from tests.wire.sdk.conftest import PLUGINS

if TYPE_CHECKING:
    from collections.abc import Iterator


@pytest.fixture
def probe(plugin_env: dict[str, str]) -> Iterator[FakeHost]:
    with FakeHost([str(PLUGINS / "preflight-plugin-slow_probe")], env=plugin_env) as host:
        host.initialize()
        yield host


def start_probe(host: FakeHost, mode: str, seconds: float) -> Frame:
    """Start an apply and return its run_command request."""
    host.request(2, "apply", {"args": {"mode": mode, "seconds": seconds}})
    assert host.frame()["params"] == {"line": f"probe starts: {seconds:g} s, {mode}"}
    return host.frames_until(lambda frame: frame["method"] == "run_command")[-1]


def lines_until_answer(host: FakeHost) -> tuple[list[str], Frame]:
    *rest, answer = host.until_answer(2)
    params = [members(f["params"]) for f in rest if f["method"] == "output"]
    return [str(p["line"]) for p in params if not str(p["line"]).startswith("probing:")], answer


def test_probe_reports_each_second_and_the_targets_output(probe: FakeHost) -> None:
    op = start_probe(probe, "polite", 1)
    probe.out.wait_for(b'"line":"probing: 1 s"')
    probe.finish_command(op, "probe: shell 7, child 8\n")
    lines, answer = lines_until_answer(probe)
    assert "probe: shell 7, child 8" in lines
    assert answer["result"] == {"message": "probed for 1 s"}
