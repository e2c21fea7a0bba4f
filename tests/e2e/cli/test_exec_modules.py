"""``exec --template`` and ``exec --module``."""

import json

import pytest

from preflight.project.playbook.ad_hoc import ad_hoc_playbook, script_of
from preflight.records.last_seen import read_last_seen
from preflight.records.run_folders import commands_folder
from tests.support.command import preflight
from tests.support.probe_plugin import events, write

PIN = "Wren-4417-k"
SCHEMA = 'params_schema = {"properties": {"pin": {"writeOnly": True}, "n": {"type": "integer"}}}'
ROOMS = {"a": "Main Hall", "b": "it's $(echo x); \"{ *"}


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    folder = tmp_path / "project"
    folder.mkdir()
    hosts = [{"name": name, "transport": "local", "vars": {"room": ROOMS[name]}} for name in ROOMS]
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    return folder


def module(folder, name, params, *flags, targets="a"):
    text = params if isinstance(params, str) else json.dumps(params)
    return preflight(folder, "exec", "-t", targets, "--module", name, "--params", text, *flags)


def files_with(project, text):
    """Search the project, the cache, and the home folder with the machines' journals."""
    files = (path for path in project.parent.rglob("*") if path.is_file())
    return [path for path in files if text.encode() in path.read_bytes()]


def test_each_rendered_word_stays_one_argument(project):
    words = ["printf", r"<%s>\n", "{{ room }}", "{{ n }} of 'them'", "{{ '' }}", "$HOME"]
    flags = ["-t", "all", "--template", "-e", "n=3", "--output", "json"]
    outcome = preflight(project, "exec", *flags, "--", *words)
    assert outcome.code == 0, outcome.err
    printed = events(outcome, "task_output")
    for name, room in ROOMS.items():
        lines = [
            line["text"] for event in printed if event["target"] == name for line in event["lines"]
        ]
        assert lines == [f"<{room}>", "<3 of 'them'>", "<>", "<$HOME>"]


def test_a_template_does_not_let_the_shell_cut_a_secret(project):
    flags = ["-t", "a", "--template", "--secret-var", f"pin=open {PIN}", "--"]
    cut = preflight(project, "exec", *flags, "touch {{ pin }}")
    assert (cut.code, "[unquoted_secret]" in cut.out) == (1, True)
    whole = preflight(project, "exec", *flags, "echo", "{{ pin }}")
    assert whole.code == 0
    assert PIN not in cut.out + whole.out
    assert not (project / "open").exists()
    assert files_with(project, PIN) == []


@pytest.mark.parametrize("is_windows", [True, False])
def test_the_console_does_not_offer_a_template_as_a_literal_command(is_windows):
    script = "rm -r /srv/{{ room }}"
    assert script_of(ad_hoc_playbook([script], {is_windows}).encode()) == script
    assert script_of(ad_hoc_playbook([script], {is_windows}, renders=True).encode()) == ""


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ([], "put the command after --"),
        (["--"], "the command is empty"),
        (["-e", "a=1", "--", "true"], "-e needs --template"),
        (["--apply", "--", "true"], "--apply needs --module"),
        (["--params", "{}", "--", "true"], "--params needs --module"),
        (["--plugin-dir", ".", "--", "true"], "--plugin-dir needs --module"),
        (["--module", ""], "--module is empty"),
        (["--module", "shell", "--", "true"], "--module takes no command"),
        (["--module", "file", "--stdin"], "--stdin is not for --module"),
        (["--module", "file", "--template"], "--template is not for --module"),
        (["--module", "file", "--config", "{}"], "--config is for plugins"),
        (["--module", "file", "--params", ""], "--params: "),
        (["--module", "file", "--params", "src=x dest=y"], "pass JSON, as in"),
        (["--module", "file", "--params", "[]"], "--params: expected an object"),
        (["--module", "file", "--apply", "--check"], "without --apply, it only checks"),
        (["--module", "file", "--app"], "write it in full"),
    ],
)
def test_a_flag_without_effect_is_refused(project, words, message):
    outcome = preflight(project, "exec", "-t", "a", *words)
    assert (outcome.code, message in outcome.err) == (2, True), outcome.err
    assert not (project / ".preflight").exists()


def test_a_masked_param_is_erased_before_a_new_plugin_is_called(project):
    write(project, declarations=f"{SCHEMA}; global glob; from glob import glob")
    stored = "''.join(open(path).read() for path in glob('.preflight/commands/*.yml'))"
    outcome = module(project, "probe", {"pin": PIN, "check": f"CheckResult(False, {stored})"}, "-v")
    assert "This command contained a secret" in outcome.out, outcome.out


def test_a_module_keeps_its_guards_and_leaves_the_last_change_file(project):
    (project / "empty").mkdir()
    write(project, {"file": {"content": "film", "dest": f"{project}/out/film"}})
    assert preflight(project, "apply", "site.yml", "-t", "a", "--run-id", "site").code == 0
    params = {"src": "empty", "dest": f"{project}/out", "delete": True}
    refused = module(project, "sync", params, "--apply")
    assert (refused.code, "folder_emptied" in refused.out) == (1, True)
    assert (project / "out/film").exists()
    before = read_last_seen(project)["a"].last_change
    assert module(project, "directory", {"path": f"{project}/new"}, "--apply").code == 0
    assert preflight(project, "facts", "a").code == 0
    assert before is not None
    assert read_last_seen(project)["a"].last_change == before


def test_a_reference_to_a_password_can_be_retried(project):
    params = {"name": "nobody-here", "password": "{{ pin }}"}
    assert module(project, "user", params, "--secret-var", f"pin={PIN}").code == 0
    (playbook,) = commands_folder(project).glob("*.yml")
    assert "{{ pin }}" in playbook.read_text()


@pytest.mark.parametrize(
    ("content", "mode", "is_kept"),
    [("password={{ pin }}", "0644", True), ("{{ pin }}\n", "0600", True), (PIN, "0600", False)],
)
def test_a_failed_module_offers_a_retry_if_its_params_are_kept(project, content, mode, is_kept):
    (project / "blocked").touch()
    params = {"dest": f"{project}/blocked/w", "content": content, "mode": mode}
    flags = ["--apply", "--run-id", "first", "--secret-var", "pin=other-4471"]
    outcome = module(project, "file", params, *flags)
    assert (outcome.code, "retry first" in outcome.out) == (1, is_kept), outcome.out


def test_an_error_during_the_run_does_not_cite_the_generated_playbook(project):
    params = {"path": f"{project}/out/{{{{ facts.hostname[:0] }}}}", "ensure": "absent"}
    outcome = module(project, "directory", params)
    assert (outcome.code, ".yml" in outcome.out) == (1, False), outcome.out + outcome.err
