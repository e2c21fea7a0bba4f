"""The expensive tests of ``../test_warning_policy.py``."""

import pytest

from tests.e2e.cli.test_warning_policy import _TAG, _codes, _page, _project, _script
from tests.support.command import preflight

_GUARD = "folder_emptied"  # an error that can stop a bundle or a review too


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


def test_help_explains_a_warning(tmp_path):
    assert "single quotes" in preflight(tmp_path, "help", _TAG).out
    assert "single quotes" in preflight(tmp_path, "help", _TAG.replace("_", "-")).out


def test_warning_that_only_validate_shows_stops_a_run_as_an_error(tmp_path):
    task = "{shell: {cmd: echo, env: {password: hunter22}}%s}"
    _project(tmp_path, [task % ""], "{plaintext_password: error}")
    refused = preflight(tmp_path, "apply", "site.yml")
    assert (refused.code, "[plaintext_password]" in refused.err) == (2, True), refused
    ignoring = task % ", ignore_warnings: plaintext_password"
    _project(tmp_path, [ignoring], "{plaintext_password: error}")
    assert preflight(tmp_path, "apply", "site.yml").code == 0
