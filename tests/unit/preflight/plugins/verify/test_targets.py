"""Shell simulation in the in-memory target."""

from __future__ import annotations

import pytest

from preflight.plugins.verify.targets import Answer, LocalTarget, MemoryTarget, OperationError


def run(target: MemoryTarget, script: str) -> object:
    return target.perform("run_command", {"script": script})["exit_code"]


def test_simulates_directories() -> None:
    target = MemoryTarget({"/srv/a/file": b"x"})
    assert run(target, "mkdir -p /srv/b '/srv/c d/'\n") == 0
    for folder in ("/srv", "/srv/a", "/srv/b/", "'/srv/c d'"):
        assert run(target, f"test -d {folder}") == run(target, f"[ -e {folder} ]") == 0
        assert run(target, f"test -f {folder}") == 1
    assert run(target, "test -d /srv/a/file") == run(target, "test -d /sr") == 1
    assert run(target, "rm -rf /srv/a /srv/b") == 0
    assert run(target, "test -d /srv/a") == run(target, "test -e /srv/b") == 1
    assert list(target.state()) == ["/srv/c d/"]
    assert not target.unsimulated


def test_cat_says_that_a_file_is_missing() -> None:
    target = MemoryTarget({"/a": b"x"})
    assert target.perform("run_command", {"script": "LC_ALL=C cat /a"})["stdout"] == "x"
    missing = target.perform("run_command", {"script": "LC_ALL=C cat /b"})
    assert (missing["exit_code"], missing["stderr"]) == (1, "cat: /b: No such file or directory\n")
    assert not target.unsimulated


@pytest.mark.parametrize(
    "script", ["mkdir /a && mkdir /b", "rm /a; true", "mv /srv /other", "test -s /a", "stat /a"]
)
def test_records_unsupported_scripts(script: str) -> None:
    target = MemoryTarget({"/srv/a": b"x", "/a": b"y"})
    assert run(target, script) == 0
    assert target.unsimulated == script
    assert target.state() == {"/srv/a": b"x", "/a": b"y"}


@pytest.mark.parametrize("method", ["run_command", "get_file"])
def test_nul_fails_a_local_operation(method: str) -> None:
    with pytest.raises(OperationError, match="null"):
        LocalTarget().perform(method, {"script": "\0", "path": "\0"})


def test_canned_result_can_depend_on_an_earlier_script() -> None:
    up = Answer(match="is-active", after="start player")
    target = MemoryTarget(answers=[up, Answer(match="is-active", exit_code=3), Answer(match="sta")])
    for _ in range(2):
        assert run(target, "systemctl is-active player") == 3
        assert run(target, "systemctl start player") == 0
        assert run(target, "systemctl is-active player") == 0
        target.reset()
    assert not target.unsimulated
