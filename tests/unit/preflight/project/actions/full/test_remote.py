"""The expensive tests of ``../ci/test_remote.py``."""

from __future__ import annotations

import json
import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from preflight.errors import ConfigError
from preflight.project.actions.fetching import fetch
from preflight.project.actions.lock import pins
from preflight.project.actions.remote import locate
from tests.support.git_server import GitServer, git
from tests.unit.preflight.project.actions.ci.test_remote import ACTION, FILES, fetch_error, quiet
from tests.unit.preflight.project.actions.ci.test_remote import project as project
from tests.unit.preflight.project.actions.ci.test_remote import server as server


@pytest.mark.parametrize("revision", ["v1", "main", "origin/main", "refs/heads/main", "20240101"])
def test_a_name_is_pinned_to_its_commit(server: GitServer, project: Path, revision: str) -> None:
    commit = server.commit("org/repo", FILES, "v1")
    git(server.root / "org/repo.git", "tag", "20240101")
    ref = f"{server.host}/org/repo/kiosk@{revision}"
    with pytest.raises(
        ConfigError, match=f"has not been fetched: run preflight action fetch {ref}"
    ):
        locate(ref, project)
    folder = fetch(ref, project, quiet)
    assert (folder / "a" / "b.txt").read_bytes() == b"one\n", "as it was committed"
    pinned = f"{server.host}/org/repo/kiosk@{commit}"
    lock = json.loads((project / "preflight.lock").read_text())
    assert lock == {"actions": {ref: {"ref": ref, "sha": commit, "pinned": pinned}}}
    server.requests.clear()
    assert locate(ref, project) == fetch(ref, project, quiet) == folder
    assert server.requests == []


@pytest.mark.parametrize("length", [40, 10])
def test_a_commit_is_fetched_by_its_hash(server: GitServer, project: Path, length: int) -> None:
    commit = server.commit("org/repo", {"action.yml": ACTION})
    server.commit("org/repo", {"action.yml": "tasks: [{}]\n"})
    ref = f"{server.host}/org/repo@{commit[:length]}"
    assert (fetch(ref, project, quiet) / "action.yml").read_text() == ACTION
    assert pins(project) == {ref: commit}
    server.requests.clear()
    fetch(ref, project, quiet, update=length == 40)
    assert server.requests == []


def test_vanished_commit_is_reported(server: GitServer, project: Path) -> None:
    server.commit("org/repo", FILES)
    ref = f"{server.host}/org/repo/kiosk@main"
    folder = fetch(ref, project, quiet)
    repository = server.root / "org/repo.git"
    git(repository, "commit", "-q", "--amend", "-m", "y")
    git(repository, "reflog", "expire", "--expire=now", "--all")
    git(repository, "gc", "-q", "--prune=now")
    (folder / "action.yml").unlink()
    assert "org/repo.git has no commit" in fetch_error(ref, project)


def test_symlinks_and_executable_bits_are_preserved(server: GitServer, project: Path) -> None:
    server.commit("org/repo", {"action.yml": ACTION, "run": "#!/bin/sh\n"})
    repository = server.root / "org/repo.git"
    (repository / "run").chmod(0o755)
    (repository / "link").symlink_to("run")
    server.commit("org/repo", {})
    folder = fetch(f"{server.host}/org/repo@main", project, quiet)
    assert os.readlink(folder / "link") == "run"
    assert os.access(folder / "run", os.X_OK)


def test_concurrent_fetches_keep_all_pins(server: GitServer, project: Path) -> None:
    server.commit("org/repo", FILES, "v1")
    refs = [f"{server.host}/org/repo/kiosk@{name}" for name in ("v1", "main", "refs/heads/main")]
    with ThreadPoolExecutor(len(refs)) as pool:
        list(pool.map(lambda ref: fetch(ref, project, quiet), refs))
    assert pins(project).keys() == set(refs)
    assert len({locate(ref, project) for ref in refs}) == 1
