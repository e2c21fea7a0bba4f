"""An error does not hide the warning that explains it, and `init` sets up a safe project."""

import json
import re

from tests.support.command import preflight

_USES = "tasks:\n  - debug: {msg: '{{ volume }}'}\n  - debug: {msg: 'at {{ volume }}'}\n"


def _group_vars(folder):
    (folder / "group_vars").mkdir()
    (folder / "group_vars/all.yml").write_text("volume: 3\n")
    (folder / "site.yml").write_text(_USES)


def test_undefined_name_appears_once_with_the_warning_that_explains_it(tmp_path):
    (tmp_path / "preflight.yml").write_text(
        "inventory: {hosts: [{name: pc, transport: local}]}\nwarnings: {vars_file_ignored: warn}"
    )
    _group_vars(tmp_path)
    result = preflight(tmp_path, "check", "site.yml")
    error, warning = result.err.splitlines()
    assert (result.code, "vars.volume is not defined" in error) == (2, True)
    assert re.fullmatch(r"warning: .*vars_dir \[vars_file_ignored\]", warning)
    out = preflight(tmp_path, "validate", "site.yml", "--output", "github").out
    assert [line.split()[0] for line in out.splitlines()] == ["::error", "::warning"]


def test_validate_lists_warnings_beside_both_kinds_of_error(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    tasks = '  - {file: {dest: a, content: "C:\\temp {vars.a}"}}\n'
    for playbook, errors in ((f"tasks:\n{tasks}", 1), (_USES + tasks, 2)):
        (tmp_path / "site.yml").write_text(playbook)
        report = json.loads(preflight(tmp_path, "validate", "site.yml", "--output", "json").out)
        assert len(report["errors"]) == errors
        assert [warning["code"] for warning in report["warnings"]] == ["template_not_rendered"]
