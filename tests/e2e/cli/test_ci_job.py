"""Quiet output, machine-readable reports and exit codes for CI jobs."""

import xml.etree.ElementTree as ET
from functools import partial

import pytest

from tests.support.command import environment
from tests.support.command import preflight as run_preflight
from tests.support.command import preflight as run_with_env

SITE = """
tasks:
  - name: Good
    id: good
    file: {dest: out, content: x}
  - name: "Bad <&> \\x01"
    id: bad
    shell: {cmd: sh, args: [-c, "echo words; exit 3"]}
"""


@pytest.fixture
def preflight(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: ci\n")
    (tmp_path / "site.yml").write_text(SITE.replace("dest: out", f"dest: {tmp_path}/out"))

    return partial(run_preflight, tmp_path)


def test_junit_names_every_failed_item(preflight, tmp_path):
    task = "{for_each: [one, two, ok], shell: {script: 'echo out {{item}}; [ {{item}} = ok ]'}}"
    (tmp_path / "site.yml").write_text(f"tasks: [{task}]\n")
    root = ET.fromstring(preflight("apply", "site.yml", "--output", "junit").out)
    text = next(root.iter("failure")).text
    assert "item one: " in text
    assert "item two: " in text
    assert "\nout one\n" in text
    assert "out ok" not in text


def test_junit_reports_configuration_errors(preflight, tmp_path):
    (tmp_path / "site.yml").write_text("tasks:\n  - name: x\n    fil: {dest: /a}\n  - shel: {}\n")
    result = preflight("apply", "site.yml", "--output", "junit")
    root = ET.fromstring(result.out)
    assert (result.code, root.get("tests"), root.get("errors")) == (2, "2", "2")
    assert len({case.get("name") for case in root.iter("testcase")}) == 2
    assert "site.yml:3:5" in next(root.iter("error")).get("message")


def test_markdown_reports_configuration_errors(preflight, tmp_path):
    (tmp_path / "site.yml").write_text("tasks:\n  - name: x\n    fil: {dest: /a}\n")
    result = preflight("check", "site.yml", "--output", "markdown")
    assert result.code == 2
    assert result.out.startswith("**not checked**\n\n- site\\.yml\\:3\\:5\\: ")


def test_github_paths_are_relative_to_the_workspace(tmp_path):
    (tmp_path / "infra").mkdir()
    (tmp_path / "infra/preflight.yml").touch()
    (tmp_path / "infra/a.yml").write_text("tasks: [{fil: {}}]\n")
    env = environment(tmp_path, GITHUB_WORKSPACE=str(tmp_path))
    result = run_with_env(tmp_path / "infra", "validate", "a.yml", "--output", "github", env=env)
    assert result.out.startswith("::error file=infra/a.yml,line=1,")
