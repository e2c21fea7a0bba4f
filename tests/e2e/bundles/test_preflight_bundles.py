"""Bundles that Preflight 1.0 and 2.0 have staged keep their own meaning."""

import hashlib
import json
import zipfile
from pathlib import Path

import pytest

from preflight.bundles.unpacking import open_bundle
from preflight.errors import ConfigError
from preflight.warnings import Warn
from tests.support.command import preflight


def task(name, module, params, needs=(), **fields):
    identity = {"ID": f"action/{name.lower()}", "Name": name, "Ref": f"action::{name}"}
    dependencies = [f"action::{each}" for each in needs]
    return {**identity, "Module": module, "Params": params, "DependsOn": dependencies, **fields}


def logs(name, *needs):
    return task(name, "shell", {"cmd": "sh", "args": ["-c", f"printf {name} >>order"]}, needs)


def write_bundle(folder: Path, tasks, version="2.0.0", name="site") -> Path:
    (folder / "preflight.yml").write_text("{}\n")
    plan = json.dumps({"PlaybookName": name, "Tasks": tasks}).encode()
    manifest = {
        "format_version": 2,
        "target_name": "another-pc",
        "build": {"version": version},
        "checksums": {"plan.json": hashlib.sha256(plan).hexdigest()},
    }
    with zipfile.ZipFile(folder / f"{name}.zip", "w") as bundle:
        bundle.writestr("manifest.json", json.dumps(manifest))
        bundle.writestr("plan.json", plan)
    return folder / f"{name}.zip"


def test_tasks_run_in_the_order_of_preflight_on_a_machine_of_any_name(tmp_path):
    tasks = [logs("A", "E"), logs("B"), logs("C", "B"), logs("D", "A", "C"), logs("E"), logs("F")]
    bundle = str(write_bundle(tmp_path, tasks))
    assert preflight(tmp_path, "apply", "--bundle", bundle, "-t", "third-pc").code == 2
    result = preflight(tmp_path, "apply", "--bundle", bundle)
    assert result.code == 0, result.err
    assert (tmp_path / "order").read_text() == "BEFCAD"


@pytest.mark.parametrize(
    ("tasks", "message"),
    [
        ([logs("A", "B")], "'A' depends on the missing task 'action::B'"),
        ([logs("A", "B"), logs("B", "A"), logs("C")], "of 'A', 'B' form a cycle"),
    ],
)
def test_impossible_order_is_refused(tmp_path, tasks, message):
    with pytest.raises(ConfigError, match=message):
        open_bundle(write_bundle(tmp_path, tasks), tmp_path / "state", [], None)


@pytest.mark.parametrize(
    ("version", "fields", "is_2"),
    [
        ("1.0.1", {}, False),
        ("2.0.0", {}, True),
        ("dev", {"Become": None}, False),
        ("dev", {}, True),
    ],
)
def test_defaults_are_those_of_the_release(tmp_path, version, fields, is_2):
    udp = {"name": "B", "protocol": "udp", "direction": "outbound"}
    tasks = [
        task("Restart", "reboot", {"timeout": 0}, **fields),
        task("A", "firewall_rule", {"name": "A"}, **fields),
        task("B", "firewall_rule", udp, **fields),
    ]
    bundle = open_bundle(write_bundle(tmp_path, tasks, version), tmp_path / "state", [], None)
    assert [each.params for each in bundle.playbook.tasks] == [
        {"condition": "always"} if is_2 else {},
        {"name": "A", "protocol": "tcp", "direction": "inbound"} if is_2 else {"name": "A"},
        udp,
    ]
    for warning in (Warn.FIREWALL_WIDE_OPEN, Warn.OUTBOUND_LOCAL_PORTS):
        assert not bundle.project.warning_policy.is_error(warning)


def test_reboot_of_2_0_asks_for_a_restart(tmp_path):
    bundle = write_bundle(tmp_path, [task("Restart", "reboot", {"timeout": 60})])
    result = preflight(tmp_path, "apply", "--bundle", str(bundle))
    assert (result.code, "RESTART REQUIRED" in result.err) == (1, True), result
