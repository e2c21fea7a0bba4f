"""The expensive tests of ``../test_init.py``."""

import subprocess

import yaml

from tests.support.command import environment, preflight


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


def test_first_apply_passes_and_a_bad_change_stops_at_one_machine(tmp_path):
    env = environment(tmp_path, HOME=str(tmp_path))
    preflight(tmp_path, "init")
    with (tmp_path / "preflight.yml").open("a") as config:
        for name in "abc":
            variables = f"{{content_folder: {tmp_path / name}}}"
            config.write(f"    - {{name: {name}, transport: local, vars: {variables}}}\n")
    for command in (["apply", "site.yml", "--soak=0"], ["status", "--exit-code"], ["watch"]):
        outcome = preflight(tmp_path, *command, env=env)
        assert outcome.code == 0, outcome

    with (tmp_path / "site.yml").open("a") as playbook:
        playbook.write('  - file: {dest: "{{ content_folder }}/welcome.txt", ensure: absent}\n')
        playbook.write('  - file: {dest: "{{ home }}/out-of-order", content: ""}\n')
    halted = preflight(tmp_path, "apply", "site.yml", "-e", "greeting=Hi", "--soak=0", env=env)
    assert halted.code == 1
    assert "If a value of -e caused the halt" in halted.out
    assert [name for name in "abc" if (tmp_path / name / "welcome.txt").exists()] == ["b", "c"]


def git(folder, *args):
    subprocess.run(["git", "-C", folder, *args], check=True, capture_output=True)


def test_a_checkout_on_windows_has_the_same_bytes(tmp_path):
    git(tmp_path, "init")
    preflight(tmp_path, "init")
    git(tmp_path, "add", ".")
    git(tmp_path, "-c", "core.autocrlf=true", "checkout-index", "--all", "--prefix=windows/")
    assert (tmp_path / "windows/site.yml").read_bytes() == (tmp_path / "site.yml").read_bytes()


def test_line_ends_of_existing_work_are_left_alone(tmp_path):
    git(tmp_path, "init")
    for name in ("tracked/page", "untracked/page", "old/preflight.yml", "own/.gitattributes"):
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).touch()
    git(tmp_path, "add", "tracked")
    for name in ("tracked", "untracked", "old", "own", "new"):
        assert preflight(tmp_path, "init", name).code == 0
    written = {file.parent.name for file in tmp_path.glob("*/.gitattributes") if file.read_text()}
    assert written == {"untracked", "new"}
