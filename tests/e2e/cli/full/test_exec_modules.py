"""The expensive tests of ``../test_exec_modules.py``."""

import json
from xml.etree.ElementTree import fromstring

import pytest

from preflight.project.playbook.ad_hoc import ad_hoc_playbook, user_guard
from preflight.records.run_folders import commands_folder
from tests.e2e.cli.test_exec_modules import PIN, ROOMS, SCHEMA, files_with, module
from tests.e2e.cli.test_exec_modules import project as project
from tests.support.command import preflight
from tests.support.fleet import inventory
from tests.support.probe_plugin import write
from tests.support.ssh_fixtures import servers as servers


def test_a_module_changes_nothing_without_apply_and_neither_does_its_retry(project):
    params = {"content": "{{ room }}", "dest": f"{project}/{{{{ target.name }}}}/room"}
    (project / "b").touch()
    checked = module(project, "file", params, "--run-id", "look", targets="all")
    assert (checked.code, "repeat the command with: --apply" in checked.out) == (1, True)
    (project / "b").unlink()
    assert preflight(project, "retry", "look").code == 0
    assert not (project / "a").exists()
    assert not (project / "b").exists()
    assert "no changes yet" in "".join(preflight(project, "changes")[1:])

    applied = module(project, "file", params, "--apply", targets="all")
    assert (applied.code, "--apply" in applied.out) == (0, False)
    assert {name: (project / name / "room").read_text() for name in ROOMS} == ROOMS
    assert f"ran file; added {project}/a/room" in preflight(project, "changes", "a").out


def test_src_starts_only_at_the_folder_in_which_the_command_was_typed(project):
    typed_in = project / "staging"
    typed_in.mkdir()
    (project / "motd").write_text("wrong")
    params = {"src": "motd", "dest": f"{project}/etc/motd"}
    missing = module(typed_in, "file", params, "--apply")
    assert (missing.code, f"looked for {typed_in}/motd" in missing.err) == (2, True)

    (typed_in / "motd").write_text("right")
    (project / "etc").touch()
    assert module(typed_in, "file", params, "--apply", "--run-id", "first").code == 1
    (project / "etc").unlink()
    assert preflight(project, "retry", "first").code == 0
    assert (project / "etc/motd").read_text() == "right"


@pytest.mark.parametrize("params", ['{"content": 1.10, "dest": "%s"}', "content: 1.10\ndest: %s"])
def test_params_keep_their_spelling(project, params):
    params %= project / "version"
    if not params.startswith("{"):
        (project / "params.yml").write_text(f"---\n{params}\nmode: 0640\n")
    outcome = module(project, "file", params if "{" in params else "params.yml", "--apply")
    assert outcome.code == 0, outcome.err
    assert (project / "version").read_text() == "1.10"
    assert "{" in params or (project / "version").stat().st_mode & 0o777 == 0o640


def test_json_strings_stay_as_they_are(project):
    content = "0o17 \t\U0001f3ac\x85\u2028 # no\n  1e3: 'x'\n" * 9
    assert (
        module(project, "file", {"content": content, "dest": f"{project}/o"}, "--apply").code == 0
    )
    assert (project / "o").read_text() == content


@pytest.mark.parametrize(
    ("name", "params", "message"),
    [
        ("user", {"nam": "a", "password": PIN}, "unknown key 'nam'; did you mean 'name'?"),
        ("probe", {"n": "many", "pin": PIN}, "/n: "),
    ],
)
def test_bad_params_fail_as_in_a_playbook_before_any_contact(project, name, params, message):
    write(project, declarations=SCHEMA)
    outcome = module(project, name, params, "--apply")
    assert outcome.code == 2
    assert not (project / ".preflight/targets/last-seen.json").exists()
    assert files_with(project, PIN) == []
    write(project, {"module": name, "params": params}, declarations=SCHEMA)
    for text in (outcome.err, preflight(project, "apply", "site.yml", "-t", "a").err):
        assert text[text.index(message) :].splitlines()[0] in outcome.err


@pytest.mark.parametrize(
    ("name", "params", "flags"),
    [
        ("user", {"name": "nobody-here", "password": PIN}, []),
        ("file", {"dest": "w", "content": f"password={PIN}\n"}, ["--apply"]),
        ("file", {"dest": "w", "content": PIN, "mode": "0600"}, []),
        ("file_line", {"path": "w", "line": f"password={PIN}", "create": True}, []),
        ("file_key", {"path": "w.json", "values": {"db": {"password": PIN}}}, []),
        ("probe", {"pin": PIN, "apply": "ApplyResult(args['pin'])"}, ["--apply"]),
        ("probe", {"pin": "{{ code }}"}, ["--apply", "-e", f"code={PIN}"]),
    ],
)
def test_a_typed_password_is_stored_nowhere(project, name, params, flags):
    write(project, declarations=SCHEMA)
    outcome = module(project, name, params, *flags, targets="all")
    assert outcome.code == 0, outcome.out + outcome.err
    assert PIN not in outcome.out + outcome.err + preflight(project, "changes").out
    assert [path for path in files_with(project, PIN) if path != project / "w"] == []


