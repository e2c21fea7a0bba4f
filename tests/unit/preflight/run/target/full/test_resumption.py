"""The expensive tests of ``../ci/test_resumption.py``."""

import pytest

from tests.support.command import preflight
from tests.support.site import sh
from tests.unit.preflight.run.target.ci.test_resumption import GATE, INIT, MARK, STAT, failed_site


@pytest.mark.parametrize(
    ("reading", "condition"),
    [
        (STAT, "not seen.exists"),
        (STAT, "not seen.stat.exists"),
        ({**STAT, "for_each": [1]}, "not seen.results[0].exists"),
        ({**sh("ls marker || true"), "read_only": True, "register": "seen"}, "not seen.stdout"),
    ],
)
def test_a_guard_that_the_run_itself_has_changed_fails_its_task(tmp_path, reading, condition):
    site = failed_site(tmp_path, reading, MARK, GATE, {**INIT, "when": condition})
    for _ in range(2):  # the retry of the retry must not forget the first reading
        assert "then use apply" in site.run("retry", code=1)


def test_a_reading_sees_the_fix_if_the_run_changed_nothing_after_it(tmp_path):
    site = failed_site(tmp_path, INIT, STAT, {"assert": {"that": "seen.exists"}})
    site.write("marker", "")
    site.run("retry")


@pytest.mark.parametrize(
    ("name", "old", "new", "cause"),
    [
        ("site.yml", '"copy"', '"other"', "it has been edited since"),
        ("site.yml", "quiet", "loud", "a variable or secret that it uses has changed since"),
        ("source", "old", "new", "its source files have changed since"),
    ],
)
def test_an_edit_of_a_completed_task_refuses_the_target(tmp_path, name, old, new, cause):
    copy = {"name": "Copy", "file": {"dest": "copy", "src": "source"}}
    volume = {"file": {"dest": "volume", "content": "{{ volume }}"}}
    site = failed_site(tmp_path, copy, volume, GATE, INIT, vars={"volume": "quiet"})
    site.edit(name, old, new)
    assert f"{cause}: use apply" in site.run("retry", code=3)
    assert site.read("init") is None
    site.edit(name, new, old)
    site.run("retry")
    assert site.read("init") == "x"


@pytest.mark.parametrize(("dest", "code"), [("app/conf", 3), ("app/other", 0)])
def test_a_remaining_task_must_not_undo_a_later_one(tmp_path, dest, code):
    folder = {"directory": {"path": "app"}}
    line = {"file_line": {"path": "app/conf", "line": "volume=5"}}
    site = failed_site(tmp_path, folder, line, GATE)
    site.playbook({"name": "Stock", "file": {"dest": dest, "content": "x"}}, folder, line, GATE)
    out = site.run("retry", code=code)
    assert ("it must run after stock, which is not done" in out) == (code == 3)
    assert site.read("app/conf") == "volume=5\n"


@pytest.mark.parametrize("later", [sh("rm init"), {"file_line": {"path": "init", "line": "y"}}])
def test_a_later_task_may_have_changed_completed_work(tmp_path, later):
    failed_site(tmp_path, INIT, later, GATE).run("retry")


@pytest.mark.parametrize("later", [sh("true"), sh("touch init.log")])
def test_a_lost_file_is_noticed_after_a_command_that_did_not_name_it(tmp_path, later):
    site = failed_site(tmp_path, INIT, later, GATE)
    (tmp_path / "init").unlink()
    assert "init is gone: use apply" in site.run("retry", code=3)
    site.write("init", "x")
    site.run("retry")


def test_a_file_that_a_program_has_edited_since_does_not_stop_a_retry(tmp_path):
    site = failed_site(tmp_path, INIT, GATE, MARK)
    site.write("init", "saved by the player")
    site.run("retry")
    assert (site.read("init"), site.read("marker")) == ("saved by the player", "x")


READ_INIT = sh("cat init >copy || true")
ADD_LINE = {"file_line": {"path": "init", "line": "y"}}


@pytest.mark.parametrize(
    ("done", "remaining"),
    [
        ([INIT], READ_INIT),
        ([INIT, sh("chmod 600 init")], READ_INIT),
        ([INIT, sh("chmod 600 init")], {"file": {"dest": "copy", "remote_src": "init"}}),
        ([INIT], ADD_LINE),
        ([sh("echo x >init", creates="init")], READ_INIT),
    ],
)
def test_a_lost_file_that_a_remaining_task_uses_refuses_the_target(tmp_path, done, remaining):
    site = failed_site(tmp_path, *done, GATE, remaining)
    (tmp_path / "init").unlink()
    assert "use apply" in site.run("retry", code=3)
    assert (site.read("init"), site.read("copy")) == (None, None)
    site.write("init", "x")
    site.run("retry")


@pytest.mark.parametrize(
    ("done", "remaining"),
    [
        ([INIT, sh("echo edited >init")], READ_INIT),
        ([INIT, sh("mkdir etc; mv init etc")], sh("cat etc/init")),
        ([INIT, {"file": {"dest": "init", "ensure": "absent"}}], READ_INIT),
        ([{"file_line": {"path": "init", "line": "y", "ensure": "absent"}}], READ_INIT),
    ],
)
def test_a_file_that_the_playbook_has_changed_or_removed_is_not_lost(tmp_path, done, remaining):
    failed_site(tmp_path, *done, GATE, remaining).run("retry")


def test_the_status_after_a_refusal_says_to_use_apply(tmp_path):
    site = failed_site(tmp_path, INIT, GATE)
    (tmp_path / "init").unlink()
    site.run("retry", code=3)
    assert "site.yml could not be retried: use apply" in preflight(tmp_path, "status").out
    site.apply()
    assert "retried" not in site.run("status")
