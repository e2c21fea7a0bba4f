"""A value that is set for one machine is used, or a warning says that it is not."""

import pytest

from tests.support.command import preflight


@pytest.mark.parametrize(
    ("file", "text", "advice"),
    [
        ("hosts", "a ansible_host=127.0.0.1 Ansible_User=pi", "write ansible_user"),
        ("hosts.csv", "name,transport,Ansible_User\na,local,pi", "name the column 'username'"),
    ],
)
def test_login_variable_without_effect_is_named(tmp_path, file, text, advice):
    (tmp_path / file).write_text(text)
    (tmp_path / "preflight.yml").write_text(f"inventory: {{hosts_file: {file}}}")
    (tmp_path / "site.yml").write_text("tasks: [assert: {that: target.name}]")
    result = preflight(tmp_path, "validate", "site.yml")
    assert result.code == (0 if "local" in text else 2), result  # a local host needs no login
    assert f"Ansible_User has no effect on the login: {advice}" in result.err