def test_a_plugin_gets_its_config_and_learns_of_its_interrupted_apply(project):
    write(project, declarations="def configure(self, ctx, config): self.config = config")
    params = {"apply": "ApplyResult(str(self.config), error='no' * (not ctx.interrupted))"}
    flags = ["--config", '{"zone": 7}', "--apply", "-v"]
    assert module(project, "probe", params, *flags, targets="all").code == 1
    repeated = module(project, "probe", params, *flags, targets="all")
    assert (repeated.code, "{'zone': 7}" in repeated.out) == (0, True), repeated.out


def test_stat_prints_its_answer(project):
    assert '"isdir": true' in module(project, "stat", {"path": str(project)}).out


def test_the_status_notices_a_module_that_overwrites_a_playbooks_file(project):
    good = {"dest": f"{project}/conf", "content": "good"}
    write(project, {"file": good})
    assert preflight(project, "apply", "site.yml", "-t", "a").code == 0
    module(project, "file", {**good, "content": "bad"})
    module(project, "file", {**good, "dest": f"{project}/other"}, "--apply")
    assert preflight(project, "status", "a", "--exit-code").code == 0

    module(project, "file", {**good, "content": "bad"}, "--apply")
    assert module(project, "file", {**good, "validate": ["false", "%s"]}, "--apply").code == 1
    status = preflight(project, "status", "a", "--exit-code")
    assert status.code != 0
    assert "may have been undone by exec --module file" in status.out
    assert preflight(project, "apply", "site.yml", "-t", "a").code == 0
    assert preflight(project, "status", "a", "--exit-code").code == 0


def test_a_quiet_dry_run_mentions_apply(project):
    assert "--apply" in module(project, "directory", {"path": f"{project}/new"}, "-q").out


def test_a_command_gathers_facts_only_if_its_template_reads_them(project):
    config = json.loads((project / "preflight.yml").read_text())
    config["facts"] = {"player": f"touch {project}/gathered"}
    (project / "preflight.yml").write_text(json.dumps(config))
    (project / "any.yml").write_text(ad_hoc_playbook([f"touch {project}/ran"], {None}))
    assert preflight(project, "apply", "any.yml", "-t", "a").code == 0
    assert ((project / "ran").exists(), (project / "gathered").exists()) == (True, False)
    preflight(project, "exec", "-t", "a", "--template", "--", "echo", "{{ facts.own.player }}")
    assert (project / "gathered").exists()


@pytest.mark.parametrize("command", [["exec"], ["health"], ["plugin", "run"]])
def test_a_command_that_only_prints_does_not_offer_the_console(project, command):
    text = preflight(project, *command, "--help").out
    assert ("--output" in text, "tui: the console" in text) == (True, False)


def test_the_tasks_around_a_module_are_neither_shown_nor_counted(project):
    call = {"name": "call", "directory": {"path": f"{project}/new"}}
    data = {"name": "data", "when": False, "debug": {"msg": "none"}}
    playbook = commands_folder(project) / "call.yml"
    playbook.parent.mkdir(parents=True)
    playbook.write_text(json.dumps({"name": "plugin run", "tasks": [user_guard(), call, data]}))
    output = preflight(project, "apply", str(playbook), "-t", "a", "-v").out
    assert "tasks 1 changed; exit 0" in output
    assert ("--become-user" in output, "skipped" in output) == (False, False), output


def test_the_status_marks_a_reason_that_it_has_cut(project):
    write(project, {"assert": {"that": False, "fail_msg": "long " * 300}})
    assert preflight(project, "apply", "site.yml", "-t", "a").code == 1
    assert "…" in preflight(project, "status", "a", "--output", "csv").out


def test_junit_has_one_case_for_a_command_on_a_machine_of_unknown_system(project, servers):
    (project / "preflight.yml").write_text(json.dumps(inventory(servers.get(), ["a"])))
    done = preflight(project, "exec", "-t", "a", "--output", "junit", "--", "true")
    assert done.code == 0, done
    assert [case.get("name") for case in fromstring(done.out).iter("testcase")] == ["true"]
