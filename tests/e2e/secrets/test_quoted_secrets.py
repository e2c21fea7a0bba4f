"""A message quotes the start of a long text, with a secret at each position around the cut."""

import json

from tests.support.command import preflight

SECRET = "ЖЗИЛПФЦЧШЩЫЭЮЯБГДЪЬЙ"  # no other text has these letters, so even one of them is noticed


def shown_by(folder, tasks):
    (folder / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (folder / "p.yml").write_text(json.dumps({"tasks": tasks}))
    done = preflight(folder, "apply", "p.yml", "-v", f"--secret-var=key={SECRET}")
    (record,) = folder.glob(".preflight/runs/*/events.ndjson")
    return done.out + done.err + record.read_text()


def test_an_error_and_the_label_of_an_item_show_no_part(tmp_path):
    task = {
        "shell": {"script": 'echo "$TEXT" >&2; exit 1', "env": {"TEXT": "{{ item }}"}},
        "ignore_errors": True,
    }
    pads = [*range(75, 80), *range(195, 200)]
    shown = shown_by(tmp_path, [{**task, "for_each": ["_" * pad + "{{ key }}"]} for pad in pads])
    assert shown.count("ended with exit code 1") >= len(pads)
    assert not set(SECRET) & set(shown)
