import subprocess

import pytest

from preflight.run.inputs.plugin_logins import PluginLogins, logins_of_run
from tests.support.folders import write_tree


@pytest.fixture
def project(tmp_path):
    subprocess.run(["git", "init", "-q", "--template=", tmp_path], check=True)
    (tmp_path / ".gitignore").write_text("token")
    write_tree(tmp_path / "museum", dict.fromkeys(("preflight.yml", "site.yml", "keys/token"), b""))
    return tmp_path / "museum"


@pytest.mark.parametrize(
    ("ignore", "name", "is_login"),
    [
        ("token", "keys/token", True),
        ("keys/", "keys/token", True),
        ("token\nsite.yml", "keys/token", True),
        ("token\npreflight.yml", "keys/token", True),
        ("*\n!*/\n!*.yml", "keys/token", True),
        ("other", "keys/token", False),
        ("keys", "keys", False),
        ("museum/", "keys/token", False),
        ("*", "keys/token", False),
    ],
)
def test_login_is_a_single_ignored_file(project, ignore, name, is_login):
    (project.parent / ".gitignore").write_text(ignore)
    assert PluginLogins(project / "site.yml").include(project / name) == is_login


def test_nothing_is_a_login_without_git(project, monkeypatch):
    monkeypatch.setenv("PATH", str(project))
    assert not PluginLogins(project / "site.yml").include(project / "keys/token")


def test_file_that_becomes_tracked_counts_from_the_next_run(project):
    playbook, token = project / "site.yml", project / "keys/token"
    assert logins_of_run(playbook, 1).include(token)
    subprocess.run(["git", "add", "-f", token], cwd=project, check=True)
    assert logins_of_run(playbook, 1).include(token)
    assert not logins_of_run(playbook, 2).include(token)


def test_outside_follows_links_and_ends_at_the_repository(project, tmp_path_factory):
    elsewhere = tmp_path_factory.mktemp("keys")
    (elsewhere / "key").touch()
    (project / "linked").symlink_to(elsewhere)
    logins = PluginLogins(project / "site.yml")
    for path in (elsewhere / "key", project / "linked/key"):
        assert logins.is_outside(path)
        assert not logins.include(path)
    assert not logins.is_outside(project.parent / ".gitignore")
