"""The expensive tests of ``../test_state_commands.py``."""

import json

import pytest

from tests.e2e.state.test_state_commands import preflight as preflight
from tests.support.secret_project import encrypt, make_project
from tests.support.site import Site, sh


def verdicts(outcome):
    return [(row["task"], row["verdict"], row["params"]) for row in json.loads(outcome[1])]


@pytest.mark.parametrize("loop", [{}, {"for_each": [1, 2]}])
def test_task_that_a_result_has_skipped_is_listed_only_after_an_edit(preflight, tmp_path, loop):
    probe = {"shell": {"cmd": "echo", "args": ["x11"]}, "register": "found"}
    file = {"dest": f"{tmp_path}/a", "content": "{{ wanted }}"}
    task = {"name": "Start", "when": "found.stdout == wanted", "file": file, **loop}
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [probe, task]}))

    def diff(wanted):
        outcome = preflight("state", "diff", "site.yml", "--output=json", "-e", f"wanted={wanted}")
        return [verdict for _, verdict, _ in verdicts(outcome)]

    for applied, edited, verdict in (
        ("sway", "x11", "new"),
        ("x11", "sway", "changed"),
        ("sway", "cage", "changed"),
    ):
        assert preflight("apply", "site.yml", "-e", f"wanted={applied}")[0] == 0
        assert (diff(applied), diff(edited)) == ([], [verdict])


def test_diff_compares_the_playbook_with_the_last_apply(preflight):
    assert preflight("state", "show") == (
        0,
        "",
        "nothing has been applied yet; run preflight-tui apply PLAYBOOK\n",
    )
    diff = "state", "diff", "site.yml", "--output", "json"
    assert verdicts(preflight(*diff)) == [("Words", "new", [])]
    assert preflight("apply", "site.yml")[0] == 0
    assert verdicts(preflight(*diff)) == []
    assert verdicts(preflight(*diff, "-e", "word=ho")) == [("Words", "changed", ["content"])]
    assert "Words" in preflight("state", "show")[1]


def test_show_reads_the_target_name_from_a_state_file(preflight, tmp_path):
    hosts = [{"name": name, "transport": "local"} for name in ("one", "two")]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    assert preflight("apply", "site.yml", "-t", "two", "--state-file", "s.json")[0] == 0
    assert "two" in preflight("state", "show", "--state-file", "s.json")[1]


def test_each_target_is_compared_with_its_own_vars_and_contacted_only_for_facts(
    preflight, tmp_path
):
    def write(floor):
        (tmp_path / "preflight.yml").write_text(
            "inventory:\n  hosts:\n"
            f"    - {{name: here, transport: local, vars: {{floor: {floor}}}}}\n"
            "    - {name: far, address: 127.0.0.1, port: 1, vars: {floor: 3}}\n"
        )

    def write_playbook(content):
        text = f"tasks: [{{name: Note, file: {{dest: {tmp_path}/n, content: '{content}'}}}}]\n"
        (tmp_path / "site.yml").write_text(text)

    write(1)
    write_playbook("{{ floor }}")
    assert preflight("apply", "site.yml", "-t", "here")[0] == 0
    write(2)
    compared = preflight("state", "diff", "site.yml", "--output", "json")
    assert (compared[0], compared[2]) == (0, "")
    assert verdicts(compared) == [("Note", "changed", ["content"]), ("Note", "new", [])]
    write_playbook("{{ facts.hostname }}")
    with_facts = preflight("state", "diff", "site.yml", "--output", "json")
    assert (with_facts[0], verdicts(with_facts)) == (1, [("Note", "changed", ["content"])])
    assert with_facts[2].startswith("far: ")


def test_task_names_include_their_action(preflight, tmp_path):
    (tmp_path / "actions/note").mkdir(parents=True)
    (tmp_path / "actions/note/action.yml").write_text(
        "name: note\ninputs: {to: {}}\ntasks:\n  - file: {dest: '{{ to }}', content: x}\n"
    )
    (tmp_path / "two.yml").write_text(
        "tasks:\n"
        f"  - {{name: Left, uses: note, with: {{to: {tmp_path}/l}}}}\n"
        f"  - {{name: Right, uses: note, with: {{to: {tmp_path}/r}}}}\n"
    )
    rows = verdicts(preflight("state", "diff", "two.yml", "--output", "json"))
    assert [name for name, _, _ in rows] == ["left/file", "right/file"]
    assert preflight("apply", "two.yml")[0] == 0
    shown = preflight("state", "show")[1]
    assert "left/file" in shown
    assert "right/file" in shown


