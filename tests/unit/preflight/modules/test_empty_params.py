"""An empty text leaves a param out, unless that would remove a safeguard."""

import pytest

from preflight.errors import ModuleError
from preflight.module_support.params import bind
from preflight.modules import BUILTINS
from preflight.project.schema import violations
from tests.support.command import preflight

LINE = {"path": "/a", "line": "b"}


@pytest.mark.parametrize(
    ("module", "args", "empty"),
    [
        ("shell", {"cmd": "a"}, ("creates", "working_dir")),
        ("powershell", {"script": "a"}, ("file", "check_script", "creates")),
        ("file", {"dest": "/a", "content": ""}, ("src", "ensure", "mode", "owner")),
        ("service", {"name": "a"}, ("state", "startup_type")),
        ("user", {"name": "a"}, ("home", "shell")),
        ("reboot", {}, ("condition", "timeout")),
        ("power_plan", {"name": "a"}, ("base",)),
    ],
)
def test_empty_text_is_unset(module, args, empty):
    given = args | dict.fromkeys(empty, "")
    assert bind(given, BUILTINS[module].params) == bind(args, BUILTINS[module].params)
    assert violations(given, BUILTINS[module].params, templates=True) == []


def test_empty_text_is_unset_in_a_list_of_maps():
    kind = BUILTINS["system_package"].params
    given = {"packages": ["a", {"name": "b", "ensure": ""}]}
    assert bind(given, kind) == bind({"packages": ["a", {"name": "b"}]}, kind)


@pytest.mark.parametrize(
    ("module", "args", "param"),
    [
        ("directory", {}, "path"),
        ("download", {"url": "https://127.0.0.1/a", "dest": "/a"}, "checksum"),
        ("file", {"dest": "/a", "content": "b"}, "validate"),
        ("file_line", LINE, "like"),
        ("firewall_rule", {"name": "a"}, "action"),
        ("firewall_rule", {"name": "a"}, "program"),
        ("service", {"name": "a"}, "user"),
        ("shell", {"cmd": "a"}, "unless"),
        ("sync", {"src": "a", "dest": "/srv/a/b", "delete": True}, "exclude"),
    ],
)
def test_required_params_and_safeguards_are_never_empty(module, args, param):
    with pytest.raises(ModuleError, match=f"^{param} must be"):
        bind({**args, param: ""}, BUILTINS[module].params)


def test_variable_chooses_between_exclusive_params(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (tmp_path / "source").write_text("copied")
    (tmp_path / "site.yml").write_text(f"""
        vars: {{blank: ""}}
        tasks:
          - file: {{dest: {tmp_path}/one, content: inline, src: "{{{{ vars.blank }}}}"}}
          - file: {{dest: {tmp_path}/two, content: "{{{{ vars.blank }}}}", src: source}}
            when: ""
    """)
    outcome = preflight(tmp_path, "apply", "site.yml")
    assert outcome.code == 0, outcome.out + outcome.err
    assert [(tmp_path / name).read_text() for name in ("one", "two")] == ["inline", "copied"]
