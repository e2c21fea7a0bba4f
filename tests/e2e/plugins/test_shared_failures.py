"""Shared work that fails in the processes of five targets."""

import json

from tests.support.command import preflight
from tests.support.site import Site

PLUGIN = """#!/usr/bin/env python3
import os
from preflight_sdk import CheckResult, HandleError, serve

class Odd(Exception):
    def __init__(self, one, two):  # cannot be unpickled
        super().__init__(one + two)

class Feed:
    name, version = "feed", "1"
    def check(self, ctx, args, handle):
        share = getattr(ctx, args["call"])
        def work(*_):
            while not os.path.exists("attempts") and len([*ctx.cache_dir.rglob("waiting-*")]) < 4:
                ctx.wait(0.01)
            with open("attempts", "a") as file:
                file.write("x")
            self.has_tried = True
            if os.path.getsize("attempts") > args["failures"]:
                return 1
            raise eval(args["error"])
        try:
            share("key", work)
        except LookupError:
            pass
        except ConnectionError:
            if hasattr(self, "has_tried"):
                raise
            share("key", lambda: 1)
        return CheckResult(False)
    apply = check
serve(Feed)
"""


def check(folder, error, call="once", failures=5):
    """Return the number of attempts, and the errors of the targets."""
    site = Site(folder)
    site.targets(*"abcde")
    site.write("plugins/preflight-plugin-feed", PLUGIN).chmod(0o755)
    params = {"call": call, "error": error, "failures": failures}
    site.playbook({"module": "feed", "params": params})
    lines = preflight(folder, "check", "site.yml", "--output", "json").out.splitlines()
    tasks = [event for event in map(json.loads, lines) if event["type"] == "task_finished"]
    return len(site.read("attempts")), [task["error"] for task in tasks if task.get("error")]


def test_waiting_target_can_catch_the_copy_and_try_again(tmp_path):
    attempts, errors = check(tmp_path, "ConnectionError()")
    assert len(errors) == attempts <= 3
