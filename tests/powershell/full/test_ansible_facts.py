"""The script that gathers Ansible's facts about Windows."""

import socket

from preflight.run.target.ansible_facts import collect_ansible_facts, windows
from preflight.templating.ansible_names import FACTS
from tests.support.powershell_rules import problems
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_facts_of_windows(shared_target, machine):
    assert problems(windows.script(FACTS)) == []
    facts = await collect_ansible_facts(shared_target, FACTS)
    assert (facts["os_family"], facts["system"]) == ("Windows", "Win32NT")
    assert facts["hostname"] == socket.gethostname().partition(".")[0]
    assert facts["distribution_version"].startswith(facts["distribution_major_version"] + ".")
    assert set(FACTS) - set(facts) == {"distribution_release", "lsb", "default_ipv4"}
