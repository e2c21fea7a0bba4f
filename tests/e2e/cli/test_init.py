"""The safeguards of a project from ``init``."""

import re

import yaml

from tests.support.command import preflight
from tests.support.pages import ROOT, blocks
from tests.support.tutorial import write_block


def test_first_apply_passes_and_a_bad_change_stops_at_one_machine(tmp_path):
    preflight(tmp_path, "init")
    with (tmp_path / "preflight.yml").open("a") as config:
        for name in "abc":
            variables = f"{{content_folder: {tmp_path / name}}}"
            config.write(f"    - {{name: {name}, transport: local, vars: {variables}}}\n")
    for command in (["apply", "site.yml"], ["status", "--exit-code"], ["watch"]):
        outcome = preflight(tmp_path, *command)
        assert outcome.code == 0, outcome

    with (tmp_path / "site.yml").open("a") as playbook:
        playbook.write('  - file: {dest: "{{ content_folder }}/welcome.txt", ensure: absent}\n')
    assert preflight(tmp_path, "apply", "site.yml").code == 1
    assert [name for name in "abc" if (tmp_path / name / "welcome.txt").exists()] == ["b", "c"]


def test_example_has_the_same_errors(tmp_path):
    preflight(tmp_path, "init", "small")
    preflight(tmp_path, "init", "--example", "museum")
    first, second = (yaml.safe_load(file.read_text()) for file in tmp_path.glob("*/preflight.yml"))
    assert first["warnings"] == second["warnings"]


def test_a_file_named_hosts_gets_a_hint_that_works(tmp_path):
    assert "hosts_file" not in preflight(tmp_path, "init", "empty").out
    (tmp_path / "hosts").write_text("[kiosks]\nlobby ansible_host=127.0.0.1\n")
    assert "'hosts_file: hosts'" in preflight(tmp_path, "init").out
    assert "lobby" not in preflight(tmp_path, "inventory", "list").out
    config = tmp_path / "preflight.yml"
    config.write_text(config.read_text().replace("# hosts_file", "hosts_file"))
    assert "lobby" in preflight(tmp_path, "inventory", "list").out


def test_project_of_the_readme_is_valid_with_a_stored_password(tmp_path):
    preflight(tmp_path, "init")
    hosts, playbook = blocks("README.md", "yaml")
    login, sudo = re.findall(r"`([^`]+secret:login}?)`", (ROOT / "README.md").read_text("utf-8"))
    write_block(tmp_path, re.sub(r"192[.\d]+", f"127.0.0.1, {login}, {sudo}", hosts))
    write_block(tmp_path, playbook)
    preflight(tmp_path, "secret", "encrypt", "login", "--from-stdin", stdin="rosebud")
    outcome = preflight(tmp_path, "validate", "--strict", "site.yml")
    assert (outcome.code, "targets 3" in outcome.out) == (0, True), outcome
