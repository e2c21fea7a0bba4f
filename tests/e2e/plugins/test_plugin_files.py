"""Where a plugin's sources are looked up, and what becomes of a missing or large file."""

import json

import pytest

from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, run, write

EDITOR = """\
#!/usr/bin/env python3
from preflight_sdk import FileEditor, serve
def swap(text, source: str):
    return text.replace("old", source)
serve(FileEditor(swap, version="1"))
"""


def create(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
        (folder / name).chmod(0o755)


def warnings(outcome):
    return [event["summary"] for event in events(outcome, "diagnostic")]


READER = """\
#!/usr/bin/env python3
from dataclasses import dataclass, field
from preflight_sdk import CheckResult, serve
@dataclass
class Params:
    source: str = ""
    logo: str = ""
    film: str = field(default="", metadata={"format": "controller-path"})
class Reader:
    name, version, params = "reader", "1", Params
    def check(self, ctx, args, handle):
        return CheckResult(True, " ".join(f"{it}={open(it).read()}" for it in args.values()))
    def apply(self, ctx, args, handle):
        raise NotImplementedError
serve(Reader)
"""


def test_source_beside_the_playbook_opens_wherever_the_run_began(tmp_path):
    calls = [{"source": "room/a"}, {"film": "a"}, {"film": "a", "logo": "b"}]
    tasks = [{"module": "reader", "params": params} for params in calls]
    files = {"preflight.yml": {}, "room/site.yml": {"tasks": tasks}, "room/a": "room"}
    files |= {"a": "project", "b": "logo", "other/a": "other", "other/b": "other"}
    create(tmp_path, {**files, "plugins/preflight-plugin-reader": READER})
    full = f"{tmp_path}/room/a=room"
    for start in ("room", ".", "other"):
        outcome = preflight(
            tmp_path / start, "check", str(tmp_path / "room/site.yml"), "--output", "json"
        )
        messages = [event["message"] for event in events(outcome, "task_finished")]
        assert messages == ["room/a=room", full, f"{full} b=logo"]
        assert not warnings(outcome)


def test_token_among_the_params_hides_only_the_diffs_that_have_it(tmp_path):
    create(tmp_path, {"preflight.yml": {}, "plain": "Vendor-5521"})
    for command in ("identity generate --out key", "encrypt cms --identity key --from-file plain"):
        assert preflight(tmp_path, "secret", *command.split()).code == 0
    changes = f"[Change('{tmp_path}/' + n, 'a', new) for n, new in (('x', 'b'), ('y', args['t']))]"
    task = probe(f"CheckResult(True, changes={changes})")
    task["params"]["t"] = "secret:cms"
    write(tmp_path, task)
    public, private = events(run(tmp_path, "check"), "task_finished")[0]["changes"]
    assert (public["after"], "hidden" in private["after"]) == ("b", True)


def test_pin_that_differs_only_by_line_ends_says_so(tmp_path):
    task = {"module": "swap", "params": {"path": "f", "source": "v"}}
    files = {"preflight.yml": {}, "site.yml": {"tasks": [task]}}
    create(tmp_path, {**files, "plugins/preflight-plugin-swap": EDITOR})
    assert preflight(tmp_path, "plugin", "lock").code == 0
    head, _, rest = EDITOR.partition("\n")
    for text, is_named in ((rest.replace("\n", "\r\n"), True), (f"{rest}#", False)):
        (tmp_path / "plugins/preflight-plugin-swap").write_bytes(f"{head}\n{text}".encode())
        outcome = preflight(tmp_path, "validate", "site.yml")
        assert (outcome.code, "line ends" in outcome.err + outcome.out) == (2, is_named)


def test_edit_of_a_missing_file_is_skipped_unless_an_earlier_task_creates_it(tmp_path):
    def swap(name, **keys):
        return {"module": "swap", "params": {"path": f"{tmp_path}/{name}", "source": "v"}, **keys}

    tasks = [
        swap("typo"),
        {"file": {"dest": f"{tmp_path}/made", "content": "old\n"}},
        swap("{{ item }}", for_each=["made", "gone"]),
    ]
    files = {"preflight.yml": {}, "room/site.yml": {"tasks": tasks}, "room/v": ""}
    create(tmp_path, {**files, "plugins/preflight-plugin-swap": EDITOR})
    checked = preflight(tmp_path, "check", "room/site.yml", "--save", "review", "--output", "json")
    assert f"{tmp_path}/typo does not exist" in events(checked, "task_finished")[0]["message"]
    applied = preflight(tmp_path, "apply", "--reviewed", "review", "--output", "json")
    assert events(applied, "task_finished")[0]["status"] == "skipped"
    assert [event["status"] for event in events(applied, "item_finished")] == ["changed", "skipped"]
    assert warnings(checked) == warnings(applied) == []
    assert (tmp_path / "made").read_text() == "v\n"


def test_chunks_take_a_mode_and_only_private_settings_are_hidden(tmp_path):
    create(tmp_path, {"preflight.yml": {}})
    file = tmp_path / "large"
    put = f"handle.put_file('{file}', __import__('io').BytesIO(bytes(7 << 20)), mode=0o600)"
    changes = f"[Change(p, 'a', 'b') for p in ('input', 'password', '{file} [wifi] pin')]"
    check = f"handle.get_file('{file}') and CheckResult(True, changes={changes})"
    show = probe(check, "ApplyResult(settles_later=True)")
    write(tmp_path, probe(apply=f"{put} or ApplyResult()"), show)
    outcome = run(tmp_path)
    assert (file.stat().st_size, file.stat().st_mode & 0o777) == (7 << 20, 0o600)
    shown = events(outcome, "task_finished")[1]["changes"]
    assert [change["before"] == "a" for change in shown] == [True, False, False]
    assert not warnings(outcome)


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


def test_background_edits_of_one_file_take_turns(tmp_path):
    path = str(tmp_path / "f")
    tasks = [
        {"module": "swap", "params": {"path": path, "source": "new"}, "background": True},
        {"file_line": {"path": path, "line": "old"}, "background": True},
    ]
    files = {"preflight.yml": {}, "site.yml": {"tasks": tasks}, "f": "old\n"}
    create(tmp_path, {**files, "plugins/preflight-plugin-swap": EDITOR})
    assert run(tmp_path).code == 0
    assert (tmp_path / "f").read_text() == "new\nold\n"


@pytest.mark.parametrize("loop", [{}, {"for_each": [1, 2]}], ids=["single", "batch"])
def test_mistyped_source_is_noticed_before_the_apply(tmp_path, loop):
    create(tmp_path, {"preflight.yml": {}})
    task = probe(f"CheckResult(bool(handle.compare('{tmp_path}/out', args['src'])))", **loop)
    task["params"]["src"] = "medai"
    write(tmp_path, probe(f"CheckResult(True, changes=[Change('{tmp_path}/x', 'a', 'b')])"), task)
    assert events(run(tmp_path, "check"), "task_finished")[1]["status"] == "failed"
    assert "src medai was not found" in preflight(tmp_path, "stage", "site.yml").err
