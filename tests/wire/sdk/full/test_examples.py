"""The expensive tests of ``../test_examples.py``."""

from __future__ import annotations

import base64
import subprocess
import time
from pathlib import Path

import pytest

from tests.support.fake_host import FakeHost, Frame, members
from tests.support.processes import alive
from tests.support.waiting import TIMEOUT_S, wait_until
from tests.wire.sdk.conftest import PLUGINS
from tests.wire.sdk.test_examples import lines_until_answer, start_probe
from tests.wire.sdk.test_examples import probe as probe
from tests.wire.sdk.test_handshake import error_of


@pytest.mark.parametrize(
    "name", sorted(path.name for path in PLUGINS.glob("preflight-plugin-*")), ids=str
)
def test_example_is_an_executable_that_reports_its_files_name(
    name: str, tmp_path: Path, plugin_env: dict[str, str]
) -> None:
    env = {key: plugin_env[key] for key in ("PATH", "PYTHONPYCACHEPREFIX")}
    with FakeHost([str(PLUGINS / name)], env=env, cwd=tmp_path) as host:
        result = members(host.initialize()["result"])
        assert result["name"] == name.removeprefix("preflight-plugin-")
        host.check(2, nonsense=1)
        assert "unknown params: nonsense" in str(host.frame()["result"])
        host.close_stdin()
        assert host.wait() == 0


def test_polite_probe_cleans_up_immediately(probe: FakeHost) -> None:
    op = start_probe(probe, "polite", 300)
    probe.cancel()
    cancel = probe.frames_until(lambda frame: frame["method"] == "cancel")[-1]
    assert cancel["params"] == {"id": op["id"]}
    lines, answer = lines_until_answer(probe)
    assert lines == ["cleaned up"]
    assert error_of(answer)[0] == -32800


def test_late_probe_cleans_up_slowly(probe: FakeHost) -> None:
    start_probe(probe, "late", 300)
    started = time.monotonic()
    probe.cancel()
    lines, answer = lines_until_answer(probe)
    assert time.monotonic() - started > 1.4
    assert lines == ["cancel noticed: cleaning up for 1.5 s", "cleaned up"]
    assert error_of(answer)[0] == -32800


def test_stubborn_probe_continues_until_it_is_killed(probe: FakeHost) -> None:
    start_probe(probe, "stubborn", 300)
    probe.cancel()
    probe.out.wait_for(b"cancel noticed and ignored")
    assert [f["method"] for f in probe.fence() if "probing:" not in str(f)] == ["cancel", "output"]
    assert probe.process.poll() is None


@pytest.mark.parametrize(
    ("args", "text"),
    [
        ({"mode": "rude"}, "mode must be one of polite, late, stubborn, not 'rude'"),
        ({"mode": []}, "mode must be one of"),
        ({"seconds": "3"}, "seconds must be a number, not '3'"),
        ({"seconds": True}, "seconds must be a number, not True"),
        ({"seconds": -1}, "seconds must be at least 0, not -1"),
        ({"seconds": 1e9}, "seconds must be at most 3600"),
    ],
)
def test_probe_reports_invalid_params(probe: FakeHost, args: dict[str, object], text: str) -> None:
    for key, method in ((2, "check"), (3, "apply")):
        probe.request(key, method, {"args": args})
        assert text in str(probe.frame()["result"])


def test_probe_script_terminates_its_child(probe: FakeHost) -> None:
    params = members(start_probe(probe, "polite", 60)["params"])
    with subprocess.Popen(
        ["sh", "-c", str(params["script"])], stdout=subprocess.PIPE, start_new_session=True
    ) as shell:
        assert shell.stdout is not None
        text = shell.stdout.readline().split()
        assert int(text[2].rstrip(b",")) == shell.pid
        child = int(text[4])
        assert alive(child)
        shell.terminate()
        assert shell.wait(TIMEOUT_S) == 143
    wait_until(lambda: not alive(child))


def test_signage_sync_works_over_the_wire(tmp_path: Path, plugin_env: dict[str, str]) -> None:
    source, dest = tmp_path / "source", tmp_path / "dest"
    source.mkdir()
    (source / "menu.txt").write_bytes(b"new")
    with FakeHost([str(PLUGINS / "preflight-plugin-signage_sync")], env=plugin_env) as host:
        host.initialize()
        host.request(2, "apply", {"args": {"source": str(source), "dest": str(dest)}})
        while "method" in (frame := host.frame()):
            serve_operation(host, frame)
    assert frame["result"] == {"message": "1 to send, 0 to remove, 0 unchanged"}
    assert [(path.name, path.read_bytes()) for path in dest.iterdir()] == [("menu.txt", b"new")]


def serve_operation(host: FakeHost, frame: Frame) -> None:
    """Serve operations with this machine's shell and files."""
    params = members(frame["params"])
    if frame["method"] == "run_command":
        script = ["sh", "-c", str(params["script"])]
        completed = subprocess.run(script, capture_output=True, encoding="utf-8", check=False)
        host.finish_command(frame, completed.stdout, exit_code=completed.returncode)
    elif frame["method"] == "put_file":
        Path(str(params["path"])).write_bytes(base64.b64decode(str(params["data"])))
        host.answer(frame, {})
