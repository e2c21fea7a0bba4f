"""The expensive tests of ``../test_partly_known_params.py``."""

import pytest

from tests.e2e.validation.test_partly_known_params import OWN_PATH
from tests.support.site import Site


@pytest.mark.parametrize(
    ("task", "problem"),
    [
        ({"sync": {"src": "app", "dest": OWN_PATH, "mode": 999}}, "got 999"),
        ({"download": {"url": "http://127.0.0.1/a", "dest": OWN_PATH, "mode": 999}}, "got 999"),
        ({"file": {"dest": "a", "validate": ["cat", OWN_PATH, "%s"], "mode": 999}}, "got 999"),
    ],
)
def test_unknown_param_does_not_hide_a_bad_mode(tmp_path, task, problem):
    site = Site(tmp_path)
    site.write("app/a", "a")
    site.playbook({"file": {"dest": str(tmp_path / "first"), "content": "x"}}, task)
    assert problem in site.apply(code=2)
    assert site.read("first") is None


def test_none_omits_an_optional_param(tmp_path):
    site = Site(tmp_path)
    site.write("here-own", "old\n")
    params = {"line": "{{ item.line }}", "ensure": "{{ item.ensure | default(none) }}"}
    items = [{"line": "new"}, {"line": "old", "ensure": "absent"}]
    site.playbook({"for_each": items, "file_line": {"path": f"{tmp_path}/{OWN_PATH}", **params}})
    site.apply()
    assert site.read("here-own") == "new\n"
