"""The user can ignore a warning by its name, or make it an error."""

import json

import pytest

from preflight.errors import ConfigError
from preflight.warnings import Warn, WarningPolicy
from tests.support.command import preflight

_TAG = "lost_backslashes"
_GUARD = "folder_emptied"  # an error that can stop a bundle or a review too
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


@pytest.mark.parametrize("output", ["text", "markdown", "junit"])
def test_warning_of_several_tasks_and_targets_appears_once_with_its_name(tmp_path, output):
    lamp = _script(tmp_path, warns_in="check")
    _project(tmp_path, [_page(tmp_path, "a"), _page(tmp_path, "b"), lamp, lamp])
    out = preflight(tmp_path, "check", "site.yml", "--output", output).out.replace("\\", "")
    assert (out.count(f"[{_TAG}]"), out.count("dim lamp [from_script]")) == (1, 1), out
    assert "tasks 'a', 'b': " in out


@pytest.mark.parametrize(
    ("text", "name"), [("note: dim", "from_script"), (f"{_TAG}: raw tag", _TAG)]
)
def test_script_names_its_warning_or_gets_the_general_name(tmp_path, text, name):
    _project(tmp_path, [_script(tmp_path, warns_in="check", text=text)])
    out = preflight(tmp_path, "check", "site.yml", "--output", "json").out
    assert _codes(out) == {("warning", name)}


def test_strict_validation_respects_each_way_to_ignore(tmp_path):
    def code(*flags):
        return preflight(tmp_path, "validate", "--strict", "site.yml", *flags).code

    _project(tmp_path, [_page(tmp_path)])
    assert (code(), code("--ignore-warning", _TAG)) == (2, 0)
    _project(tmp_path, [_page(tmp_path)], f"{{{_TAG}: ignore}}")
    assert code() == 0
    ignoring = _page(tmp_path, more=f", ignore_warnings: {_TAG}")
    _project(tmp_path, [ignoring], f"{{{_TAG}: error}}")
    assert code() == 0
    _project(tmp_path, [ignoring, _page(tmp_path, "other")])
    assert code() == 2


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


@pytest.mark.parametrize("flags", [[], ["--processes", "2"], ["--waves", "1,rest"]])
def test_error_in_a_check_prevents_the_change_despite_ignore_errors(tmp_path, flags):
    task = _script(tmp_path, warns_in="check", more=", ignore_errors: true")
    _project(tmp_path, [task], "{from_script: error}")
    outcome = preflight(tmp_path, "apply", "site.yml", *flags)
    assert (outcome.code, "warning_as_error" in outcome.out) == (1, True), outcome
    assert not (tmp_path / "made").exists()
    assert preflight(tmp_path, "retry", "--ignore-warning", "from_script").code == 0
    assert (tmp_path / "made").exists()


@pytest.mark.parametrize("flags", [["-t", "pc1"], ["--processes", "2"]])
def test_error_in_an_apply_fails_its_own_task_and_keeps_the_handler_due(tmp_path, flags):
    tasks = [
        _script(tmp_path, warns_in="apply", more=", ignore_errors: true"),
        f"{{on_change: lamp, directory: {{path: {tmp_path / 'handled'}}}}}",
        f"{{always: true, directory: {{path: {tmp_path / 'started'}}}}}",
    ]
    _project(tmp_path, tasks, "{from_script: error}")
    outcome = preflight(tmp_path, "apply", "site.yml", *flags)
    assert (outcome.code, "! lamp failed on pc1" in outcome.out) == (1, True), outcome
    assert "~ lamp" in outcome.out
    assert ((tmp_path / "started").exists(), (tmp_path / "handled").exists()) == (True, False)
    assert preflight(tmp_path, "retry").code == 1
    tasks[0] = "{name: lamp, shell: {cmd: 'true', unless: ['true']}}"
    _project(tmp_path, tasks)
    assert preflight(tmp_path, "apply", "site.yml").code == 0
    assert (tmp_path / "handled").exists()


def test_error_in_the_last_task_halts_a_rollout_and_shows_everywhere(tmp_path):
    _project(tmp_path, [_script(tmp_path, warns_in="apply")], "{from_script: error}")
    out = preflight(tmp_path, "apply", "site.yml", "--waves", "pc1,rest", "-q").out
    assert "dim lamp. To allow this, pass --ignore-warning from_script [from_script]" in out
    assert "targets 1 failed, 1 not started" in out
    assert 'failures="1"' in preflight(tmp_path, "replay", "--output", "junit").out


def test_removed_task_as_an_error_stops_each_run_until_it_is_let_go(tmp_path):
    kept, removed = (f"{{name: {n}, directory: {{path: {tmp_path / n}}}}}" for n in "ab")
    _project(tmp_path, [kept, removed])
    assert preflight(tmp_path, "apply", "site.yml").code == 0
    _project(tmp_path, [kept], "{task_removed: error}")
    for command in ("apply", "check"):
        outcome = preflight(tmp_path, command, "site.yml")
        assert (outcome.code, outcome.err.count("no longer in site.yml: 'b'")) == (2, 1), outcome
    assert preflight(tmp_path, "apply", "site.yml", "--ignore-warning", "task_removed").code == 0
    assert preflight(tmp_path, "check", "site.yml").code == 0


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


