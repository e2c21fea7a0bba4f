"""Where a plugin's sources are looked up, and what becomes of a missing or large file."""

import json

import pytest

from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, run, write


def create(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
        (folder / name).chmod(0o755)


def warnings(outcome):
    return [event["summary"] for event in events(outcome, "diagnostic")]


def test_private_content_stays_out_of_a_traced_run(tmp_path):
    create(tmp_path, {"preflight.yml": {}, "db": "Vendor-5521", "alias": "Vendor-5521"})
    (tmp_path / "db").chmod(0o600)
    read = f"handle.run_command('cat {tmp_path}/db').stdout"
    private = f"Change('{tmp_path}/db:pin', handle.get_file('{tmp_path}/alias'), {read})"
    write(tmp_path, probe(f"CheckResult(True, changes=[{private}, Change('input', b'a', b'b')])"))
    outcome = run(tmp_path, "check", "--trace-wire", "trace")
    assert events(outcome, "task_finished")[0]["changes"][1]["before"] == "a"
    record = next(tmp_path.rglob("events.ndjson")).read_text()
    for form in ("Vendor-5521", "VmVuZG9yLTU1MjE"):
        assert form in (tmp_path / "trace").read_text()
        assert form not in record + outcome.out


def test_mistakes_are_reported_as_for_built_in_modules(tmp_path):
    create(tmp_path, {"preflight.yml": {}, "a/1": "", "b/2": ""})
    mirror = f"CheckResult(not handle.compare('{tmp_path}/out', '{{{{ item }}}}', delete=True))"
    write(
        tmp_path,
        probe("open('prices.csv')", ignore_errors=True),
        probe(mirror, for_each=["a", "b"]),
        probe(apply=f"handle.put_file('{tmp_path}/f', b'', mode=440)"),
    )
    outcome = run(tmp_path)
    (deleted,) = warnings(outcome)
    assert "delete each other's files" in deleted
    assert "controller-path" in outcome.out
    assert "0o440" in events(outcome, "task_finished")[-1]["error"]


@pytest.mark.parametrize("loop", [{}, {"for_each": [1, 2]}], ids=["single", "batch"])
def test_mistyped_source_is_noticed_before_the_apply(tmp_path, loop):
    create(tmp_path, {"preflight.yml": {}})
    task = probe(f"CheckResult(bool(handle.compare('{tmp_path}/out', args['src'])))", **loop)
    task["params"]["src"] = "medai"
    write(tmp_path, probe(f"CheckResult(True, changes=[Change('{tmp_path}/x', 'a', 'b')])"), task)
    assert events(run(tmp_path, "check"), "task_finished")[1]["status"] == "failed"
    assert "src medai was not found" in preflight(tmp_path, "stage", "site.yml").err
