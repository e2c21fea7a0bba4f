"""A script is refused if its shell would change a secret."""

import json

from tests.support.command import preflight

PROJECT = "inventory: {hosts: [{name: a, transport: local}]}\n"
VARS = {
    "login": {"user": "me", "word": "{{ pw }}"},
    "field": "{{ (pw | from_json).a }}",
}


def run(folder, command, tasks, settings, secret):
    (folder / "preflight.yml").write_text(PROJECT + settings)
    (folder / "p.yml").write_text(json.dumps({"targets": "all", "vars": VARS, "tasks": tasks}))
    return preflight(folder, command, "p.yml", secret)


def use(script, value, folder, command="apply", settings=""):
    task = {"shell": {"script": script, "working_dir": str(folder)}}
    return run(folder, command, [task], settings, f"--secret-var=pw={value}")


def test_script_that_keeps_its_secret_runs(tmp_path):
    script = """\
printf '%s\\n' "{{ pw }}" '{{ pw }}' "$(printf %s {{ pw | quote }})" >got # it's {{ pw }}
sh -c "echo {{ pw | quote }}" >>got
echo "'{{ pw }}'" | tr -d "'" >>got
cat <<'END' >>got
{{ pw }}
END
"""
    done = use(script, "Tr0ub&zebra9; horse7", tmp_path)
    assert done.code == 0, done
    assert (tmp_path / "got").read_text() == "Tr0ub&zebra9; horse7\n" * 6
