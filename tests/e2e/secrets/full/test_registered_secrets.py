"""A secret stays out of public files when it reaches them through a registered result."""

import json
import os
import tempfile
from pathlib import Path

import pytest

from tests.support import probe_plugin
from tests.support.command import preflight


@pytest.fixture
def out():
    """A file in a folder that every account can enter, unlike ``tmp_path``."""
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        os.chmod(folder, 0o755)
        yield Path(folder, "out")


def reading(script, value="{{ pw }}", name="r", **keys):
    shell = {"script": script, "env": {"VALUE": value}}
    return {"shell": shell, "read_only": True, "register": name, **keys}


PRINT = 'echo "key=$VALUE"'
LOOP = reading(PRINT, "{{ item }}", for_each=["{{ pw }}"])
PLUGIN = probe_plugin.probe("CheckResult(False, args['message'])", register="r")
PLUGIN["params"]["message"] = "{{ pw }}"


@pytest.mark.parametrize(
    ("earlier", "text", "writer"),
    [
        ([reading(PRINT)], "{{ r.stdout }}", "file"),
        ([reading(PRINT)], "{{ r.stdout_lines[0] }}", "file_line"),
        ([reading(PRINT)], "{{ r.stdout }}", "template"),
        ([reading(PRINT)], "{{ r.stdout }}", "action"),
        ([reading('printf %s "$VALUE" | base64 >&2')], "{{ r.stderr }}", "file"),
        ([LOOP], "{{ r.results[0].stdout }}", "file"),
        ([reading(PRINT, name="a"), reading(PRINT, "{{ a.stdout }}")], "{{ r.stdout }}", "file"),
        ([PLUGIN], "{{ r.message }}", "file"),
    ],
)
def test_secret_in_a_result_is_not_written_to_a_public_file(tmp_path, out, earlier, text, writer):
    task = {
        "file": {"file": {"dest": str(out), "content": text}},
        "file_line": {"file_line": {"path": str(out), "line": text, "create": True}},
        "template": {
            "for_each": ["a"],
            "file": {"dest": str(out), "content_template": "{{ item }}.j2"},
        },
        "action": {"uses": "own", "with": {"text": text}},
    }[writer]
    step = {"file": {"dest": str(out), "content": "{{ text }}"}}
    (tmp_path / "actions/own").mkdir(parents=True)
    (tmp_path / "actions/own/action.yml").write_text(
        json.dumps({"inputs": {"text": {}}, "tasks": [step]})
    )
    (tmp_path / "a.j2").write_text(text)
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    probe_plugin.write(tmp_path, *earlier, task)
    done = preflight(tmp_path, "apply", "site.yml", "--secret-var=pw=hunter2-xyzzy")
    assert (done.code, "--ignore-warning readable_secret" in done.out) == (1, True), done
    assert not out.exists()
