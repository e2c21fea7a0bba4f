"""Ansible's own passwords, for Vault and for become, work and stay private."""

from contextlib import suppress

import psutil
import pytest

from tests.support.sshd import PASSWORD

VAULT_PASSWORD = "open sesame"  # of AnsibleSite.vault


def with_password_in_vault(site, password=PASSWORD):
    """Only Ansible has sudo's password, and only preflight has the password of Vault."""
    site.machines("lobby", account="asks")
    site.write("clear.yml", {"ansible_become_password": password})
    site.write("vault.yml", site.vault((site.folder / "clear.yml").read_text()))
    for file in ("clear.yml", "ansible.cfg", "../vault-password"):
        (site.folder / file).unlink()
    site.secrets(vault=VAULT_PASSWORD)


def play(site, *tasks, keys=None, **keywords):
    keywords |= {"hosts": "all", "become": True, "vars_files": ["vault.yml"]}
    site.write("old.yml", [{**keywords, "tasks": list(tasks)}])
    site.task(keys=keys, playbook="old.yml", vault_password="secret:vault")


@pytest.mark.full_for("ansible's sudo")
@pytest.mark.parametrize("keys", [{"become": True}, {}], ids=["preflight's sudo", "ansible's sudo"])
def test_no_password_is_on_a_command_line_or_in_a_record_a_trace_or_a_temporary_file(site, keys):
    with_password_in_vault(site)
    script = "id -un > THERE/ready; until [ -e THERE/go ]; do sleep 0.05; done"
    play(site, {"shell": script}, keys=keys)
    parts = (VAULT_PASSWORD, "pässword", "p\\u00e4ssword", "b3BlbiBzZXNhbWU", "aXQncyBhICIkSE9NRS")

    def leaks():
        folders = (site.outside, site.temporary, site.there, site.server.home("asks"))
        files = [path for folder in folders for path in folder.rglob("*") if path.is_file()]
        texts = {str(path): path.read_bytes().decode(errors="replace") for path in files}
        for process in psutil.process_iter():
            with suppress(psutil.Error):
                texts[str(process)] = f"{process.cmdline()} {process.environ()}"
        return [name for name, text in texts.items() if any(part in text for part in parts)]

    with site.start("--trace-wire", str(site.folder / "trace.ndjson")) as run:
        site.wait_for_file("ready")
        assert leaks() == []
        (site.there / "go").touch()
        assert run.wait_for("task_finished")["status"] == "changed"
        run.finish()
    assert site.made()["ready"] == "root\n"
    assert "run_command" in (site.folder / "trace.ndjson").read_text()
    assert leaks() == []


def test_a_wrong_become_password_is_tried_only_once(site):
    with_password_in_vault(site, "wrong-password")
    sudo = site.write("sudo", '#!/bin/sh\ntee -a THERE/input | sudo "$@"\n').rename(
        site.there / "x"
    )
    sudo.chmod(0o755)
    play(site, {"ping": {}, "ignore_errors": True}, {"ping": {}}, become_exe=str(sudo))
    (task,) = site.results(code=1)
    assert "sudo to root has failed with Ansible's become password: Sorry" in task["error"]
    assert site.made()["input"] == "wrong-password\n"
