"""The expensive tests of ``../test_inventory.py``."""

from __future__ import annotations

import json
import zipfile
from pathlib import Path

from tests.e2e.playbooks.test_inventory import grown as grown
from tests.e2e.playbooks.test_inventory import project as project
from tests.support.command import preflight


def test_list_shows_why_a_machine_is_out_of_service(project: Path) -> None:
    hosts = "[{name: a}, {name: b, vars: {out_of_service: new disk}}]"
    (project / "preflight.yml").write_text(f"inventory: {{hosts: {hosts}}}", encoding="utf-8")
    assert "new disk" in preflight(project, "inventory", "list").out
    listed = json.loads(preflight(project, "inventory", "list", "--output", "json").out)
    assert [entry["out_of_service"] for entry in listed] == [None, "new disk"]


def test_the_group_that_a_target_lists_last_wins(project: Path) -> None:
    result = preflight(project, "inventory", "show", "one")
    assert (result.code, result.err) == (0, "")
    rows = [line.split(maxsplit=2) for line in result.out.splitlines()]
    assert ["color", "blue", "group db   group web: red, inventory: green"] in rows
    assert ["size", "1", "inventory"] in rows
    assert result.out.startswith(
        "one (ssh: jumper@10.9.9.9:22 > you@[::1]:24 > me@10.0.0.1:2200)\n"
    )
    message = json.loads(preflight(project, "inventory", "show", "two", "--output", "json").out)
    (color,) = (entry for entry in message["vars"] if entry["name"] == "color")
    assert (color["value"], color["layer"]) == ("red", "group web")
    assert color["over"] == [["group db", "blue"], ["inventory", "green"]]
    assert (message["name"], message["port"], message["groups"]) == ("two", 22, ["db", "web"])


def test_german_spreadsheet_with_a_totals_row(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts_file: m.csv}")
    (tmp_path / "m.csv").write_text("name;transport;on\na;local;FALSCH\nb;local;WAHR\nSumme;;1\n")
    task = "{when: vars.on, file: {dest: '{{ target.name }}.out', content: x}}"
    (tmp_path / "site.yml").write_text(f"tasks: [{task}]")
    for command in ("inventory list", "validate site.yml", "apply site.yml"):
        result = preflight(tmp_path, *command.split())
        assert result.code == 0
        assert "Summe" not in result.out + result.err
    assert [path.name for path in tmp_path.glob("*.out")] == ["b.out"]


def test_a_review_binds_variable_files(grown: Path) -> None:
    assert preflight(grown, "check", "site.yml", "--save", "review.json").code == 0
    (grown / "host_vars/pc2.yml").write_text("page: other\n")
    assert preflight(grown, "apply", "--reviewed", "review.json").code == 3
    assert [path.name for path in grown.glob("pc*.txt")] == ["pc1.txt"]


def test_a_bundle_carries_the_values_of_its_own_host(grown: Path) -> None:
    staged = preflight(grown, "stage", "site.yml", "-t", "pc2", "--bundle-output-dir", "dist")
    assert staged.code == 0, staged.err
    (bundle,) = grown.glob("dist/*.zip")
    with zipfile.ZipFile(bundle) as archive:
        assert json.loads(archive.read("plan.json"))["vars"] == {
            "page": "film",
            "door": "secret:door",
        }
    (grown / "host_vars/pc2.yml").unlink()
    applied = preflight(
        grown, "apply", "--bundle", str(bundle), "-t", "pc2", "--secret-identity", "key.txt"
    )
    assert applied.code == 0, applied.out + applied.err
    assert [(grown / f"pc2.{kind}").read_text() for kind in ("txt", "pin")] == [
        "film",
        "open-sesame",
    ]
