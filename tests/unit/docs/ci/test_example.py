"""The museum in ``docs/example``, also on desktops. Each lab's ``test_museum.py`` runs it."""

import ipaddress
import re

import pytest
import yaml

from tests.support.desktop_guide import FILES
from tests.support.example import ROOT, SECRETS

EXAMPLE = ROOT / "docs/example"


def test_an_appended_task_is_no_health_check():
    texts = [*(file.read_text("utf-8") for file in EXAMPLE.glob("*.yml")), *FILES.values()]
    playbooks = [text for text in texts if "\ntasks:\n" in text]
    assert playbooks
    for text in playbooks:
        assert yaml.safe_load(f"{text}  - name: New\n")["tasks"][-1] == {"name": "New"}, text


@pytest.mark.parametrize("group", ["browsers", "players", "signs", "exhibits", "windows"])
def test_checks_of_a_screen_read_no_variable_that_a_halt_could_hold(group):
    playbook = yaml.safe_load((EXAMPLE / f"{group}.yml").read_text("utf-8"))
    assert "{{" not in str(playbook["health"])


def test_readme_creates_the_secrets_that_the_copy_has():
    readme = (EXAMPLE / "README.md").read_text("utf-8")
    assert re.findall(r"^preflight secret encrypt (\S+)", readme, re.M) == list(SECRETS)


def test_addresses_are_reserved_for_documentation():
    hosts = yaml.safe_load((EXAMPLE / "preflight.yml").read_text("utf-8"))["inventory"]["hosts"]
    reserved = ipaddress.ip_network("192.0.2.0/24")
    assert all(ipaddress.ip_address(host["address"]) in reserved for host in hosts)
