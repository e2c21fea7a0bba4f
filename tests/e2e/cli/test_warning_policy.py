"""The user can ignore a warning by its name, or make it an error."""

import json

import pytest

from preflight.errors import ConfigError
from preflight.warnings import Warn, WarningPolicy
from tests.support.command import preflight

_TAG = "lost_backslashes"
_HOSTS = "inventory: {hosts: [{name: pc1, transport: local}, {name: pc2, transport: local}]}\n"


def _project(folder, tasks, warnings=f"{{{_TAG}: warn}}", more=""):
    (folder / "preflight.yml").write_text(f"{_HOSTS}warnings: {warnings}\n{more}")
    (folder / "site.yml").write_text("tasks:\n" + "".join(f"  - {task}\n" for task in tasks))


def _page(folder, name="page", more=""):
    file = rf'{{dest: {folder / name}, content: "C:\temp"}}'
    return f"{{name: {name}, file: {file}{more}}}"


def _script(folder, *, warns_in, text="dim lamp", more=""):
    """A command that creates ``made``, and warns in its check or in its apply."""
    warn = f"echo 'preflight-warning: {text}' >&2; "
    check, apply = (warn, "") if warns_in == "check" else ("", warn)
    shell = {"script": f"{apply}touch {folder}/made", "unless": ["sh", "-c", f"{check}false"]}
    return f"{{name: lamp, shell: {json.dumps(shell)}{more}}}"


def _codes(out):
    events = map(json.loads, out.splitlines())
    return {(e["level"], e["code"]) for e in events if e["type"] == "diagnostic"}


def test_task_ignores_the_warnings_of_its_action(tmp_path):
    (action := tmp_path / "actions/page").mkdir(parents=True)
    tasks = [_page(tmp_path), _script(tmp_path, warns_in="check")]
    (action / "action.yml").write_text(f"tasks: [{', '.join(tasks)}]")
    _project(tmp_path, [f"{{uses: page, ignore_warnings: [{_TAG}, from_script]}}"])
    outcome = preflight(tmp_path, "check", "site.yml", "--output", "json")
    assert (outcome.code, _codes(outcome.out)) == (0, set())


def test_error_in_the_playbook_stops_before_any_target(tmp_path):
    _project(tmp_path, [_script(tmp_path, warns_in="apply"), _page(tmp_path)], f"{{{_TAG}: error}}")
    outcome = preflight(tmp_path, "apply", "site.yml", "--output", "json")
    assert (outcome.code, json.loads(outcome.out)["errors"][0]["code"]) == (2, _TAG)
    assert not (tmp_path / "made").exists()
    assert not list(tmp_path.glob(".preflight/runs/*/events.ndjson"))


def test_error_in_the_last_task_halts_a_rollout_and_shows_everywhere(tmp_path):
    _project(tmp_path, [_script(tmp_path, warns_in="apply")], "{from_script: error}")
    out = preflight(tmp_path, "apply", "site.yml", "--waves", "pc1,rest", "-q").out
    assert "dim lamp. To allow this, pass --ignore-warning from_script [from_script]" in out
    assert "targets 1 failed, 1 not started" in out
    assert 'failures="1"' in preflight(tmp_path, "replay", "--output", "junit").out


def test_removed_task_that_only_read_draws_no_warning(tmp_path):
    kept = f"{{directory: {{path: {tmp_path / 'a'}}}}}"
    readers = ["{debug: {msg: hello}}", "{shell: {cmd: 'true'}, read_only: true}"]
    for tasks in ([kept, *readers], [kept]):
        _project(tmp_path, tasks, "{task_removed: error}")
        assert preflight(tmp_path, "apply", "site.yml").code == 0


def test_run_counts_the_warnings_about_its_command_line(tmp_path):
    _project(tmp_path, [_page(tmp_path)])
    out = preflight(tmp_path, "check", "site.yml", "-e", "token=abc").out
    assert "[plaintext_password]" in out
    assert f"; {out.count('warning: ')} warnings; " in out


def test_validate_labels_its_warnings_and_annotates_relative_paths(tmp_path, monkeypatch):
    monkeypatch.delenv("GITHUB_WORKSPACE", raising=False)
    _project(tmp_path, [_page(tmp_path)], more="vars:\n  colour: #ff0000\n")
    outcome = preflight(tmp_path, "validate", "site.yml", "--output", "github")
    assert [line[:9] for line in outcome.err.splitlines()] == ["warning: "] * 2
    assert "::warning file=preflight.yml," in outcome.out


def test_misspelt_name_gets_a_suggestion(tmp_path):
    expected = f"unknown warning 'lost_backslashs'; did you mean '{_TAG}'?"
    _project(tmp_path, [_page(tmp_path)], "{lost_backslashs: error}")
    assert expected in preflight(tmp_path, "validate", "site.yml").err
    _project(tmp_path, [_page(tmp_path, more=", ignore_warnings: [lost_backslashs]")])
    assert expected in preflight(tmp_path, "validate", "site.yml").err
    flags = ["--ignore-warning", "lost_backslashs"]
    assert expected in preflight(tmp_path, "check", "site.yml", *flags).err


def test_empty_tags_warn_and_can_stop_the_run(tmp_path):
    _project(tmp_path, [_script(tmp_path, warns_in="apply")])
    assert "[empty_tags]" in preflight(tmp_path, "check", "site.yml", "--tags", "").out
    assert preflight(tmp_path, "apply", "site.yml", "--tags", "").code == 2


@pytest.mark.parametrize("flags", [[], ["--processes", "2"]])
def test_failed_fact_fails_each_target_that_reads_it(tmp_path, flags):
    task = f"{{when: facts.own.room != 1, directory: {{path: {tmp_path / 'made'}}}}}"
    facts = "facts: {room: 'echo no >&2; false'}"
    _project(tmp_path, [task], "{custom_fact_failed: error}", facts)
    outcome = preflight(tmp_path, "apply", "site.yml", "-q", *flags)
    assert (outcome.code, outcome.out.count("--ignore-warning custom_fact_failed")) == (1, 2)
    assert "targets 2 failed; tasks 2 failed" in outcome.out
    assert not (tmp_path / "made").exists()


def test_command_without_the_flag_offers_the_setting():
    warning = Warn.FETCH_INCOMPLETE.saying("a file is missing")
    with pytest.raises(ConfigError, match="set 'fetch_incomplete: warn' under warnings"):
        WarningPolicy({"fetch_incomplete": "error"}).sift([warning])


def test_stage_refuses_what_would_stop_the_bundle(tmp_path):
    _project(tmp_path, [_page(tmp_path)], f"{{{_TAG}: error}}")
    assert preflight(tmp_path, "stage", "site.yml", "-t", "pc1").code == 2
