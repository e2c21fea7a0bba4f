"""A handler runs when a task that ``--tags`` selects triggers it."""

import pytest

from tests.support.site import Site, sh

TASKS = {"config": ["config"], "films": ["films"], "motd": []}
# The triggers and the tags of each handler.
HANDLERS = {
    "reload": (["config"], []),
    "restart": (["config", "motd"], ["restart"]),
    "announce": (["restart"], []),
    "rescan": (["films"], ["config"]),
    "greet": (["motd"], []),
}


def log_command(site, name):
    return f"echo {name} >>{site.folder}/log"


def take_log(site):
    names = (site.read("log") or "").split()
    site.write("log", "")
    return names


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    tasks = [
        {"name": name, "tags": tags, "file": {"dest": f"{tmp_path}/{name}", "content": "new"}}
        for name, tags in TASKS.items()
    ]
    handlers = [
        {"name": name, "tags": tags, "on_change": triggers, **sh(log_command(site, name))}
        for name, (triggers, tags) in HANDLERS.items()
    ]
    site.playbook(*tasks, *handlers)
    return site


def test_skip_tags_holds_a_handler_back_until_the_next_apply(site):
    assert "on_change_not_run" in site.apply("--tags", "config", "--skip-tags", "restart")
    assert take_log(site) == ["reload"]
    site.apply("--tags", "config")
    assert take_log(site) == ["restart", "announce"]
