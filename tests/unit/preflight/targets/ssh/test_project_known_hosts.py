"""A host key that the usual file cannot take is remembered in the project."""

import asyncssh

from preflight.project.inventory.loader import find_project
from preflight.targets.ssh.route import route_to

KEY, OTHER = (asyncssh.generate_private_key("ssh-ed25519").convert_to_public() for _ in range(2))


def check(folder, known_hosts_file, key):
    host = f"name: pc, address: 127.0.0.1, ssh_config: false, known_hosts_file: {known_hosts_file}"
    (folder / "preflight.yml").write_text(f"inventory: {{hosts: [{{{host}}}]}}")
    (endpoint,) = route_to(find_project(folder).hosts[0])
    return endpoint.known_hosts.check_key("127.0.0.1", 22, key, "accept-new")


def test_changed_key_is_noticed_although_the_usual_file_cannot_be_written(tmp_path):
    unwritable = tmp_path / "preflight.yml" / "known_hosts"
    first, again, changed = (check(tmp_path, unwritable, key) for key in (KEY, KEY, OTHER))
    assert (first.accepted, first.save_error) == (True, "")
    assert (again.accepted, again.is_new) == (True, False)
    assert not changed.accepted
    assert f"-f {tmp_path}/.preflight/state/known_hosts" in changed.problem


def test_project_gets_no_key_if_the_usual_file_takes_it(tmp_path):
    assert check(tmp_path, tmp_path / "known_hosts", KEY).is_new
    assert not (tmp_path / ".preflight").exists()
