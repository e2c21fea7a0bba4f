"""The expensive tests of ``../test_file_key.py``."""

import json

from tests.e2e.modules.test_file_key import site as site


def test_file_of_ten_megabytes(site):
    rest = "x" * 10**7
    site.write("a.json", json.dumps({"a": 1, "b": rest}))
    site.playbook({"file_key": {"path": "a.json", "values": {"a": 2}}})
    site.apply()
    assert json.loads(site.read("a.json")) == {"a": 2, "b": rest}
