"""The safeguards of a project from ``init``."""

import re
import subprocess

from tests.support.command import environment, preflight
from tests.support.pages import ROOT, blocks
from tests.support.tutorial import write_block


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


def test_project_of_the_readme_is_valid_with_a_stored_password(tmp_path):
    preflight(tmp_path, "init")
    hosts, playbook = blocks("README.md", "yaml")[:2]
    login, sudo = re.findall(r"`([^`]+secret:login}?)`", (ROOT / "README.md").read_text("utf-8"))
    write_block(tmp_path, re.sub(r"192[.\d]+", f"127.0.0.1, {login}, {sudo}", hosts))
    write_block(tmp_path, playbook)
    (tmp_path / "site").mkdir()
    (tmp_path / "site/index.html").touch()
    preflight(tmp_path, "secret", "encrypt", "login", "--from-stdin", stdin="rosebud")
    outcome = preflight(tmp_path, "validate", "--strict", "site.yml")
    assert (outcome.code, "targets 3" in outcome.out) == (0, True), outcome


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
