"""A PowerShell script is refused if PowerShell 7 would really change the secret in it."""

import json
import subprocess

import pytest

from preflight.scripting.quoting import occurrences, survives
from tests.support.command import environment, preflight
from tests.support.labs import require_lab

SAVE = "function save($text) { [IO.File]::AppendAllText('got', \"$text|\") }\n"


@pytest.fixture
def env(tmp_path):
    env = environment(tmp_path, DOTNET_SYSTEM_GLOBALIZATION_INVARIANT="1")
    return env | {"PATH": f"{require_lab('pwsh') / 'powershell'}:{env['PATH']}"}


def apply(folder, env, params, value, *flags):
    """Return the outcome, and what the scripts have passed to ``save``."""
    scripts = {name: SAVE + script for name, script in params.items()}
    task = {"powershell": {**scripts, "working_dir": str(folder)}}
    (folder / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (folder / "p.yml").write_text(json.dumps({"targets": "all", "tasks": [task]}))
    done = preflight(folder, "apply", "p.yml", f"--secret-var=pw={value}", *flags, env=env)
    got = folder / "got"
    return done, got.read_text().split("|")[:-1] if got.exists() else None


@pytest.mark.parametrize(
    ("params", "value", "damaged"),
    [
        ({"script": "save {{ pw }}"}, "Tr0ub zebra9", "Tr0ub"),
        ({"script": 'save "{{ pw }}"'}, "Tq7$zebra9", "Tq7"),
        ({"script": "save '{{ pw }}'"}, "it''s-zebra9", "it's-zebra9"),
        ({"script": 'save @"\n{{ pw }}\n"@'}, "Tq7`zebra9", "Tq7zebra9"),
        ({"script": "save \"{{ pw | quote('powershell') }}\""}, "zebra9-27", "'zebra9-27'"),
        ({"script": "1", "check_script": 'save "{{ pw }}"; $false'}, "Tq7$zebra9", "Tq7"),
    ],
    ids=["bare", "double", "single", "here-string", "quoted twice", "check_script"],
)
def test_script_that_would_change_its_secret_never_starts(tmp_path, env, params, value, damaged):
    done, got = apply(tmp_path, env, params, value)
    assert (done.code, got) == (1, None), done
    assert "--ignore-warning unquoted_secret" in done.out + done.err
    assert "zebra9" not in done.out + done.err
    done, got = apply(tmp_path, env, params, value, "--ignore-warning", "unquoted_secret")
    assert got[0] == damaged, done


@pytest.mark.parametrize(
    ("value", "forms"),
    [
        ('Tq7$ze`bra "9";', ["'{{ pw }}'", "@'\n{{ pw }}\n'@", "1 <# it's {{ pw }} #>"]),
        ("it's \\ zebra&9$", ['"{{ pw }}"', '@"\n{{ pw }}\n"@', "{{ pw | quote('powershell') }}"]),
        ("it\u2019s $zebra9", ["{{ pw | quote('powershell') }}"]),
        ("Tq7\\ze>bra-9!$", ["{{ pw }}"]),
    ],
    ids=["single", "double", "filter", "bare"],
)
def test_script_that_keeps_its_secret_runs(tmp_path, env, value, forms):
    script = "\n".join(f"save {form}" for form in forms)
    done, got = apply(tmp_path, env, {"script": script}, value)
    assert (done.code, got) == (0, ["1" if "<#" in form else value for form in forms]), done


FORMS = ["%", "'%'", '"%"', "@'\n%\n'@", '@"\n%\n"@']
VALUES = [
    *(f"a{char}b" for char in " $`'\"\\;,&|(){}<>#@!*[]=:\u2019\u201c"),
    *(
        "ab$",
        "a$?",
        "a$-b",
        "a${b}",
        "a$(1)",
        "#ab",
        "@ab",
        "-ab",
        "-a.b",
        "-a[b",
        "a$:b",
        ">ab",
        "<ab",
        "2>ab",
        "]ab",
        ".$-b",
    ),
    *("007", "1e3", "0x10", "1kb", "1.50"),
]
# Each case is parsed on its own, so that a syntax error spoils only its own result.
RUN_CASES = """
function show { $args -join "+" }
ConvertTo-Json @(Get-Content -Raw cases.json | ConvertFrom-Json | ForEach-Object {
    try { "$(Invoke-Expression "show $_" 2>$null)" } catch { '' }
})
"""


def test_verdict_on_a_value_is_that_of_powershell(tmp_path, env):
    cases = [(form, value) for form in FORMS for value in VALUES]
    (tmp_path / "cases.json").write_text(json.dumps([f.replace("%", v) for f, v in cases]))
    command = ["pwsh", "-NoProfile", "-NonInteractive", "-Command", RUN_CASES]
    printed = json.loads(subprocess.check_output(command, cwd=tmp_path, env=env))
    wrong = []
    for (form, value), got in zip(cases, printed, strict=True):
        ((_, place),) = occurrences("%", form, powershell=True)
        if survives(value, place, powershell=True) != (got == value):
            wrong.append((form, value, got))
    assert not wrong, "\n".join(map(str, wrong))
