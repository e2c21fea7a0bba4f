"""What the home screen shows of a real Git checkout, which it must not change."""

import json
import threading
from datetime import UTC

import pytest

from preflight.events.masking import Secrets
from preflight.events.types import timestamp
from preflight.project.git_state import read_commit, read_position, read_subjects
from preflight.records.last_seen import last_seen_path
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home import commits, git_status
from preflight_tui.views.changes.commit_text import commit_lines
from preflight_tui.views.text.parts import text_of
from tests.support.git_server import git
from tests.tui.harness import open_app

CONFIG = {"inventory": {"hosts": [{"name": "hall", "transport": "local"}]}}


def commit(folder, subject, files):
    for name, text in files.items():
        (folder / name).write_text(text)
    git(folder, "add", *files)
    git(folder, "commit", "-m", subject)
    return git(folder, "rev-parse", "HEAD")


@pytest.fixture
def origin(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    folder = tmp_path / "origin"
    git(tmp_path, "init", "-b", "main", "origin")
    git(folder, "config", "uploadpack.allowFilter", "true")
    commit(folder, "Begin", {"preflight.yml": json.dumps(CONFIG), "page.txt": "winter\n"})
    return folder


def colleague_applies(project, commit_id):
    change = {"user": "ben", "at": timestamp(), "playbook": "site.yml", "run_id": "theirs"}
    last_seen_path(project).parent.mkdir(parents=True)
    sighting = {"last_change": change | {"commit": commit_id, "has_edits": True}}
    last_seen_path(project).write_text(json.dumps({"hall": sighting}))


def shown(folder, commit_id, *secrets):
    lines = commit_lines(read_commit(folder, commit_id), Secrets(secrets), UTC)
    return "\n".join(map(text_of, lines))


async def test_a_git_that_hangs_blocks_no_key(origin, monkeypatch):
    monkeypatch.chdir(origin)
    colleague_applies(origin, "0123abc")
    release = threading.Event()

    def hang(*_):
        assert threading.current_thread() is not threading.main_thread()
        release.wait()
        return {}

    monkeypatch.setattr(git_status, "read_position", lambda *_: hang() or None)
    monkeypatch.setattr(commits, "read_subjects", hang)
    monkeypatch.setattr(commits, "read_commit", lambda *_: hang() or None)
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        try:
            await ui.press("6")
            await ui.sees("0123abc")
            await ui.press("enter", "1")
            await ui.sees("Machines (1)", "reading the commit")
        finally:
            release.set()
        await ui.until(lambda: not ui.app.jobs.activities)
        assert ui.app.home.is_visible


def test_only_a_commits_own_id_finds_it(origin):
    head, blob = git(origin, "rev-parse", "HEAD", "HEAD:page.txt").split()
    git(origin, "branch", "abcdef0")
    others = ["--all", "HEAD", "abcdef0", blob, "f" * 40, f"{head}\n--output=out", "\0"]
    assert read_subjects(origin, [*others, head[:9], head]) == {head[:9]: "Begin", head: "Begin"}
    assert [read_commit(origin, each) for each in others] == [None] * len(others)


def test_a_diff_hides_what_may_be_a_secret_and_decrypts_nothing(origin):
    git(origin, "config", "diff.vault.textconv", "echo hidden-by-git <")
    files = {
        ".gitattributes": "*.enc diff=vault\n",
        "a.enc": "encrypted\n",
        ".env": "DB=hidden-by-name\n",
        "block.yml": "password: |\n  hidden-below\n",
        "default.yml": "token: \"{{ vars.a | default('hidden-default') }}\"\n",
        "header.yml": "authorization: hidden-header\n",
        "known.txt": "hidden-one\nhidden-two\n",
        "my références.yml": 'password: secret:wifi\ntoken: "{{ vars.token }}"\n',
    }
    head = commit(origin, "Set password=hidden-subject", files)
    text = shown(origin, head, "hidden-one\nhidden-two")
    assert "hidden-" not in text
    assert "+encrypted" in text
    assert "my références.yml  new\n@@ -0,0 +1,2 @@\n+password: secret:wifi" in text


def test_the_position_of_unusual_checkouts(origin):
    (origin / "untracked").mkdir()
    assert read_position(origin / "untracked", []) is None
    for name in ("new.yml", "review.md"):
        (origin / name).touch()
    git(origin, "switch", "--detach")
    position = read_position(origin, [origin / "new.yml"])
    assert (position.branch, position.edits, position.behind) == ("", 1, 0)
    (origin / ".git" / "config").write_text("[broken")
    assert "config" in read_position(origin, []).refusal
