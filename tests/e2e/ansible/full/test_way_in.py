"""The expensive tests of ``../test_way_in.py``."""

from tests.support.pages import blocks


def test_example_of_the_reference_registers_a_result(site):
    (example,) = (it for it in blocks("docs/reference/ansible-plugin.md", "yaml") if "logs" in it)
    site.write("site.yml", "tasks:\n" + example.replace("/var/log/player", "THERE"))
    assert "0 old logs" in site.run("apply", "site.yml")
