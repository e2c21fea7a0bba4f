"""The expensive tests of ``../test_ansible_hints.py``."""

import json

from preflight.project.playbook.ansible_windows import WINDOWS_HINTS
from tests.powershell.test_ansible_hints import files, follow, tasks_in
from tests.powershell.test_ansible_hints import pytestmark as pytestmark
from tests.support.site import Site


async def test_examples_validate(tmp_path):
    site = Site(tmp_path)
    host = {"name": "pc", "address": "127.0.0.1", "transport": "winrm", "username": "a"}
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": [host | {"password": "b"}]}}))
    for source in ("player.ini", "player.j2", "videos/a"):
        site.write(source, "")
    tasks = [task for hint in WINDOWS_HINTS.values() for task in tasks_in(hint)]
    site.playbook(*tasks, vars={"guide_password": "a"})
    site.run("validate", "site.yml")


async def test_copy_reads_the_controller_and_robocopy_the_target(bench, machine, tmp_path):
    site = Site(tmp_path)
    site.write("player.ini", "ini")
    site.write("videos/day", "film")
    machine.write(r"C:\Share\a.ini", b"shared")
    machine.write(r"C:\Share\bin\b", b"deep")
    expected = files(machine)
    await follow(bench, "win_copy")
    expected |= {
        "Exhibit/player.ini": "ini",
        "Exhibit/Videos/day": "film",
        "Exhibit/a.ini": "shared",
    }
    assert files(machine) == expected
    await follow(bench, "win_robocopy")
    assert files(machine) == expected | {"Exhibit/bin/b": "deep"}


async def test_powershell_runs_the_command(bench, machine):
    machine.install("Clear-DnsClientCache", "echo cleared")
    await follow(bench, "win_powershell")
    assert bench.output == [("out", "cleared")]
