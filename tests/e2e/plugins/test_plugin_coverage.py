"""The status and reviews know which files a plugin has read, and whether its check saw all."""

import json

import pytest

from tests.support.command import preflight

READER = """\
#!/usr/bin/env python3
import os, time
from pathlib import Path
from preflight_sdk import *

class Reader:
    name, version = "reader", "1"
    def check(self, ctx, args, handle):
        read, stops = {"page": time.time()}, os.path.exists("stop")
        return CheckResult(cannot_predict=True, stopped_early=stops, files_read=read)
    def apply(self, ctx, args, handle):
        read = {"page": time.time(), "script": time.time()}
        if os.path.exists("edit"):
            read["page"] = Path("page").stat().st_mtime - 1
        return ApplyResult(files_read=read, settles_later=True)

serve(Reader)
"""
forms = pytest.mark.parametrize("form", [{}, {"for_each": [1]}], ids=["single", "loop"])


class Site:
    def __init__(self, folder, form):
        self.folder = folder
        (folder / "plugins").mkdir()
        self.write("plugins/preflight-plugin-reader", READER).chmod(0o755)
        hosts = [{"name": "a", "transport": "local"}]
        self.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
        self.write("site.yml", json.dumps({"tasks": [{"module": "reader", **form}]}))
        self.write("page")
        self.write("script")

    def write(self, name, text=""):
        (self.folder / name).write_text(text)
        return self.folder / name

    def run(self, *args, code=0):
        outcome = preflight(self.folder, *args)
        assert outcome.code == code, outcome.out + outcome.err
        return outcome.out

    def is_up_to_date(self):
        (target,) = json.loads(self.run("status", "--output", "json"))
        return target["configuration"] == "up_to_date"


@pytest.mark.full_for("loop")
@forms
def test_an_edit_counts_even_if_a_later_check_does_not_read_the_file(tmp_path, form):
    site = Site(tmp_path, form)
    site.run("apply", "site.yml")
    site.run("check", "site.yml")
    assert site.is_up_to_date()
    site.write("script", "edited")
    site.run("check", "site.yml")
    assert not site.is_up_to_date()


def test_an_edit_after_the_plugin_has_read_the_file_counts(tmp_path):
    site = Site(tmp_path, {})
    site.write("edit")
    site.run("apply", "site.yml")
    assert not site.is_up_to_date()


@pytest.mark.full_for("loop")
@forms
def test_a_review_is_refused_after_an_edit_of_a_file_that_its_check_has_read(tmp_path, form):
    site = Site(tmp_path, form)
    site.run("check", "site.yml", "--save", "review.json")
    site.write("page", "edited")
    site.run("apply", "--reviewed", "review.json", code=3)
    site.write("page")
    site.run("apply", "--reviewed", "review.json")


def test_a_check_that_stops_early_counts_until_a_complete_one(tmp_path):
    site = Site(tmp_path, {})
    stop = site.write("stop")
    site.run("apply", "site.yml")
    assert site.is_up_to_date()
    site.run("check", "site.yml")
    assert not site.is_up_to_date()
    stop.unlink()
    site.run("check", "site.yml")
    assert site.is_up_to_date()
