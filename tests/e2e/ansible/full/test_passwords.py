"""The expensive tests of ``../test_passwords.py``."""

import pytest

from preflight_ansible import refusals
from tests.e2e.ansible.test_cancel import cancel
from tests.e2e.ansible.test_passwords import play, with_password_in_vault
from tests.support.ansible_site import FIRST_TASK_S
from tests.support.processes import sleepers, unique_duration
from tests.support.waiting import wait_until


@pytest.mark.parametrize("account", ["asks", "free"])
def test_the_password_never_reaches_the_command_whether_or_not_sudo_asks(site, account):
    with_password_in_vault(site)
    site.machines("lobby", account=account)
    play(
        site,
        {"raw": "cat > THERE/input; echo own >&2", "register": "said"},
        {"copy": {"dest": "THERE/stderr", "content": "{{ said.stderr }}"}},
        {"shell": "id -un > THERE/login-shell", "become_flags": "-i"},
        {"shell": "id -un > THERE/other", "become_user": "plain"},
    )
    site.results()
    made = {"input": "", "stderr": "own\n", "login-shell": "root\n", "other": "plain\n"}
    assert site.made() == made


def test_a_cancel_stops_a_command_that_ansibles_password_has_started(site):
    duration = unique_duration()
    with_password_in_vault(site)
    play(site, {"command": f"sleep {duration}"}, keys={"become": True})
    with site.start() as run:
        wait_until(lambda: sleepers(duration), timeout_s=FIRST_TASK_S)
        cancel(site, run)
    assert not sleepers(duration)


@pytest.mark.parametrize(
    "setting", ["", "ask_vault_pass = true", "vault_identity_list = prod@prompt"]
)
def test_the_param_replaces_a_typed_vault_password(site, setting):
    with_password_in_vault(site)
    site.write("ansible.cfg", f"[defaults]\n{setting}\n")
    play(site, {"raw": "id -un > THERE/account"})
    site.results()
    assert site.made() == {"account": "root\n"}

    site.task(playbook="old.yml")
    is_certain = "prompt" in setting
    assert refusals.VAULT_PASSWORD in site.run("apply", "site.yml", code=2 if is_certain else 1)


def test_an_encrypted_value_without_a_password_names_the_param(site):
    value = "".join(f"  {line}\n" for line in site.vault("0451").splitlines())
    site.write("roles/web/defaults/main.yml", f"pin: !vault |\n{value}")
    (site.folder / "ansible.cfg").unlink()
    site.role({"raw": "echo {{ pin }}"})
    assert refusals.VAULT_PASSWORD in site.results(code=1)[0]["error"]