def test_review_keeps_the_flag_of_its_check(tmp_path):
    _project(tmp_path, [_page(tmp_path)], f"{{{_TAG}: error}}")
    flags = ["-t", "pc1", "--save", "review.json", "--ignore-warning", _TAG]
    assert preflight(tmp_path, "check", "site.yml", *flags).code == 0
    assert preflight(tmp_path, "apply", "--reviewed", "review.json").code == 0
    assert (tmp_path / "page").exists()


def test_reviewed_apply_obeys_an_error_that_was_set_after_the_check(tmp_path):
    tasks = [_script(tmp_path, warns_in="check", text=f"{_GUARD}: dim lamp")]
    _project(tmp_path, tasks, f"{{{_GUARD}: warn}}")
    assert preflight(tmp_path, "check", "site.yml", "--save", "review.json").code == 0
    _project(tmp_path, tasks, f"{{{_GUARD}: error}}")
    outcome = preflight(tmp_path, "apply", "--reviewed", "review.json")
    assert (outcome.code != 0, "warning_as_error" in outcome.out) == (True, True), outcome
    assert not (tmp_path / "made").exists()


def test_bundle_keeps_the_decisions_of_its_project_and_tasks(tmp_path):
    page = _page(tmp_path, more=f", ignore_warnings: {_TAG}")
    script = _script(tmp_path, warns_in="check", text=f"{_GUARD}: dim lamp")
    _project(tmp_path, [page, script], f"{{{_GUARD}: warn}}")
    staged = preflight(tmp_path, "stage", "site.yml", "-t", "pc1")
    assert staged.code == 0, staged
    (bundle,) = tmp_path.rglob("*pc1*.zip")
    (tmp_path / "preflight.yml").write_text("")
    outcome = preflight(tmp_path, "apply", "--bundle", str(bundle), "-t", "pc1")
    assert (outcome.code, f"[{_GUARD}]" in outcome.out, _TAG in outcome.out) == (0, True, False)
    assert ((tmp_path / "page").exists(), (tmp_path / "made").exists()) == (True, True)


def test_bundle_runs_although_it_lists_a_retired_name_and_its_script_prints_one(tmp_path):
    retired = "app_restarts_itself"
    script = _script(tmp_path, warns_in="check", text=f"{retired}: endless loop")
    _project(tmp_path, [script], f"{{{retired}: error}}")
    assert preflight(tmp_path, "stage", "site.yml", "-t", "pc1").code == 0
    (bundle,) = tmp_path.rglob("*pc1*.zip")
    outcome = preflight(tmp_path, "apply", "--bundle", str(bundle), "-t", "pc1")
    assert (outcome.code, (tmp_path / "made").exists()) == (0, True)
    assert f"{retired}: endless loop [from_script]" in outcome.out


def test_misspelt_name_gets_a_suggestion(tmp_path):
    expected = f"unknown warning 'lost_backslashs'; did you mean '{_TAG}'?"
    _project(tmp_path, [_page(tmp_path)], "{lost_backslashs: error}")
    assert expected in preflight(tmp_path, "validate", "site.yml").err
    _project(tmp_path, [_page(tmp_path, more=", ignore_warnings: [lost_backslashs]")])
    assert expected in preflight(tmp_path, "validate", "site.yml").err
    flags = ["--ignore-warning", "lost_backslashs"]
    assert expected in preflight(tmp_path, "check", "site.yml", *flags).err


def test_help_explains_a_warning(tmp_path):
    assert "single quotes" in preflight(tmp_path, "help", _TAG).out
    assert "single quotes" in preflight(tmp_path, "help", _TAG.replace("_", "-")).out


def test_empty_tags_warn_and_can_stop_the_run(tmp_path):
    _project(tmp_path, [_script(tmp_path, warns_in="apply")])
    assert "[empty_tags]" in preflight(tmp_path, "check", "site.yml", "--tags", "").out
    assert preflight(tmp_path, "apply", "site.yml", "--tags", "").code == 2


def test_warning_that_only_validate_shows_stops_a_run_as_an_error(tmp_path):
    task = "{shell: {cmd: echo, env: {password: hunter22}}%s}"
    _project(tmp_path, [task % ""], "{plaintext_password: error}")
    refused = preflight(tmp_path, "apply", "site.yml")
    assert (refused.code, "[plaintext_password]" in refused.err) == (2, True), refused
    ignoring = task % ", ignore_warnings: plaintext_password"
    _project(tmp_path, [ignoring], "{plaintext_password: error}")
    assert preflight(tmp_path, "apply", "site.yml").code == 0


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