def test_diff_sees_source_files_and_template_inputs(tmp_path):
    site = Site(tmp_path)
    recipient = make_project(tmp_path, {"db": "first-value"})
    for name, text in {"a": "a", "b": "b", "var": "{{ v }}", "db": "{{ secret('db') }}"}.items():
        site.write(name, text)
    copy = {"src": "{{ item }}", "dest": "out/{{ item }}"}
    site.playbook(
        {"name": "loop", "for_each": ["a", "b"], "file": copy},
        {"name": "var", "file": {"content_template": "var", "dest": "out/var"}},
        {"name": "secret", "file": {"content_template": "db", "dest": "out/db", "mode": "0600"}},
        vars={"v": "quiet"},
    )
    site.apply()
    assert site.state_diff() == {}
    site.write("b", "c")
    site.edit("site.yml", "quiet", "loud")
    encrypt("other-value", tmp_path / "secrets/db.age", recipient)
    assert site.state_diff() == {
        "loop": ("changed", ["src"]),
        "var": ("changed", ["content_template"]),
        "secret": ("changed", ["content_template"]),
    }


def test_diff_sees_variables_that_the_params_of_the_first_item_do_not_show(tmp_path):
    site = Site(tmp_path)
    site.write("preflight.yml", "project: state\n")
    site.write(
        "actions/notes/action.yml",
        "name: notes\ninputs: {text: {required: true}}\ntasks:\n"
        '  - {name: write, for_each: [x, y], file: {dest: "{{ item }}", content: "{{ text }}"}}\n',
    )
    site.playbook(
        {
            "name": "condition",
            "for_each": ["a", "b"],
            "when": "item == 'a' or levels.b == 'loud'",
            "file": {"dest": "out/{{ item }}"},
        },
        {
            "name": "later item",
            "for_each": ["a", "b"],
            "file": {"dest": "out/{{ item }}.level", "content": "{{ levels[item] }}"},
        },
        {"name": "look", "stat": {"path": "site.yml"}, "register": "seen"},
        {
            "name": "result",
            "file": {"dest": "out/r", "content": "{{ seen.exists }} {{ levels.b }}"},
        },
        {"name": "unaffected", "file": {"dest": "out/u", "content": "{{ levels.a }}"}},
        {"name": "fact", "uses": "notes", "with": {"text": "{{ facts.os.family }}"}},
        vars={"levels": {"a": "off", "b": "quiet"}},
    )
    site.apply()
    assert site.state_diff() == {}
    site.edit("site.yml", "quiet", "loud")
    changed = ("changed", ["(variables)"])
    assert site.state_diff() == {"condition": changed, "later item": changed, "result": changed}


def test_a_due_task_that_never_ran_is_unfinished_and_has_an_age(tmp_path):
    site = Site(tmp_path)
    site.write("preflight.yml", "inventory: {hosts: [{name: here, transport: local}]}\n")
    site.playbook(
        {"name": "config", "tags": "config", "file": {"dest": "config"}},
        {"name": "restart", "on_change": "config", "tags": "late", "shell": {"cmd": "true"}},
    )
    site.apply("--skip-tags", "late")
    assert site.state_diff() == {"restart": ("unfinished", [])}
    row = site.run("status").splitlines()[1]
    assert " to apply " in row
    assert row.endswith("  1 change: restart")


def test_check_sees_a_task_that_is_due_in_a_state_file(tmp_path):
    site = Site(tmp_path)
    site.playbook(
        {"name": "Configure", "file": {"dest": "player.conf", "content": "x"}},
        {"name": "Restart", "on_change": "Configure", **sh("test -e fixed")},
    )
    site.apply("--state-file", "kept.json", code=1)
    site.run("check", "site.yml", "--exit-code")
    site.run("check", "site.yml", "--exit-code", "--state-file", "kept.json", code=4)
