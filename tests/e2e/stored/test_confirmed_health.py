"""A confirmed verdict is stored beside the history, which stays complete for every release."""

import shutil

import pytest

from preflight.history import target_history
from preflight.history.target_history import summarize_runs, summary_path
from preflight.records.run_folders import list_runs, runs_folder
from tests.support.command import preflight
from tests.support.releases import COMMITS, Release


@pytest.fixture
def project(tmp_path):
    hosts = "[{name: a, transport: local}, {name: b, transport: local}]"
    (tmp_path / "preflight.yml").write_text(f"inventory: {{hosts: {hosts}}}")
    (tmp_path / "site.yml").write_text(
        f"health: [{{name: Up, shell: {{cmd: test, args: ['!', -e, {tmp_path}/down]}}}}]\n"
        f"tasks: [{{name: Sign, file: {{dest: {tmp_path}/sign, content: x}}}}]"
    )
    return tmp_path


def histories(project):
    return summarize_runs(project, list_runs(project))


def verdict(project, target="a"):
    return histories(project)[target].health["site.yml"]


def refresh(project, target="a"):
    """Check the health, remove all records, and return the run's ID."""
    preflight(project, "health", "site.yml", "-t", target)
    run_id = list_runs(project)[0].run_id
    shutil.rmtree(runs_folder(project))
    return run_id


@pytest.mark.full_except(version="0.13.0")
@pytest.mark.parametrize("version", COMMITS)
def test_a_history_without_records_is_taken_over(project, tmp_path_factory, version):
    old = Release(version, tmp_path_factory.mktemp("old"))
    old.preflight(project, "check", "site.yml", "-t", "all")
    refresh(project)
    stored = summary_path(project).read_bytes()
    assert refresh(project) == verdict(project).run_id
    assert summary_path(project).read_bytes() == stored
    for target in "ab":
        evidence = histories(project)[target].read_ledger().evidence.values()
        assert [entry.differs for entry in evidence] == [True]
    (project / "down").touch()
    refresh(project)
    assert verdict(project).verdict == "unhealthy"


@pytest.mark.full_for("0.14.0", "0.15.0", "0.16.0", "0.17.0")
@pytest.mark.parametrize("version", ["0.14.0", "0.15.0", "0.16.0", "0.17.0", "0.18.0", "0.19.0"])
def test_confirmation_of_an_earlier_release_is_read(project, tmp_path_factory, version):
    old = Release(version, tmp_path_factory.mktemp("old"))
    for run_id in ("first", "second"):
        old.preflight(project, "health", "site.yml", "-t", "a", "--run-id", run_id)
    shutil.rmtree(runs_folder(project))
    assert b'"second"' not in summary_path(project).read_bytes()
    assert (verdict(project).verdict, verdict(project).run_id) == ("healthy", "second")


def test_confirmations_that_a_kill_left_behind_hide_no_later_verdict(project):
    file = summary_path(project).with_name("confirmed.json")
    refresh(project)
    refresh(project)
    outdated = file.read_bytes()
    (project / "down").touch()
    refresh(project)
    for content in (outdated, outdated[:20]):
        file.write_bytes(content)
        assert verdict(project).verdict == "unhealthy"


def test_a_slow_writer_keeps_the_confirmation_of_another(project, monkeypatch):
    run_ids = [refresh(project, "all")]

    def lock_after_a_refresh(folder):
        monkeypatch.undo()
        run_ids.append(refresh(project, "b"))
        return target_history.file_lock(folder)

    monkeypatch.setattr(target_history, "file_lock", lock_after_a_refresh)
    histories(project)
    assert [verdict(project, target).run_id for target in "ab"] == run_ids
