"""Exit code 0 means that every change took effect, even with concurrent tasks."""

import json

import pytest

from tests.support.command import environment, preflight
from tests.support.fleet import shell


@pytest.fixture
def run(tmp_path):
    def run(*tasks, hosts="a", args=("apply",), code=0, config=None, **env):
        local = {"inventory": {"hosts": [{"name": name, "transport": "local"} for name in hosts]}}
        (tmp_path / "preflight.yml").write_text(json.dumps(config or local))
        (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
        result = preflight(
            tmp_path, *args, "site.yml", "--output", "json", env=environment(tmp_path, **env)
        )
        assert result.code == code, result.out[-3000:] + result.err
        return [json.loads(line) for line in result.out.splitlines()]

    return run


def finished(events, kind="task"):
    return [event for event in events if event["type"] == f"{kind}_finished"]


def statuses(events, kind="task"):
    return [event["status"] for event in finished(events, kind)]


@pytest.mark.parametrize("when", ["films is defined", "films is defined and item.size > 1"])
def test_when_guards_a_loop_over_an_undefined_list(run, when):
    assert statuses(run(shell("loop", "false", when=when, for_each="{{ films }}"))) == ["skipped"]
