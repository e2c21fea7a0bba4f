"""``validate`` reports problems with secrets, each with a location and a fix."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.command import environment, preflight
from tests.support.secret_project import encrypt, make_key, make_project

CONFIG = """\
vars: {api_token: abc123}
inventory:
  hosts:
    - {name: here, transport: local}
    - name: far
      address: 127.0.0.1
      password: secret:nobody
secrets:
  identity: key.txt
  entries:
    database: {file: db.age}
    gone: {file: gone.age}
    other: {file: other.age}
"""
PLAYBOOK = """\
tasks:
  - name: Fine
    file: {dest: /tmp/x, content: secret:database}
  - name: Slip
    file: {dest: /tmp/x, content: "{{ secret('databse') }}"}
  - name: Other
    file: {dest: /tmp/x, content: secret:other}
"""


def write_project(folder: Path) -> None:
    own = make_key(folder)
    encrypt("x", folder / "db.age", own)
    encrypt("x", folder / "other.age", make_key(folder, "other.txt"))
    (folder / "preflight.yml").write_text(CONFIG)
    (folder / "site.yml").write_text(PLAYBOOK)


def test_each_error_has_a_location_and_a_fix(tmp_path: Path) -> None:
    write_project(tmp_path)
    result = preflight(tmp_path, "validate", "site.yml")
    assert result.code == 2
    errors = [line for line in result.err.splitlines() if not line.startswith("warning: ")]
    lines = {line.partition(": ")[0].rpartition("/")[2]: line for line in errors}
    assert (
        "secret 'databse' not found in preflight.yml; did you mean 'database'?"
        in lines["site.yml:4"]
    )
    assert (
        "'nobody' not found in preflight.yml; create it with: preflight"
        in lines["preflight.yml:7:17"]
    )
    assert (
        "gone.age: restore it, or run preflight secret encrypt gone" in lines["preflight.yml:12:18"]
    )
    assert "'other': your key cannot decrypt" in lines["preflight.yml:13:12"]
    assert len(lines) == 4, result.err
    result = preflight(tmp_path, "apply", "site.yml", "-t", "here")
    assert result.code == 2
    assert "secret 'databse' not found" in result.err
    assert not (tmp_path / ".preflight").exists()


def test_wrong_key_is_reported_once(tmp_path: Path) -> None:
    make_project(tmp_path, {"a": "x", "b": "y"})
    make_key(tmp_path, "wrong.txt")
    text = "tasks: [{shell: {cmd: secret:a, args: [secret:b]}}]"
    (tmp_path / "site.yml").write_text(text)
    env = environment(tmp_path, PREFLIGHT_AGE_IDENTITY="wrong.txt")
    result = preflight(tmp_path, "validate", "site.yml", env=env)
    assert result.code == 2
    assert "wrong key: the secret 'a': your key cannot decrypt" in result.err
    assert len(result.err.splitlines()) == 1


@pytest.mark.parametrize("reference", ["secret:token", "{{ token }}"])
def test_unknown_secret_is_reported_at_the_action_call(tmp_path: Path, reference: str) -> None:
    (tmp_path / "preflight.yml").write_text("{}\n")
    uses = f"uses: preflight/autologin, with: {{username: x, password: '{reference}'}}"
    text = f"vars: {{token: secret:token}}\ntasks:\n  - {{name: Sign in, {uses}}}\n"
    (tmp_path / "site.yml").write_text(text)
    result = preflight(tmp_path, "validate", "site.yml")
    assert result.err.startswith("site.yml:3: task 'Sign in': secret 'token' not found"), result.err


@pytest.mark.parametrize("output", ["text", "json"])
def test_warnings_do_not_fail_validation(tmp_path: Path, output: str) -> None:
    make_project(tmp_path, {"a": "x"}, vars={"api_token": "abc123"})
    (tmp_path / "key.txt").write_text("damaged")
    task = {"user": {"name": "x", "password": "hunter2"}, "become": {"password": "{{ vars.x }}"}}
    content = {"file": {"dest": "/x", "content": "secret:a", "mode": "0600"}}
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [task, content]}, indent=1))
    result = preflight(tmp_path, "validate", "site.yml", "-e", "x=1", "--output", output)
    assert result.code == 0, result.err
    message = result.err.splitlines() if output == "text" else json.loads(result.out)["remarks"]
    assert ["looks like a plain-text password" in line for line in message].count(True) == 2
    assert sum("decryption was not checked" in line for line in message) == 1
    assert len(message) == 3
    assert "hunter2" not in result.out + result.err


def test_recipient_that_was_cut_off_is_reported(tmp_path: Path) -> None:
    own = make_project(tmp_path, {"db": "hunter2"})
    config = tmp_path / "preflight.yml"
    config.write_text(config.read_text().replace(own, own[:-1]))
    (tmp_path / "site.yml").write_text("tasks: [{directory: {path: /tmp}}]\n")
    result = preflight(tmp_path, "validate", "site.yml", "--strict")
    assert result.code == 2
    assert f"invalid recipient '{own[:-1]}'" in result.err


@pytest.mark.parametrize(
    ("written", "code", "hint"),
    [
        ("password=secret:db", 2, "the whole value: write {{ secret('db') }}"),
        ("secret: db", 2, "the whole value: write {{ secret('db') }}"),
        ("Secret:db", 2, "the whole value: write {{ secret('db') }}"),
        ("{{ secret.db }}", 2, "write secret('db') for that secret"),
        ("{{ secrets.db }}", 2, "write {{ secret('db') }} for a secret"),
        ("{{ secret(db) }}", 2, "secret(db) is not a secret name: put the name in quotes"),
        ("secret:db", 0, ""),
        ("secret:dbx is none", 0, ""),
    ],
)
def test_malformed_secret_reference_is_reported(
    tmp_path: Path, written: str, code: int, hint: str
) -> None:
    make_project(tmp_path, {"db": "open sesame"})
    task = {"file": {"dest": "/x", "mode": "0600", "content": written}}
    (tmp_path / "p.yml").write_text(json.dumps({"tasks": [task]}))
    result = preflight(tmp_path, "validate", "p.yml")
    assert result.code == code
    assert hint in result.err
    assert bool(result.err) is bool(hint)
