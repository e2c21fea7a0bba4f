"""The expensive tests of ``../test_actions.py``."""

from __future__ import annotations

import json
from pathlib import Path

from preflight.events import TargetStarted, TaskFinished, decode
from tests.support.command import preflight


def write_project(folder: Path) -> None:
    action = folder / "actions" / "greet" / "action.yml"
    action.parent.mkdir(parents=True)
    action.write_text(
        "name: greet\n"
        "inputs: {who: {type: string, required: true}}\n"
        "tasks:\n"
        "  - {name: 'hello {{ who }}', shell: {cmd: echo, args: ['{{ who }}']}}\n"
        "  - {name: bye, shell: {cmd: 'true'}, depends_on: ['hello {{ who }}']}\n"
    )
    (folder / "preflight.yml").write_text("vars: {site: Berlin}\n")
    (folder / "base.yml").write_text("tasks: [{name: first, shell: {cmd: 'true'}}]\n")
    (folder / "play.yml").write_text(
        "import: [base.yml]\n"
        "tasks:\n"
        "  - name: Greet\n"
        "    uses: greet\n"
        "    with: {who: '{{ site }} {{ facts.os.family }}'}\n"
        "    depends_on: [first]\n"
        "  - {name: last, shell: {cmd: 'true'}, depends_on: [Greet]}\n"
    )


def test_action_tree_appears_in_plan_output_and_record(tmp_path: Path) -> None:
    write_project(tmp_path)
    planned = preflight(tmp_path, "plan", "play.yml").out
    assert planned.splitlines() == [
        "localhost (local)",
        "    1  shell          first",
        "       greet          Greet  (after first)",
        "    2  shell            hello {{ who }}",
        "    3  shell            bye  (after hello-who)",
        "    4  shell          last  (after greet)",
    ]
    (data,) = json.loads(preflight(tmp_path, "plan", "play.yml", "--output", "json").out)
    assert [task["uses"] for task in data["actions"]] == ["greet"]
    assert [task["action"] for task in data["tasks"]] == ["", "greet", "greet", ""]
    ran = preflight(tmp_path, "apply", "play.yml")
    assert ran.code == 0
    assert "[2/4] Greet: hello Berlin linux changed" in ran.out
    (record,) = tmp_path.glob(".preflight/runs/*/events.ndjson")
    events = [decode(line) for line in record.read_bytes().splitlines()]
    (started,) = [event for event in events if isinstance(event, TargetStarted)]
    assert [(action.key, action.uses) for action in started.actions] == [("greet", "greet")]
    finished = [event.task for event in events if isinstance(event, TaskFinished)]
    assert finished == ["first", "greet/hello-who", "greet/bye", "last"]


def test_source_files_are_found_next_to_the_action_or_its_caller(tmp_path: Path) -> None:
    action = tmp_path / "actions" / "bring" / "action.yml"
    action.parent.mkdir(parents=True)
    action.write_text(
        "inputs: {own: {type: path}}\n"
        "tasks:\n"
        "  - file: {dest: '{{ place }}/theirs', src: theirs.txt}\n"
        "  - file: {dest: '{{ place }}/ours', src: '{{ own }}'}\n"
    )
    (action.parent / "theirs.txt").write_text("theirs")
    (tmp_path / "rooms").mkdir()
    (tmp_path / "rooms" / "ours.txt").write_text("ours")
    (tmp_path / "rooms" / "hall.yml").write_text("tasks: [{uses: bring, with: {own: ours.txt}}]\n")
    (tmp_path / "play.yml").write_text(f"vars: {{place: {tmp_path}}}\nimport: [rooms/hall.yml]\n")
    result = preflight(tmp_path, "apply", "play.yml")
    assert result.code == 0, result
    assert [(tmp_path / name).read_text() for name in ("ours", "theirs")] == ["ours", "theirs"]


def test_action_list_and_info(tmp_path: Path) -> None:
    write_project(tmp_path)
    listed = preflight(tmp_path, "action", "list")
    assert listed.code == 0
    assert [line.split()[0] for line in listed.out.splitlines()[1:3]] == [
        *("greet", "preflight/autologin")
    ]
    shown = preflight(tmp_path, "action", "info", "greet").out
    assert "who    string  required" in shown
    assert "  2  bye" in shown
    (tmp_path / "actions" / "greet" / "action.yml").write_text("tasks: [{shel: {}}]\n")
    broken = preflight(tmp_path, "action", "list")
    assert broken.code == 1
    assert "preflight/autologin" in broken.out
    assert "action.yml:1:10: at /tasks/0/shel: unknown key 'shel'" in broken.err
