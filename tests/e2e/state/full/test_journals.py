"""The expensive tests of ``../test_journals.py``."""

import json
import shlex
import shutil
import sys

import pytest

from tests.e2e.state.test_commits import Clone
from tests.support.site import sh
from tests.support.ssh_fixtures import host_of
from tests.support.sshd import sshd


@pytest.fixture
def clones(tmp_path):
    ana, ben = Clone(tmp_path / "ana"), Clone(tmp_path / "ben")
    ana.user, ben.user = "ana", "ben"
    ana.folder.mkdir()
    ana.machines.mkdir()
    ana.git("init")
    ana.commit("one")
    ana.git("clone", ".", str(ben.folder))
    return ana, ben


def listed(clone):
    rows = clone.json("changes")
    return sorted((row["user"], row["target"], row["task"], row["outcome"]) for row in rows)


MAIN = "from preflight_tui.__main__ import main_headless; main_headless()"


def test_each_apply_is_listed_once_also_without_its_record_or_its_end(clones):
    ana, ben = clones
    ana.apply("--run-id", "nightly")
    shutil.rmtree(ana.folder / ".preflight")
    ana.run("changes", "--refresh")
    ana.commit("two")
    ana.apply("-t", "a", "--run-id", "nightly")
    (journal,) = (j for j in ana.machines.rglob("journal-*") if j.read_text().count("{") == 4)
    expected = [("ana", name, "Page", "changed") for name in "aab"]
    for clone in ana, ben:
        clone.run("changes", "--refresh")
        assert listed(clone) == expected

    journal.write_text("".join(journal.read_text().splitlines(keepends=True)[:-1]))
    shutil.rmtree(ben.folder / ".preflight")
    assert "end unknown" in ben.run("changes", "--refresh")


def test_a_halt_names_another_playbooks_apply_during_the_soak(clones):
    ana, ben = clones
    dark = ana.machines / "dark"
    ben.write("other.yml", json.dumps({"tasks": [{"file": {"dest": str(dark), "content": ""}}]}))
    other = shlex.join([sys.executable, "-c", MAIN, "apply", "other.yml", "-t", "a"])
    page = {"dest": f"{ana.machines}/a", "content": "new"}
    # The check after the change still passes, and then lets Ben break the machine.
    check = f"[ ! -e {dark} ] || exit 1; [ ! -e {page['dest']} ] || (cd {ben.folder}; {other})"
    ana.playbook({"file": page}, health=[sh(check)], targets=["a"])
    output = " ".join(ana.apply("--waves", "1", "--soak", "1ms", code=1).split())
    assert "meanwhile there was ana's apply of other.yml" in output


def test_a_colleague_reads_names_and_outcomes_but_no_values(clones):
    ana, ben = clones
    page = {"dest": f"{ana.machines}/page", "content": "{{ word }}"}
    tasks = {"name": "Say {{ word }}", "file": page}, {"name": "Break", **sh("false")}
    ana.playbook(*tasks, targets=["a"])
    ana.apply("-e", "word=hunter2", code=1)
    ana.run("exec", "-t", "a", "--", "echo", "hunter2")
    (journal,) = ana.machines.rglob("journal-*")
    assert "hunter2" not in journal.read_text()
    with journal.open("a") as file:
        file.write('{"at":"torn')

    ben.run("check", "site.yml", "-t", "a", code=None)
    assert "the tasks of 1 apply from elsewhere are missing" in ben.run("changes")
    output = ben.run("changes", "--refresh", "no-such-word")
    for text in ("a has 1 damaged line", "a: the journal is complete since", "ran echo", "Break"):
        assert text in output
    assert "the search could not be applied" in output
    assert "the search could not be applied" not in ben.run("changes")
    assert listed(ben) == [
        ("ana", "a", "Break", "failed"),
        ("ana", "a", "Say {{ word }}", "changed"),
        ("ana", "a", "command", "changed"),
    ]


def test_a_renamed_host_keeps_its_journal(tmp_path):
    site = Clone(tmp_path / "site")
    site.folder.mkdir()
    site.machines.mkdir()
    with sshd(f"SetEnv XDG_STATE_HOME={site.machines}", isolated=False) as server:
        fields = "address", "port", "username", "private_key", "known_hosts_file", "ssh_config"
        login = {field: getattr(host_of(server), field) for field in fields}

        def call_it(name):
            site.write(
                "preflight.yml", json.dumps({"inventory": {"hosts": [{"name": name, **login}]}})
            )
            site.playbook({"name": f"As {name}", **sh("true")})
            shutil.rmtree(site.folder / ".preflight", ignore_errors=True)

        def journal():
            site.run("changes", "--refresh")
            return [(target, task) for _, target, task, _ in listed(site)]

        call_it("lobby")
        site.apply()
        call_it("foyer")
        assert journal() == [("foyer", "As lobby")]
        site.apply()
        call_it("foyer")
        assert journal() == [("foyer", "As foyer"), ("foyer", "As lobby")]


def test_a_journal_that_cannot_be_written_is_reported_and_not_called_complete(clones):
    ana, ben = clones
    ana.apply("-t", "a")
    (journal,) = ana.machines.rglob("journal-*")
    saved = journal.rename(ana.machines / "saved")
    journal.mkdir()
    ana.commit("two")
    assert ana.apply("-t", "a").count("cannot write the tracking files") == 1
    journal.rmdir()
    saved.rename(journal)
    output = ben.run("changes", "--refresh", "-t", "a")
    assert "a: the journal has no entry for run" in output
    assert "complete" not in output
