"""The expensive tests of ``../test_tags.py``."""

import json
import subprocess
import sys

from tests.support import ansible_templates
from tests.unit.preflight.templating.test_tags import FINAL_NEWLINES


def test_ansible_gives_the_same_final_newlines():
    job = json.dumps({"vars": {"on": True}, "templates": list(FINAL_NEWLINES)})
    command = [sys.executable, ansible_templates.__file__]
    done = subprocess.run(command, input=job, capture_output=True, text=True, check=True)
    assert json.loads(done.stdout) == list(FINAL_NEWLINES.values())
