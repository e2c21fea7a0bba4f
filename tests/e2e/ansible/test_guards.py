"""The refusals of the plugin ``ansible`` for what the scan before the run cannot see."""

import pytest

from preflight_ansible import refusals

ACT = {"raw": "echo > THERE/acted"}
AFTER = {"raw": "echo > THERE/after"}
OTHER_CONNECTION = """
from ansible.plugins.connection import local
DOCUMENTATION = local.DOCUMENTATION
class Connection(local.Connection):
    transport = "other"
"""
REFUSED = {
    "delegate_to": ({**ACT, "delegate_to": "cms"}, refusals.delegation("cms")),
    "remote_user": ({**ACT, "remote_user": "plain"}, refusals.remote_user("plain", "free")),
    "ansible_host": ({**ACT, "vars": {"ansible_host": "localhost"}}, refusals.OTHER_ADDRESS),
    "connection": ({**ACT, "connection": "other"}, refusals.other_connection("other")),
    "synchronize": ({"synchronize": {"src": "a", "dest": "THERE"}}, refusals.SYNCHRONIZE),
    "pause": ({"pause": {"prompt": "Go on?"}}, refusals.PROMPT),
    "add_host": ({"add_host": {"name": "cms"}}, refusals.ADD_HOST),
}


@pytest.mark.full_except("delegate_to")
@pytest.mark.parametrize("case", REFUSED)
def test_a_refused_task_ends_the_run_even_if_the_role_ignores_errors(site, case):
    task, message = REFUSED[case]
    site.write("library/synchronize.py", "")  # ansible-core has none; the guard goes by the name
    site.write("connection_plugins/other.py", OTHER_CONNECTION)
    site.hidden_role({"name": "Bad", **task, "ignore_errors": True}, AFTER)
    error = site.results(code=1)[0]["error"]
    assert error == f"web : Bad ({site.outside}/hidden.yml:1): {message}"
    assert site.made() == {}
    assert not site.processes()
