"""The same file jobs through file, file_line and plugins show, warn of and write the same."""

import json
import os
import tempfile
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.support.probe_plugin import events, run
from tests.support.secret_project import make_project

SECRET = "Hush-4471-hush"
EDITOR = """
def editor(text, line: str):
    return text.partition("v=")[0] + line + "\\n"
serve(FileEditor(editor, version="1"))
"""
# It reads with a command and reports whole files, so all hiding is the host's work.
BY_HAND = """
class ByHand:
    name, version = "by_hand", "1"
    def check(self, ctx, args, handle):
        read = handle.run_command(f"cat {args['dest']}")
        old, new = read.stdout if read else None, args["content"]
        return CheckResult(old != new, changes=[Change(args["dest"], old, new)] * (old != new))
    def apply(self, ctx, args, handle):
        options = {name: args.get(name) for name in ("mode", "owner")}
        handle.put_file(args["dest"], args["content"].encode(), **options)
        return ApplyResult()
serve(ByHand)
"""
OWNER = os.getuid() or 12345


class Job(NamedTuple):
    is_shown: bool
    old_mode: int | None = 0o644
    head: str = ""
    value: str = "new"
    options: tuple[tuple[str, object], ...] = ()


JOBS = {
    "plain": Job(True),
    "created": Job(True, None),
    "private": Job(False, 0o600),
    "credential": Job(False, head="password=Vendor-5521\n"),
    "revealed": Job(True, 0o600, options=(("show_diff", True),)),
    "concealed": Job(False, options=(("show_diff", False),)),
    "restricted": Job(False, options=(("mode", "0640"),)),
    "owned": Job(False, None, options=(("mode", "0600"), ("owner", OWNER))),
    "exposed": Job(False, None, value="{{ secret('key') }}"),
    "guarded": Job(False, None, value="{{ secret('key') }}", options=(("mode", "0600"),)),
}
WAYS = ("file", "file_line", "editor", "by_hand", "editor-loop", "by_hand-loop")


def task_for(folder, way, name):
    job, module, paths = JOBS[name], way.removesuffix("-loop"), paths_of(folder, way, name)
    for path in paths if job.old_mode else ():
        path.write_text(f"{job.head}v=old\n")
        path.chmod(job.old_mode)
    loop = {"for_each": list(map(str, paths))} if len(paths) > 1 else {}
    path = "{{ item }}" if loop else str(paths[0])
    whole = {"dest": path, "content": f"{job.head}v={job.value}\n"}
    line = {"path": path, "line": f"v={job.value}"}
    params = {"editor": line, "file_line": {**line, "like": "v=*"}}.get(module, whole)
    return {"name": f"{way}.{name}", "module": module, "params": params | dict(job.options), **loop}


def paths_of(folder, way, name):
    return [folder / f"{way}.{name}.{n}" for n in range(3 if way.endswith("loop") else 1)]


def lines_of(change):
    return [(change.get(side) or "").splitlines() for side in ("before", "after")]


def project_with_plugins(tmp_path):
    make_project(tmp_path, {"key": SECRET})
    (tmp_path / "plugins").mkdir()
    for name, code in (("editor", EDITOR), ("by_hand", BY_HAND)):
        plugin = tmp_path / f"plugins/preflight-plugin-{name}"
        plugin.write_text(f"#!/usr/bin/env python3\nfrom preflight_sdk import *{code}")
        plugin.chmod(0o755)


@pytest.mark.parametrize("way", ["editor", "by_hand"])
def test_plugin_does_not_write_a_secret_to_a_public_file(tmp_path, way):
    project_with_plugins(tmp_path)
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        folder = Path(name)
        folder.chmod(0o755)
        task = task_for(folder, way, "exposed")
        (tmp_path / "site.yml").write_text(json.dumps({"tasks": [task]}))
        outcome = run(tmp_path, "apply")
        assert (outcome.code, "--ignore-warning readable_secret" in outcome.out) == (1, True)
        assert not [*folder.iterdir()]


def test_same_jobs_have_the_same_outcome(tmp_path):
    project_with_plugins(tmp_path)
    cases = [
        (way, name)
        for name, job in JOBS.items()
        for way in WAYS
        if way != "file_line" or "mode" not in dict(job.options)
    ]
    tasks = [task_for(tmp_path, *case) for case in cases]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))

    for command in ("check", "apply"):
        outcome = run(tmp_path, command)
        assert outcome.code == 0, outcome.err
        finished = events(outcome, "task_finished") + events(outcome, "item_finished")
        diffs = {each["path"]: each for event in finished for each in event.get("changes", ())}
        for way, name in cases:
            for path in map(str, paths_of(tmp_path, way, name)):
                assert (diffs[path]["after"] == "v=new\n") == JOBS[name].is_shown, path
                assert lines_of(diffs[path]) == lines_of(diffs[f"{tmp_path}/file.{name}.0"]), path
        assert SECRET not in outcome.out

    warnings = [*outcome.err.splitlines(), *map(str, events(outcome, "diagnostic"))]
    warned = "\n".join(text for text in warnings if "explicit mode" in text)
    for way, name in cases:
        job, options = JOBS[name], dict(JOBS[name].options)
        # The folder is private, which only the validation of a file task cannot know.
        assert (f"{way}.{name}" in warned) == ((way, name) == ("file", "exposed")), way
        mode = int(options["mode"], 8) if "mode" in options else job.old_mode or 0o644
        for path in paths_of(tmp_path, way, name):
            assert path.read_text() == f"{job.head}v={SECRET if '{' in job.value else 'new'}\n"
            assert path.stat().st_mode & 0o777 == mode, path
            assert path.stat().st_uid == options.get("owner", os.getuid())

    drifted = [tmp_path / f"{way}.owned.0" for way in ("file", "editor")]
    for path in drifted:
        path.chmod(0o644)
    statuses = [event["status"] for event in events(run(tmp_path), "task_finished")]
    assert [status for status in statuses if status != "ok"] == ["changed"] * 2
    assert {path.stat().st_mode & 0o777 for path in drifted} == {0o600}
