"""The expensive tests of ``../test_password_variables.py``."""

import json

import pytest

from tests.e2e.plugins.test_password_variables import (
    NEW,
    OLD,
    SCHEMA,
    assert_not_bundled,
    giving,
    saving,
)
from tests.e2e.plugins.test_password_variables import folder as folder
from tests.support.command import preflight
from tests.support.probe_plugin import run, write

FLAGS = [("-e", "--secret-var"), ("--secret-var", "-e"), ("--secret-var", "--secret-var")]


def gate(folder):
    return {"name": "Gate", "shell": {"script": f"test -e {folder.parent}/go"}}


@pytest.mark.parametrize(
    ("first", "second", "value", "result"),
    [
        ("-e", "--secret-var", "a{{ 'b' }}", "a{{ 'b' }}"),
        ("--secret-var", "-e", "a{{ 'b' }}", "ab"),
        ("--secret-var", "-e", "@home", "@home"),
    ],
)
def test_each_flag_reads_its_value_as_usual(folder, tmp_path, first, second, value, result):
    write(folder, gate(folder), saving(folder), declarations=SCHEMA)
    run(folder, "apply", *giving(folder, first, OLD))
    (tmp_path / "go").touch()
    assert preflight(folder, "retry", *giving(folder, second, value), alone=True).code == 0
    assert (tmp_path / "page").read_text() == result


def assert_nowhere(folder, *outcomes):
    texts = {it: it.read_text(errors="replace") for it in folder.rglob("*") if it.is_file()}
    texts["output"] = "".join(it.out + it.err for it in outcomes)
    assert [name for name, text in texts.items() if OLD in text or NEW in text] == []


@pytest.mark.parametrize(("first", "second"), FLAGS)
def test_a_retry_takes_a_new_value_from_either_flag(folder, tmp_path, first, second):
    write(folder, gate(folder), saving(folder), declarations=SCHEMA)
    assert run(folder, "apply", *giving(folder, first, OLD)).code == 1
    (tmp_path / "go").touch()
    retried = preflight(folder, "retry", "-v", *giving(folder, second, NEW), alone=True)
    assert retried.code == 0, retried.out + retried.err
    assert (tmp_path / "page").read_text() == NEW
    assert_nowhere(folder, retried)


@pytest.mark.parametrize("first", ["-e", "--secret-var"])
def test_the_same_value_from_the_other_flag_is_no_change(folder, tmp_path, first):
    write(folder, saving(folder, name="early"), gate(folder), saving(folder), declarations=SCHEMA)
    assert run(folder, "apply", *giving(folder, first, OLD)).code == 1
    failed = preflight(folder, "retry", *giving(folder, "--secret-var", OLD), alone=True)
    assert "has changed" not in failed.out
    (tmp_path / "go").touch()
    retried = preflight(folder, "retry", *giving(folder, "-e", OLD), alone=True)
    assert retried.code == 0, retried.out + retried.err
    assert (tmp_path / "page").read_text() == OLD
    assert_nowhere(folder, failed, retried)


@pytest.mark.parametrize(("first", "second"), FLAGS)
def test_a_review_takes_only_the_same_value_from_either_flag(folder, tmp_path, first, second):
    write(folder, saving(folder), declarations=SCHEMA)
    checked = preflight(folder, "check", "site.yml", "--save", "s", *giving(folder, first, OLD))
    assert ("--secret-var pw=@FILE" in checked.out) == (first == "-e"), checked.out
    apply = "apply", "--reviewed", "s"
    refused = preflight(folder, *apply, *giving(folder, second, NEW), alone=True)
    assert (refused.code, (tmp_path / "page").exists()) == (3, False), refused.err
    applied = preflight(folder, *apply, *giving(folder, second, OLD), alone=True)
    assert applied.code == 0, applied.out + applied.err
    assert (tmp_path / "page").read_text() == OLD
    assert_nowhere(folder, checked, refused, applied)


def test_a_secret_variable_overrides_an_e_of_the_same_command(folder):
    write(folder, saving(folder), declarations=SCHEMA)
    flags = *giving(folder, "--secret-var", OLD), *giving(folder, "-e", NEW)
    assert_nowhere(folder, preflight(folder, "check", "site.yml", "--save", "s", *flags))


@pytest.mark.parametrize(("first", "second"), FLAGS[:2])
def test_a_value_stays_hidden_if_it_no_longer_reaches_the_plugin(folder, first, second):
    write(folder, gate(folder), saving(folder), declarations=SCHEMA)
    run(folder, "apply", *giving(folder, first, OLD))
    write(folder, {"shell": {"script": "echo {{ pw }}"}}, declarations=SCHEMA)
    retried = preflight(folder, "retry", "-v", *giving(folder, second, NEW), alone=True)
    assert (retried.code, "******" in retried.out) == (0, True), retried.out + retried.err
    assert_nowhere(folder, retried)


@pytest.mark.parametrize("processes", [1, 2])
def test_a_value_that_comes_through_a_result_is_not_kept(folder, processes):
    hosts = [{"name": name, "transport": "local"} for name in "ab"]
    config = {"inventory": {"hosts": hosts}, "settings": {"processes": processes}}
    (folder / "preflight.yml").write_text(json.dumps(config))
    echo = {"shell": {"script": "echo {{ pw }}"}, "register": "echoed"}
    write(folder, echo, saving(folder, "{{ echoed.stdout }}", "{{ room }}"), declarations=SCHEMA)
    flags = "-e", f"pw={OLD}", "-e", "room=east"
    assert run(folder, "apply", *flags).code == 0
    (request,) = folder.rglob("request.json")
    assert json.loads(request.read_text())["overrides"] == ["pw", "room=east"]


@pytest.mark.parametrize("place", ["-e", "vars", "config"])
def test_a_password_from_a_variable_is_not_staged(folder, place):
    keys = {"vars": {"pw": OLD}} if place == "vars" else {}
    if place == "config":
        keys = {"plugins": {"probe": {"config": {"password": "{{ pw }}"}}}}
    write(
        folder, saving(folder, "" if place == "config" else "{{ pw }}"), declarations=SCHEMA, **keys
    )
    refused = preflight(
        folder, "stage", "site.yml", *(() if place == "vars" else ("-e", f"pw={OLD}"))
    )
    assert (refused.code, "plaintext_password" in refused.err) == (2, True), refused.err
    assert list(folder.rglob("*.zip")) == []

    assert "--secret-var" in refused.err
    staged = preflight(folder, "stage", "site.yml", *giving(folder, "--secret-var", OLD))
    assert staged.code == 0, staged.err
    assert_not_bundled(folder)


@pytest.mark.parametrize("password", [OLD, "{{ db_password }}"])
def test_a_password_whose_name_gives_it_away_is_reported_once(folder, password):
    variables = {} if password == OLD else {"db_password": OLD}
    write(folder, saving(folder, password), declarations=SCHEMA, vars=variables)
    preflight(folder, "plugin", "list")
    validated = preflight(folder, "validate", "site.yml")
    assert (validated.out + validated.err).count("plain-text password") == 1
