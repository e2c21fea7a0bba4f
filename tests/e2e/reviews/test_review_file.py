"""A saved review serves every recipient, and its author knows what it gives away."""

from tests.support.command import preflight
from tests.support.site import Site, sh


def test_saving_a_password_warns_without_showing_it(tmp_path):
    Site(tmp_path).playbook(sh("true"))
    risky = ["db.password=hunter2", "vnc_pass=hunter2", "url=http://me:hunter2@127.0.0.1"]
    flags = [f"-e{each}" for each in (*risky, "bypass=1", "token=")]
    done = preflight(tmp_path, "check", "site.yml", "--save", "seen.json", *flags)
    shown = done.out + done.err
    for override in risky:
        assert f"--save stores -e {override.partition('=')[0]} in plain text" in shown
    for absent in ("hunter2", "stores -e bypass", "stores -e token"):
        assert absent not in shown


def test_apply_outside_the_project_says_where_to_run_it(tmp_path):
    for name in ("project", "other"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "preflight.yml").write_text("{}")
    (tmp_path / "project/site.yml").write_text("tasks: [{shell: {cmd: 'true'}}]")
    preflight(tmp_path / "project", "check", "site.yml", "--save", "../seen.json")
    applied = preflight(tmp_path / "other", "apply", "--reviewed", "../seen.json")
    assert (applied.code, "folder where it was checked" in applied.err) == (2, True)
    (tmp_path / "seen.json").rename(tmp_path / "project/seen.json")  # now it shows the way
    applied = preflight(tmp_path / "other", "apply", "--reviewed", "../project/seen.json")
    assert (applied.code, "1 changed" in applied.out) == (0, True), applied.err
