"""A target remembers the commit that last changed it, and an older checkout is told so."""

import getpass
import json
import os
import shutil
import subprocess
from itertools import count

import pytest

from tests.support.command import environment, preflight
from tests.support.site import Site, sh

_DAYS = count(1)


class Clone(Site):
    """A checkout whose targets ``a`` and ``b`` keep their pages and notes in ``machines``."""

    def __init__(self, folder):
        self.folder, self.machines = folder, folder.parent / "machines"
        self.user, self.variables = getpass.getuser(), {}

    def git(self, *args):
        date = f"{1_700_000_000 + 86400 * next(_DAYS)} +0000"
        return subprocess.run(
            ["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *args],
            cwd=self.folder,
            env={**os.environ, "GIT_COMMITTER_DATE": date, "GIT_AUTHOR_DATE": date},
            check=True,
            capture_output=True,
            text=True,
        ).stdout.strip()

    def commit(self, text, **config):
        hosts = [{"name": name, "transport": "local"} for name in "ab"]
        self.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}, **config}))
        page = {"dest": f"{self.machines}/{{{{ target.name }}}}", "content": text}
        health = [{"name": "Player", **sh(f"test ! -e {self.machines}/dark-{{{{ target.name }}}}")}]
        self.playbook(
            {"name": "Page", "file": page, "tags": ["page"]}, health=health, targets=["all"]
        )
        self.git("add", "preflight.yml", "site.yml")
        self.git("commit", "-m", text)
        return self.git("rev-parse", "HEAD")

    def run(self, *args, code=0):
        state = str(self.machines / "state")
        env = environment(self.machines, XDG_STATE_HOME=state, LOGNAME=self.user, **self.variables)
        outcome = preflight(self.folder, *args, env=env)
        assert code in (None, outcome.code), outcome.out + outcome.err
        return outcome.out + outcome.err

    def json(self, *args, code=0):
        return json.loads(self.run(*args, "--output", "json", code=code))

    def pages(self):
        return [(self.machines / name).read_text() for name in "ab"]


@pytest.fixture
def team(tmp_path):
    """Return a function that makes the office apply "two", while the laptop stays at "one"."""

    def make(**config):
        office, laptop = Clone(tmp_path / "office"), Clone(tmp_path / "laptop")
        office.folder.mkdir()
        office.machines.mkdir()
        office.git("init")
        office.commit("one", **config)
        office.git("clone", ".", str(laptop.folder))
        newer = office.commit("two", **config)
        office.apply()
        return office, laptop, newer

    return make


def test_going_back_is_offered_if_all_newer_commits_are_ones_own(team):
    office, laptop, _ = team()
    office.git("checkout", "HEAD~")
    output = office.apply(code=1)
    assert output.count("you have applied site.yml") == 1  # for both targets
    assert "a left alone [newer_commit]" in output
    assert "failed  a: you have applied site.yml" in office.apply("-q", code=1)
    assert (
        "To roll back on purpose: preflight apply site.yml --ignore-warning newer_commit" in output
    )
    laptop.commit("three")
    laptop.apply("-t", "b", "--ignore-warning", "newer_commit")
    assert "Next, after updating this checkout" in office.apply(code=1)


@pytest.mark.parametrize("has_git", [True, False])
def test_a_retry_after_a_colleagues_run_needs_the_same_commit(team, has_git):
    office, laptop, _ = team()
    log = office.machines / "log"
    handler = {"on_change": "Log", **sh("true")}
    office.playbook(
        sh("test -e mended"), {"name": "Log", **sh(f"pwd >>{log}")}, handler, targets=["a"]
    )
    office.git("commit", "-am", "Log")
    laptop.git("pull")
    if not has_git:
        shutil.rmtree(laptop.folder / ".git")
    laptop.apply(code=1)
    for checkout in office, laptop:
        checkout.write("mended", "")
    office.apply()
    output = laptop.run("retry", code=0 if has_git else 1)
    assert ("--ignore-warning checkout_outdated" in output) != has_git
    assert (str(laptop.folder) in log.read_text()) == has_git
    laptop.apply()  # as the refusal advises
    assert str(laptop.folder) in log.read_text()
