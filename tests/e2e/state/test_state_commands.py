"""The ``state show`` and ``state diff`` commands."""

import json
from functools import partial

import pytest

from tests.support.command import preflight as run_preflight


@pytest.fixture
def preflight(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: state\n")
    (tmp_path / "site.yml").write_text(
        "vars: {word: hi}\n"
        "tasks:\n"
        f'  - file: {{dest: {tmp_path}/a, content: "{{{{ vars.word }}}}"}}\n'
        "    name: Words\n"
    )

    return partial(run_preflight, tmp_path)


def test_damaged_files_do_not_hide_the_others(preflight, tmp_path):
    hosts = [{"name": name, "transport": "local"} for name in ("one", "two", "three")]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    assert preflight("apply", "site.yml")[0] == 0
    for name in ("one", "three"):
        (tmp_path / ".preflight/state" / name / "site.yml.json").write_text("{")
    code, shown, errors = preflight("state", "show")
    assert (code, "Words" in shown, errors.count("is damaged")) == (2, True, 2)
    code, shown, _ = preflight("state", "show", "--output", "json")
    assert (code, len(json.loads(shown)["errors"])) == (2, 2)
