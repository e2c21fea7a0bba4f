"""Advice for a param of Ansible is true for the value that the task gives it."""

import re

from tests.support.site import Site


def test_first_remedy_for_an_ambiguous_line_keeps_the_other_match(tmp_path):
    site = Site(tmp_path)
    params = {"path": "a", "regex": "^port", "line": "port=2"}
    site.write("a", "port_range=1\nport=1\n")
    site.playbook({"file_line": params})
    remedy = re.findall(r"match: (\w+)", " ".join(site.apply().split()))[0]
    site.playbook({"file_line": params | {"match": remedy}})
    assert "ambiguous_line" not in site.apply()
    assert site.read("a") == "port_range=1\nport=2\n"
