"""The plugins in the manual of each release run on today's SDK, as those in a bundle must."""

import json
import os
import re
import subprocess

import pytest

from preflight_sdk import RunResult
from preflight_sdk.testing import FakeTarget, Harness
from tests.support.command import preflight
from tests.support.preloaded import ROOT
from tests.support.releases import COMMITS, Release

EARLY = {
    "0.1.0": "cc43ba4",
    "0.2.0": "d2946b7",
    "0.3.0": "8d9817a",
    "0.4.0": "368f33d",
    "0.5.0": "5ddf4e9",
    "0.6.0": "2554447",
}


def examples(commit):
    """Return the blocks of Python in the Markdown files of a commit."""
    command = ["git", "grep", "-h", "", commit, "--", "*.md"]
    found = subprocess.run(command, cwd=ROOT, capture_output=True, encoding="utf-8", check=False)
    if found.returncode:
        give_up = pytest.fail if os.environ.get("PREFLIGHT_REQUIRE_LABS") else pytest.skip
        give_up(f"{commit} needs a clone with its history: {found.stderr}")
    return re.findall(r"^```python[^\n]*\n(.*?)^```", found.stdout, re.DOTALL | re.MULTILINE)


def example_with(commit, text):
    return next(block for block in examples(commit) if text in block)


@pytest.mark.full_except("0.1.0", "0.7.0", "0.19.0")
@pytest.mark.parametrize("commit", (EARLY | COMMITS).values(), ids=EARLY | COMMITS)
def test_imports_work_and_the_first_plugin_converges(commit):
    pattern = r"^ *((?:from|import) preflight_sdk[^(\n]*(?:\([^)]*\))?)"
    imports = re.findall(pattern, "".join(examples(commit)), re.MULTILINE)
    assert len(imports) >= 5
    exec("\n".join(imports), {})

    plugin = {"__name__": __name__}
    exec(example_with(commit, "class Motd"), plugin)
    target = FakeTarget()
    target.on_run("cat", lambda *_: RunResult(target.files.get("/etc/motd", b"").decode()))
    harness, args = Harness(plugin["Motd"](), target), {"text": "Welcome"}
    assert harness.check(args).needs_change
    assert not harness.apply(args).error
    assert not harness.check(args).needs_change


def test_bundle_with_a_plugin_of_the_manual_applies(tmp_path):
    project, motd = tmp_path / "project", tmp_path / "motd"
    plugin = project / "plugins/preflight-plugin-motd"
    plugin.parent.mkdir(parents=True)
    source = example_with(COMMITS["0.7.0"], "class Motd")
    assert '"/etc/motd"' in source
    plugin.write_text(source.replace("/etc/motd", str(motd)))
    plugin.chmod(0o755)
    (project / "preflight.yml").write_text("inventory: {hosts: [{name: pc, transport: local}]}")
    tasks = [{"name": "greet", "module": "motd", "params": {"text": "Welcome"}}]
    (project / "site.yml").write_text(json.dumps({"tasks": tasks}))
    staged = Release("0.7.0", tmp_path).preflight(project, "stage", "site.yml")
    assert staged.code == 0, staged.err
    (bundle,) = project.rglob("*.zip")
    plugin.unlink()

    applied = preflight(project, "apply", "--bundle", str(bundle), "-t", "pc")
    assert applied.code == 0, applied.out + applied.err
    assert motd.read_text() == "Welcome"
