"""A plugin's ``validate`` and ``ctx.inventory``, through the commands."""

import json
import sys

import pytest

from preflight.plugins.verify.conversation import ConformanceError
from preflight.plugins.verify.kit import Kit, Subject
from preflight.plugins.verify.scenarios import SCENARIOS
from tests.support.command import PLUGINS, preflight

PLUGIN = """\
#!{python}
import json, os, sys
sys.path.insert(0, {plugins!r})
from preflight_sdk import *

def note(kind, ctx, args):
    inventory = {{name: getattr(ctx.inventory, name) for name in Inventory.__slots__}}
    entry = dict(kind=kind, args=args, unknown=sorted(ctx.unknown_params), become=ctx.become)
    with open({log!r}, "a") as file:
        print(json.dumps({{**entry, **inventory, "config": ctx.config}}), file=file)

class Recipe:
    name, version, supports_become = "recipe", "1", True
    needs_inventory = {needs_inventory}
    params_schema = {{"properties": {{"file": {{"format": "controller-path"}}}}}}

    def validate({parameters}):
        note("validate", ctx, args)
        {validate}

    def check(self, ctx, args, handle):
        note("check", ctx, args)
        return CheckResult(not os.path.exists({log!r} + ".applied"))

    def apply(self, ctx, args, handle):
        open({log!r} + ".applied", "w").close()
        return ApplyResult()

serve(Recipe)
"""
TASK = {"name": "Cook", "module": "recipe", "params": {}}


class Site:
    def __init__(self, tmp_path):
        self.folder, self.log = tmp_path / "project", tmp_path / "log"
        self.touched = tmp_path / "touched"
        self.first = {"name": "First", "file": {"dest": str(self.touched), "content": "x"}}
        self.hosts("a")
        self.tasks(TASK)

    def write(self, name, content):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        return path

    def hosts(self, *names):
        hosts = [{"name": name, "transport": "local"} for name in names]
        self.write("preflight.yml", {"inventory": {"hosts": hosts}})

    def tasks(self, *tasks, **keys):
        self.write("site.yml", {"tasks": list(tasks), **keys})

    def plugin(self, validate="pass", *, needs_inventory=True, parameters="self, ctx, args"):
        fields = {"python": sys.executable, "plugins": str(PLUGINS), "log": str(self.log)}
        text = PLUGIN.format(
            **fields, validate=validate, needs_inventory=needs_inventory, parameters=parameters
        )
        path = self.write("plugins/preflight-plugin-recipe", text)
        path.chmod(0o755)
        return path

    def run(self, *args):
        code, out, err = preflight(self.folder, *args)
        return code, out + err

    def calls(self, kind):
        lines = self.log.read_text().splitlines() if self.log.exists() else []
        return [call for call in map(json.loads, lines) if call["kind"] == kind]


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def test_an_error_refuses_validate_and_the_run_before_its_first_change(site):
    site.plugin('return ValidateResult(errors=[Finding("no salt", "soup/steps.yml", 7)])')
    site.hosts("a", "b")
    site.tasks(site.first, TASK)
    for command in ("apply", "validate"):
        code, text = site.run(command, "site.yml")
        assert (code, text.count("soup/steps.yml:7: task 'Cook': no salt\n")) == (2, 1), text
    assert not site.touched.exists()
    assert not site.calls("check")


def test_a_warning_is_shown_and_a_task_can_ignore_it(site):
    site.plugin('return ValidateResult(warnings=["too salty"])')
    for command in ("validate", "check"):
        code, text = site.run(command, "site.yml")
        assert (code, "task 'Cook': too salty" in text) == (0, True), text
    site.tasks({**TASK, "ignore_warnings": ["from_plugin"]})
    assert "salty" not in site.run("validate", "site.yml")[1]


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("raise InvalidParams('name a dish')", "task 'Cook': name a dish"),
        ("1 / 0", "plugin recipe failed in validate: ZeroDivisionError"),
        ("os._exit(3)", "plugin recipe failed in validate: "),
        ("return 5", "validate returned int, not ValidateResult"),
    ],
    ids=["invalid", "exception", "crash", "type"],
)
@pytest.mark.full_for("invalid", "type")
def test_a_failure_refuses_the_run(site, body, expected):
    site.plugin(body)
    site.tasks(site.first, TASK)
    code, text = site.run("apply", "site.yml")
    assert (code, expected in text, site.touched.exists()) == (2, True, False), text


def test_status_and_reviews_notice_an_edit_in_a_reported_source(site, tmp_path):
    site.plugin('return ValidateResult(sources=["pantry", "cellar"])')
    salt = site.write("pantry/salt", "1")
    assert site.run("check", "site.yml", "--save", "review.json")[0] == 0
    salt.write_text("2")
    code, text = site.run("apply", "--reviewed", "review.json")
    assert (code, "pantry/salt" in text) == (3, True), text
    salt.write_text("1")
    site.folder = site.folder.rename(tmp_path / "another checkout")
    code, text = site.run("apply", "--reviewed", "review.json")
    assert code == 0, text
    assert "up to date" in site.run("status")[1]
    site.write("cellar/wine", "a source that was missing")
    assert "up to date" not in site.run("status")[1]


def test_an_encrypted_file_is_an_error_only_if_a_task_could_read_from_it(site):
    site.plugin()
    site.write("hosts", "a ansible_connection=local\n")
    site.write("group_vars/all.yml", "$ANSIBLE_VAULT;1.1;AES256\n6162\n")
    site.write("host_vars/a.yml", "stronger: 1\nsingle: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n")
    site.write("preflight.yml", {"inventory": {"hosts_file": "hosts", "vars_dir": "."}})

    def reading(text):
        site.tasks({**TASK, "params": {"x": text}}, vars={"mine": 1})
        code, output = site.run("validate", "site.yml")
        return code, "Ansible Vault" in output

    assert reading("{{ mine }} {{ stronger }} {{ target.name }} {{ facts.hostname }}") == (0, False)
    assert site.run("check", "site.yml")[0] == 0
    assert site.run("validate", "preflight.yml")[0] == 0
    assert reading("{{ port | default(80) }}") == (2, True)
    assert reading("{{ hostvars['a'].port | default(80) }}") == (2, True)


def test_verify_calls_validate(site):
    def verify(body):
        kit = Kit(
            Subject(command=[str(site.plugin(body))], name="recipe", environment={}, params={})
        )
        kit.handshake = {"capabilities": ["preflight-tui/validate"]}
        SCENARIOS["V2-EX-09"](kit)

    verify('return ValidateResult(errors=["a finding is no failure"])')
    assert site.calls("validate")[0]["name"] == "verify"
    with pytest.raises(ConformanceError, match="validate failed: ZeroDivisionError"):
        verify("1 / 0")


def test_stage_refuses_the_shipped_plugin(site):
    task = {"module": "ansible", "params": {"module": "ping"}}
    site.tasks(site.first, task)
    code, text = site.run("stage", "site.yml")
    assert (code, "a bundle cannot contain the plugin ansible" in text) == (2, True), text
