"""The expensive tests of ``../test_state_commands.py``."""

import json

import pytest

from tests.e2e.state.test_state_commands import preflight as preflight
from tests.e2e.state.test_state_commands import verdicts


@pytest.mark.parametrize("loop", [{}, {"for_each": [1, 2]}])
def test_task_that_a_result_has_skipped_is_listed_only_after_an_edit(preflight, tmp_path, loop):
    probe = {"shell": {"cmd": "echo", "args": ["x11"]}, "register": "found"}
    file = {"dest": f"{tmp_path}/a", "content": "{{ wanted }}"}
    task = {"name": "Start", "when": "found.stdout == wanted", "file": file, **loop}
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [probe, task]}))

    def diff(wanted):
        outcome = preflight("state", "diff", "site.yml", "--output=json", "-e", f"wanted={wanted}")
        return [verdict for _, verdict, _ in verdicts(outcome)]

    for applied, edited, verdict in (
        ("sway", "x11", "new"),
        ("x11", "sway", "changed"),
        ("sway", "cage", "changed"),
    ):
        assert preflight("apply", "site.yml", "-e", f"wanted={applied}")[0] == 0
        assert (diff(applied), diff(edited)) == ([], [verdict])
