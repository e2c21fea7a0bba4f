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
