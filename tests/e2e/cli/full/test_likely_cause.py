"""The expensive tests of ``../test_likely_cause.py``."""

import json

from tests.e2e.cli.test_likely_cause import SCRIPT, events_of
from tests.e2e.cli.test_likely_cause import project as project
from tests.support.command import preflight


def test_a_health_check_gives_the_cause(project):
    check = {"name": "Alive", "shell": {"script": SCRIPT}}
    playbook = {"tasks": [{"shell": {"cmd": "true"}}], "health": [check]}
    (project / "site.yml").write_text(json.dumps(playbook))
    done = preflight(project, "apply", "site.yml", "--output", "json")
    assert events_of(done, "health_checked")[-1]["cause"].startswith("Error: no licence (")
