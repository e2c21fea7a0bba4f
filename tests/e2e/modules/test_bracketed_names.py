"""A name that ends like the attribute of a change behaves like any other."""

import pytest

from tests.support.site import Site

NAMES = ("films", "films (old)", "films (mode)")
PLUGIN = """#!/usr/bin/env python3
from preflight_sdk import *
class Show:
    name, version = "show", "1"
    def check(self, ctx, args, handle):
        if args["reads"]:
            handle.get_file(args["path"])
        return CheckResult(True, changes=[Change(args["path"], args["old"], args["new"])])
    def apply(self, ctx, args, handle):
        return ApplyResult()
serve(Show)
"""


@pytest.mark.parametrize(
    ("old", "new", "reads"), [("door 73737373\n", "door 1\n", False), ("73737373", "1234", True)]
)
def test_plugin_shows_no_private_content(tmp_path, old, new, reads):
    site = Site(tmp_path)
    site.write("plugins/preflight-plugin-show", PLUGIN).chmod(0o755)
    paths = [site.write(f"{number}/{name}", old) for number, name in enumerate(NAMES)]
    for path in paths:
        path.chmod(0o600)
    params = {"path": "{{ item }}", "old": old, "new": new, "reads": reads}
    site.playbook({"module": "show", "params": params, "for_each": list(map(str, paths))})
    report = site.run("check", "site.yml")
    assert "73737373" not in report
    assert all(f"{path}  changed\n    -(old content hidden" in report for path in paths)
