"""Follow the README's section "Set up your first kiosks"."""

import shlex
import subprocess

from tests.support.command import RunningCommand, preflight
from tests.support.pages import blocks
from tests.support.tutorial import assert_all_is_well, write_block


def run(folder, line, code=0):
    with RunningCommand(folder, shlex.split(line, comments=True)[1:]) as command:
        outcome = command.end()
    assert outcome.code == code, outcome.out + outcome.err
    return outcome.out


def write_project(folder, machines):
    """Write the README's files, with as many of its hosts as there are machines."""
    hosts, playbook = blocks("README.md", "yaml")[:2]
    hosts = "".join(hosts.splitlines(keepends=True)[: 1 + len(machines)])
    for number, machine in enumerate(machines, 10):
        login = f"127.0.0.1, port: {machine.port}, private_key: {machine.key}, timeout: 5m"
        hosts = hosts.replace(f"192.0.2.{number}", login)
    assert preflight(folder, "init").code == 0
    write_block(folder, hosts)
    write_block(folder, playbook)
    _edit(folder, "\n".join(_commands()[:2]))


def _commands():
    return blocks("README.md", "sh")[1].splitlines()


def _edit(folder, script):
    subprocess.run(["sh", "-ec", script], cwd=folder, check=True)


def follow_commands(folder, machines):
    def greetings():
        pages = [each.run("cat /var/lib/preflight-kiosk/site/index.html") for each in machines]
        return [page.removeprefix("<h1>").split()[0] for page in pages]

    set_up, break_page, check, send_broken, repair_page, send_repaired = _commands()[2:]
    run(folder, set_up)
    assert_all_is_well(folder)
    assert "changed" not in run(folder, set_up).splitlines()[-1]

    _edit(folder, break_page)
    assert "index.html" in run(folder, check)
    assert greetings() == ["Welcome"] * len(machines)
    assert "the screen stayed blank" in run(folder, send_broken, code=1)
    assert greetings() == ["<!--"] + ["Welcome"] * (len(machines) - 1)

    _edit(folder, repair_page)
    run(folder, send_repaired)
    assert greetings() == ["Hello"] * len(machines)
    assert_all_is_well(folder)
