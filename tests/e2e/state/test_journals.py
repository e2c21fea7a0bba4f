"""Each machine lists the applies that changed it."""

import json
import shutil

import pytest

from tests.e2e.state.test_commits import Clone
from tests.support.site import Site, sh
from tests.support.ssh_fixtures import host_of
from tests.support.sshd import sshd
from tests.support.stub_programs import first_on_path, write_program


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


def test_a_download_that_another_run_takes_over_leaves_the_staging_folder(tmp_path, monkeypatch):
    site = Site(tmp_path)
    write_program(tmp_path / "bin" / "curl", f"echo >>{tmp_path}/attempts; kill -9 $$")
    first_on_path(tmp_path / "bin", monkeypatch)
    download = {"url": "http://127.0.0.1:1/video", "dest": f"{tmp_path}/out/video"}
    site.playbook({"download": download, "retries": 1})
    assert "curl was killed" in site.apply(code=1)
    assert site.read("attempts") == "\n"
    assert [path.is_dir() for path in (tmp_path / "out").iterdir()] == [True]
