"""A halt can reach a machine during its turn, while it waits for another to try a change."""

import json

from tests.support.site import Site, sh

ASK = {"name": "Ask", **sh("true"), "register": "asked", "changed_when": False}
NOTE = {"name": "Note", "file": {"dest": "{{ target.name }}.note", "content": "x"}}
# The first check cannot foresee this change, so b and c begin together, and one of them waits.
WRITE = {
    "name": "Write",
    "file": {"dest": "{{ target.name }}", "content": "{{ value }}\n"},
    "when": "not asked.stdout and target.name != 'a'",
    "barrier": True,
}
LAST = {"name": "Last", "file": {"dest": "{{ target.name }}.last", "content": "x"}}
LOOK = {"name": "Look", "shell": {"script": "! grep -q bad {{ target.name }}"}}


def halt(folder, *tasks, flags=()):
    """Return the site, the output, and the names of the broken and of the waiting machine."""
    site = Site(folder)
    site.targets("a", "b", "c")
    rollout = {"waves": [1, "rest"], "soak": "1ms"}
    site.playbook(*tasks, health=[LOOK], vars={"value": "bad"}, rollout=rollout)
    output = site.apply(*flags, code=1)
    broken, waiting = ("b", "c") if site.read("b") else ("c", "b")
    assert (site.read(waiting), site.read(f"{waiting}.last")) == (None, None)
    return site, output, broken, waiting


def events_of(site, target, kind):
    lines = site.run("replay", "--output", "json", code=1).splitlines()
    events = (json.loads(line) for line in lines)
    return [each for each in events if (each["type"], each.get("target")) == (kind, target)]


def test_machine_that_a_later_task_always_changes_has_failed(tmp_path):
    site, output, _, waiting = halt(tmp_path, ASK, WRITE, LAST, NOTE | {"always": True})
    assert "untouched" not in output
    assert "only some of its changes" in output
    assert events_of(site, waiting, "target_finished")[0]["status"] == "failed"
