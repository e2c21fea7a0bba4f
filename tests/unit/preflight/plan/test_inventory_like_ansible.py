"""Generated inventories give templates the ``groups`` and ``hostvars`` of ansible-core."""

from __future__ import annotations

import ast
from importlib.util import find_spec
from pathlib import Path

import pytest
import yaml

from preflight.errors import PreflightError
from preflight.plan.inventory import inventory_of
from preflight.project.inventory.loader import find_project, merge_vars
from preflight.templating.ansible_names import CREDENTIALS
from preflight.templating.scope import Scope
from preflight.templating.template import render


def test_credentials_are_those_of_ansibles_plugins() -> None:
    spec = find_spec("ansible")
    assert spec
    plugins = Path(str(spec.origin)).with_name("plugins")
    names: set[str] = set()
    for file in (*plugins.glob("connection/*.py"), *plugins.glob("become/*.py")):
        for node in ast.parse(file.read_bytes()).body:
            match node:
                case ast.Assign([ast.Name("DOCUMENTATION")], ast.Constant(str(text))):
                    for option, body in yaml.safe_load(text).get("options", {}).items():
                        if option.endswith(("pass", "password", "passphrase", "private_key")):
                            names.update(entry["name"] for entry in body.get("vars", ()))
                case _:
                    pass
    assert "ansible_sudo_pass" in names
    assert names <= CREDENTIALS


def test_inventory_keeps_numbers_as_keys_but_not_as_names(tmp_path: Path) -> None:
    (tmp_path / "hosts.yml").write_text(
        "all: {children: {7: {vars: {a: {1: x}}, hosts: {101: {b: {2: y}, ansible_su_pass: z}}}}}"
    )
    (tmp_path / "preflight.yml").write_text("inventory: {hosts_file: hosts.yml}")
    project = find_project(tmp_path)
    (host,) = project.hosts
    assert {type(name) for name in (host.name, *host.groups)} == {str}
    target = host.names()
    target.inventory = inventory_of(project, ())
    scope = Scope(vars=merge_vars(project, host, {}, ()), target=target)
    text = "{{ a[1] }}{{ a['1'] }}{{ b.get(2) }}{{ (a | combine(b)).get('2') }}"
    assert render(text, scope) == "xxyy"
    assert render("{{ item[1] }}", Scope(item={"item": render("{{ a }}", scope)})) == "x"
    assert render("{{ hostvars['101'].ansible_host }}", scope) == "101"
    with pytest.raises(PreflightError, match="cannot be read through hostvars"):
        render("{{ hostvars | to_json }}", scope)
