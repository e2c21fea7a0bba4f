"""Which project a playbook belongs to, and when it may change the controller."""

import json

from tests.support.site import Site, sh


def test_a_subfolder_with_actions_stays_in_its_project(tmp_path):
    site = Site(tmp_path)
    for folder, name in [("rooms", "clock"), (".", "clock"), (".", "shared")]:
        task = sh(f"echo {folder}/{name} {{{{ target.name }}}} >>{tmp_path}/log")
        site.write(f"{folder}/actions/{name}/action.yml", json.dumps({"tasks": [task]}))
    site.write("rooms/lobby.yml", "tasks: [{uses: clock}, {uses: shared}]")
    site.run("apply", "rooms/lobby.yml")
    assert site.read("log") == "rooms/clock here\n./shared here\n"
    site.write("rooms/actions/own/action.yml", "inputs: {a: {}}\ntasks: []")
    assert "ok; tasks 0" in site.run("validate", "rooms/actions/own/action.yml")
