"""A project whose inventory lacks the password that the real sudo wants."""

import json
from pathlib import Path

from tests.support.example import store_secrets
from tests.support.sshd import PASSWORD

IS_ROOT = {"name": "Root", "shell": {"script": '[ "$(id -u)" = 0 ]'}}


def write_project(folder: Path, server, **accounts: str) -> None:
    """Write an inventory with a host for each name, which logs in to that account with a key."""
    login = {
        "address": server.address,
        "port": server.port,
        "private_key": str(server.key_file),
        "known_hosts_file": str(server.known_hosts()),
    }
    hosts = [{"name": name, "username": user, **login} for name, user in accounts.items()]
    entries = "".join(f"    - {json.dumps(host)}  # a comment\n" for host in hosts)
    (folder / "preflight.yml").write_text(f"inventory:\n  hosts:\n{entries}")
    playbook = {"become": True, "tasks": [IS_ROOT], "health": [IS_ROOT]}
    (folder / "site.yml").write_text(json.dumps(playbook))


def remove_keys(folder: Path, server) -> None:
    """Leave the hosts of the project without a key that the server accepts."""
    config = folder / "preflight.yml"
    key = f'"private_key": "{server.key_file}"'
    config.write_text(config.read_text().replace(key, '"ssh_config": false'))


def store_old_password(folder: Path) -> None:
    """Give all hosts of the project a stored password that sudo refuses."""
    secrets = json.dumps(store_secrets(folder, {"sudo": "outdated"}))
    with (folder / "preflight.yml").open("a") as config:
        config.write(f"  vars: {{become_password: 'secret:sudo'}}\nsecrets: {secrets}\n")


def files_with_password(folder: Path) -> list[Path]:
    """Search for a part of the password that no quoting changes, in UTF-8 and as JSON."""
    word = PASSWORD.split()[-2]
    forms = word.encode(), json.dumps(word)[1:-1].encode()
    files = [path for path in folder.rglob("*") if path.is_file()]
    return [path for path in files if any(form in path.read_bytes() for form in forms)]
