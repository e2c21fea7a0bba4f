"""The plugin ``ansible`` has the same effects as plain ``ansible-playbook`` on a twin machine."""

import textwrap
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.support.ansible_twins import PIN, SIGNING_KEY, SUDO_PASSWORD, TOKEN, Twin
from tests.support.debian13 import Debian13


@pytest.fixture(params=["oldest", "newest"])
def twins(tmp_path, request):
    """Yield the twin for plain Ansible, and the twin for preflight."""
    with Debian13(tmp_path / "plain") as first, Debian13(tmp_path / "ours") as second:
        plain = Twin(first, tmp_path / "plain", request.param)
        ours = Twin(second, tmp_path / "ours", request.param)
        variables = f"vault_token: {TOKEN}\nvault_sudo_password: {SUDO_PASSWORD}\n"
        variables, pin, key = plain.encrypt(variables, PIN, SIGNING_KEY)
        for twin in (plain, ours):
            twin.write("group_vars/exhibits/vault.yml", variables)
            twin.write("host_vars/pc/vault.yml", f"pin: !vault |\n{textwrap.indent(pin, '  ')}")
            twin.write("roles/pages/files/signing.key", key)
        yield plain, ours


def use_roles(twins, *roles):
    plain, ours = twins
    plain.write("museum.yml", [{"hosts": "all", "become": True, "roles": list(roles)}])
    ours.set_up_preflight({"roles": list(roles)})


def apply_to_both(twins, *flags, fails=False):
    """Run both tools, assert that they agree, and return what preflight has reported."""
    plain, ours = twins
    with ThreadPoolExecutor() as pool:
        running = pool.submit(plain.run_plain_ansible, *flags)
        our_run, plain_run = ours.run_preflight(), running.result()
    assert plain_run.has_failed == fails, plain_run.output
    assert our_run.has_failed == fails, our_run.output
    assert our_run.changed == plain_run.changed, our_run.output
    assert ours.effects() == plain.effects()
    for private in (SUDO_PASSWORD, TOKEN, PIN, SIGNING_KEY):
        assert private not in our_run.output
    return our_run


@pytest.mark.full_except("newest")
def test_a_role_with_vault_become_user_and_a_collection(twins):
    use_roles(twins, "player")

    assert len(apply_to_both(twins).changed) == 4
    assert apply_to_both(twins).changed == []

    machine = twins[1].machine
    settings = f"machine=pc in exhibits\nvolume=70\ntoken={TOKEN}\npin={PIN}"
    assert machine.run("cat ~player/player.conf") == settings
    assert machine.run("stat -c %U ~player/label; cat ~player/label") == "player\n[ Oceans ]"
