"""The expensive tests of ``../test_plugin_info.py``."""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path

import pytest

from preflight_tui.views.plugins.schema_fields import fields_of
from tests.e2e.plugins.test_plugin_info import ROOT
from tests.support.command import preflight


@pytest.fixture
def project(tmp_path: Path) -> Path:
    shutil.copytree(
        ROOT / "plugins", tmp_path / "plugins", ignore=shutil.ignore_patterns("__pycache__")
    )
    return tmp_path


PARAMS = {
    "marker_file": [
        ("path", "string", True, "", "1 or more characters"),
        ("content", "string", False, '""', ""),
    ],
    "signage_sync": [
        ("source", "string", True, "", "1 or more characters"),
        ("dest", "string", True, "", "1 or more characters"),
    ],
    "slow_probe": [
        ("seconds", "number", False, "30", "0 to 3600"),
        ("mode", "string", False, '"polite"', 'one of "polite", "late", "stubborn"'),
    ],
}

CONFIGURED = """\
#!/usr/bin/env python3
from preflight_sdk import ApplyResult, CheckResult, serve

class Demo:
    name = "demo"
    version = "1"
    config_schema = {"properties": {"url": {"type": "string"}}, "required": ["url"]}

    def check(self, ctx, args, handle):
        return CheckResult(False)

    def apply(self, ctx, args, handle):
        return ApplyResult()

serve(Demo)
"""


def test_validate_lists_every_violation_with_its_pointer(project: Path) -> None:
    params = {"seconds": 4000, "mode": "rude", "more": 1}
    tasks = [
        {"name": "Wrong", "module": "slow_probe", "params": params},
        {"name": "Open", "module": "slow_probe", "params": {"seconds": "{{ vars.x }}"}},
        {"name": "Bare", "module": "marker_file"},
    ]
    (project / "site.yml").write_text(json.dumps({"vars": {"x": 1}, "tasks": tasks}))
    unknown = preflight(project, "validate", "site.yml")  # as in a CI job on a new machine
    assert (unknown.code, len(unknown.err.splitlines())) == (0, 2)
    assert "the params of slow_probe were not validated" in unknown.err
    assert preflight(project, "plugin", "list").code == 0  # so that the schemas are known
    for command in ("validate", "plan"):
        completed = preflight(project, command, "site.yml")
        assert (completed.code, completed.out) == (2, "")
        lines = completed.err.splitlines()
        assert len(lines) == 4
        for parts in ("at /seconds: 4000", "at /mode: 'rude'", "at /more: unknown"):
            assert [line for line in lines if "task 'Wrong': slow_probe:" in line and parts in line]
        assert [
            line
            for line in lines
            if "task 'Bare'" in line and "at /path: this required value is missing" in line
        ]


def test_info_shows_params_as_a_table(project: Path) -> None:
    shown = preflight(project, "plugin", "info", "slow_probe")
    assert shown.code == 0
    table = [re.split(r"  +", line) for line in shown.out.partition("\n\n")[2].splitlines()]
    assert table == [
        ["PARAMS", "TYPE", "REQUIRED", "DEFAULT", "CONSTRAINT", "DESCRIPTION"],
        ["seconds", "number", "no", "30", "0 to 3600", "the duration"],
        [
            *("mode", "string", "no", '"polite"'),
            'one of "polite", "late", "stubborn"',
            "the reaction to a cancel",
        ],
    ]


@pytest.mark.parametrize("name", PARAMS)
def test_json_schema_describes_every_param(project: Path, name: str) -> None:
    shown = preflight(project, "plugin", "info", name, "--output", "json")
    fields = fields_of(json.loads(shown.out)["plugins"][0]["params_schema"])
    assert [
        (field.name, field.type, field.required, field.default, field.constraint)
        for field in fields
    ] == PARAMS[name]
    assert all(field.description for field in fields)


def test_unusable_plugin_file_is_reported_with_a_hint(project: Path) -> None:
    plugin = project / "plugins" / "preflight-plugin-slow_probe"
    plugin.chmod(0o644)
    (project / "site.yml").write_text(
        json.dumps({"tasks": [{"name": "a", "module": "slow_probe"}]})
    )
    for parts in (["validate", "site.yml"], ["plugin", "info", "slow_probe"]):
        refused = preflight(project, *parts)
        assert refused.code == 2
        assert f"'slow_probe': {plugin}: not executable: chmod +x {plugin}" in refused.err
    (project / "below").mkdir()
    below = preflight(project / "below", "validate", "../site.yml")
    assert f"chmod +x {project}/plugins/preflight-plugin-slow_probe" in below.err


def test_list_reports_a_failure_in_one_line(project: Path) -> None:
    broken = project / "plugins" / "preflight-plugin-broken"
    broken.write_text("#!/usr/bin/env python3\nimport preflight_sdk\n1 / 0\n")
    broken.chmod(0o755)
    listed = preflight(project, "plugin", "list")
    assert (listed.code, len(listed.err.splitlines())) == (1, 1)
    assert listed.err.endswith("to initialize: ZeroDivisionError: division by zero\n")


def test_validate_checks_plugin_config(project: Path) -> None:
    plugin = project / "plugins" / "preflight-plugin-demo"
    plugin.write_text(CONFIGURED)
    plugin.chmod(0o755)
    plugins: dict[str, object] = {"demo": {"config": {"url": [5]}}}
    task = {"name": "One", "module": "demo", "when": "{{ facts.os.family != '' }}"}  # starts late
    site = {"plugins": plugins, "tasks": [task]}
    (project / "site.yml").write_text(json.dumps(site))
    failed = preflight(project, "apply", "site.yml")  # and from now on the schema is known
    assert (failed.code, "at /url: [5] is not of type 'string'" in failed.out) == (1, True)
    assert "SIGKILL" not in failed.out
    plugins["demos"] = {"config": {}}
    (project / "site.yml").write_text(json.dumps(site))
    completed = preflight(project, "validate", "site.yml")
    assert (completed.code, completed.out) == (2, "")
    assert completed.err.splitlines() == [
        "site.yml: plugins.demo.config: at /url: [5] is not of type 'string'",
        "site.yml: plugins: unknown plugin 'demos'; did you mean 'demo'?",
    ]
    plugins.clear()
    (project / "site.yml").write_text(json.dumps(site))
    completed = preflight(project, "validate", "site.yml")
    assert (
        completed.err == "site.yml: plugins.demo.config: at /url: this required value is missing\n"
    )


def test_finds_plugins_in_the_working_directory(project: Path) -> None:
    shown = preflight(
        project / "plugins", "plugin", "list", "--plugin-dir", ".", "--plugin-dir-only"
    )
    assert shown.code == 0
    assert shown.out.count(f"{project}/plugins/preflight-plugin-") == len((*PARAMS, "pjlink"))
