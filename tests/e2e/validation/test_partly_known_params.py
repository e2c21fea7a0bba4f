"""Validation of a task that has a param which only the run can render."""

from tests.support.site import Site

OWN_PATH = "{{ inventory_hostname }}-own"


def test_none_does_not_omit_a_safeguard(tmp_path):
    site = Site(tmp_path)
    site.playbook({"file": {"dest": OWN_PATH, "content": "x", "create_only": "{{ none }}"}})
    assert "create_only must be" in site.apply(code=2)
