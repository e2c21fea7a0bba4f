"""A plugin that stops answering shows the end of its stderr, without secrets."""

import pytest

from tests.support.site import Site

SECRET = "hunter-4711-zebra"
PARAMS = {"key": "secret:cms"}
PLUGIN = """\
#!/usr/bin/env python3
import sys, threading
from preflight_sdk import serve
class Mute:
    name, version = "mute", "1.0.0"
    def check(self, ctx, args, handle):
        handle.run_command("true | true")
        print(args["key"] * 400, file=sys.stderr)
        print("ValueError: bad", args["key"], file=sys.stderr, flush=True)
        threading.Event().wait()
    apply = check
serve(Mute)
"""


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    site.write("plugins/preflight-plugin-mute", PLUGIN).chmod(0o755)
    site.write("preflight.yml", "inventory: {hosts: [{name: here, transport: local}]}\n")
    site.write("plain", SECRET)
    site.run("secret", "identity", "generate", "--out", "key")
    site.run("secret", "encrypt", "cms", "--identity", "key", "--from-file", "plain")
    return site


def test_timeout_of_a_task_quotes_stderr(site):
    site.playbook({"module": "mute", "params": PARAMS, "timeout": "6s"})
    output = site.apply(code=1)
    assert "exceeded its timeout of 6 s; stderr:" in output
    assert "ValueError: bad ******" in output
    assert "zebra" not in output
