"""The expensive tests of ``../test_init.py``."""

import yaml

from tests.support.command import preflight


def test_health_check_needs_neither_the_sample_tasks_nor_their_variables(tmp_path):
    preflight(tmp_path, "init")
    site = tmp_path / "site.yml"
    own = f"  - {{tags: [mine], file: {{dest: {tmp_path}/mine, content: hi}}}}\n"
    site.write_text(site.read_text() + own)
    assert preflight(tmp_path, "apply", "site.yml", "--tags", "mine", "--soak=0").code == 0
    site.write_text(site.read_text().partition("\ntasks:")[0] + f"\ntasks:\n{own}")
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    for command in (["apply", "--soak=0"], ["health"]):
        assert preflight(tmp_path, *command, "site.yml").code == 0


def test_new_projects_keep_the_default_levels_of_warnings(tmp_path):
    preflight(tmp_path, "init", "small")
    preflight(tmp_path, "init", "--example", "museum")
    first, second = (yaml.safe_load(file.read_text()) for file in tmp_path.glob("*/preflight.yml"))
    assert ("warnings" in first, "warnings" in second) == (False, False)


def test_a_file_named_hosts_gets_a_hint_that_works(tmp_path):
    assert "hosts_file" not in preflight(tmp_path, "init", "empty").out
    (tmp_path / "hosts").write_text("[kiosks]\nlobby ansible_host=127.0.0.1\n")
    assert "'hosts_file: hosts'" in preflight(tmp_path, "init").out
    assert "lobby" not in preflight(tmp_path, "inventory", "list").out
    config = tmp_path / "preflight.yml"
    config.write_text(config.read_text().replace("# hosts_file", "hosts_file"))
    assert "lobby" in preflight(tmp_path, "inventory", "list").out
