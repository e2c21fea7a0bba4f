"""Machine-readable output is valid in any locale."""

import json
from xml.etree import ElementTree

import pytest

from tests.support.command import environment
from tests.support.preloaded import started
from tests.support.site import Site, sh
from tests.support.waiting import TIMEOUT_S

NAME = "Bühne 🎭"
ASCII = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}


@pytest.mark.parametrize("env", [ASCII, {"PYTHONIOENCODING": "cp1252"}])
def test_json_and_junit_keep_non_ascii_text(tmp_path, env):
    def output(*args):
        with started(args, tmp_path, environment(tmp_path, **env)) as process:
            return process.communicate(timeout=TIMEOUT_S)[0]

    site = Site(tmp_path)
    site.write("site.yml", json.dumps({"tasks": [{"name": NAME, **sh(":")}]}, ensure_ascii=False))
    assert json.loads(output("plan", "site.yml", "--output=json"))[0]["tasks"][0]["name"] == NAME
    events = map(json.loads, output("apply", "site.yml", "--output=json").splitlines())
    assert NAME in [event.get("name") for event in events]
    report = ElementTree.fromstring(output("replay", "--output=junit"))
    assert report.find(".//testcase").get("name") == NAME
    site.write("site.yml", f"tasks: []\n{NAME}: 1")
    assert NAME in json.loads(output("plan", "site.yml", "--output=json"))["errors"][0]["message"]
