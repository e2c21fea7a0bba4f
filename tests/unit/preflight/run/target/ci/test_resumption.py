"""A retry ends where an uninterrupted apply would have, or says to use apply."""

from tests.support.site import Site, sh

GATE = {"name": "Gate", **sh("test -e fixed")}
INIT = {"name": "Init", "file": {"dest": "init", "content": "x"}}
MARK = {"file": {"dest": "marker", "content": "x"}}
STAT = {"stat": {"path": "marker"}, "register": "seen"}


def failed_site(tmp_path, *tasks, **keys):
    site = Site(tmp_path)
    site.write("source", "old")
    site.playbook(*tasks, **keys)
    site.apply(code=1)
    site.write("fixed", "")
    return site


def test_a_field_that_is_the_same_may_be_used(tmp_path):
    (tmp_path / "marker").write_text("of another size")
    site = failed_site(tmp_path, STAT, MARK, GATE, {**INIT, "when": "seen.stat.exists"})
    site.run("retry")
    assert site.read("init") == "x"


def test_a_source_that_was_put_back_refuses_the_target(tmp_path):
    site = Site(tmp_path)
    site.write("source", "old")
    site.write("new", "other")
    items = [{"src": "new", "dest": "source"}, {"src": "source", "dest": "copy"}]
    copy = {"for_each": items, "file": {"dest": "{{ item.dest }}", "src": "{{ item.src }}"}}
    site.playbook({**copy, "concurrency": 1}, GATE)
    site.apply(code=1)
    site.write("source", "old")
    assert "its source files have changed since: use apply" in site.run("retry", code=3)


def test_a_fix_that_took_completed_work_away_refuses_the_target(tmp_path):
    site = failed_site(tmp_path, INIT, MARK, GATE)
    (tmp_path / "init").unlink()
    assert "init is gone: use apply" in site.run("retry", code=3)


def test_a_file_that_is_about_to_be_deleted_may_be_gone(tmp_path):
    site = failed_site(tmp_path, INIT, GATE, {"file": {"dest": "init", "ensure": "absent"}})
    (tmp_path / "init").unlink()
    site.run("retry")
