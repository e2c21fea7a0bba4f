"""What needs several machines together is refused only if it can matter, and can be overruled."""

import re

MARK = {"raw": "echo > THERE/{{ inventory_hostname }}"}


def test_the_order_of_plays_is_refused_and_each_advice_passes(site):
    site.ansible_inventory("[db]\nstore\n[web]\nlobby\ncafe")
    site.write("old.yml", [{"hosts": group, "tasks": [MARK]} for group in ("db", "web")])
    site.task(playbook="old.yml")

    output = site.run("apply", "site.yml", code=2)

    assert site.made() == {}
    *flags, line = re.findall(r"`([^`]+)`", output)
    assert flags == ["-t db", "-t web"]
    for flag in flags:
        site.run("validate", "site.yml", *flag.split())
    site.write("site.yml", (site.folder / "site.yml").read_text() + f"  {line}\n")
    assert "would not wait" not in site.run("validate", "site.yml")


def test_validate_refuses_each_keyword_and_variable_by_its_name(site):
    site.ansible_inventory("[web]\nlobby\ncafe")
    first = {**MARK, "when": "inventory_hostname == ansible_play_hosts[0]"}
    once = {**MARK, "run_once": True}
    play = {"hosts": "web", "serial": 1, "any_errors_fatal": True, "tasks": [once, first]}
    site.write("old.yml", [play])
    site.task(playbook="old.yml")

    output = site.run("validate", "site.yml", code=2)

    names = {"ansible_errors_fatal", "ansible_play_hosts", "ansible_run_once", "ansible_serial"}
    assert set(re.findall(r"--ignore-warning\s+(\w+)", output)) == names
