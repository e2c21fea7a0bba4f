"""No warning lacks a name. The type checker proves it for the calls of ``warn``."""

import ast
import re
from pathlib import Path

from preflight.project import warning_names
from preflight.warnings import Warn

ROOT = Path(__file__).parents[2]
SOURCES = {
    path.relative_to(ROOT).as_posix(): path.read_text("utf-8")
    for folder in ("core", "preflight_tui")
    for path in sorted((ROOT / folder).rglob("*"))
    if path.suffix in (".py", ".sh", ".ps1", ".yml")
}
PYTHON = {name: text for name, text in SOURCES.items() if name.endswith(".py")}
SCRIPTS = {name: text for name, text in SOURCES.items() if name not in PYTHON}

# A script prints the line itself, or calls a function of its own with the name first.
_PRINTED = re.compile(r"preflight-(?:warning|missing): (?!%s: |\$Text|/p)(\w*)")
_CALLED = re.compile(r"""(?m)(?:^|[;&|{)]|\bthen|\belse) *(?:warn|Write-Hint) +[("']*(\w*)""")


def _events(kind):
    """Yield the file and the keyword arguments of each event of that kind that the engine makes."""
    for name, text in PYTHON.items():
        if f"{kind}(" in text and "/demo/" not in name:
            for node in ast.walk(ast.parse(text)):
                if isinstance(node, ast.Call) and ast.unparse(node.func) == kind:
                    yield name, {each.arg: ast.unparse(each.value) for each in node.keywords}


def test_every_event_that_may_be_a_warning_has_a_code():
    warnings = [
        *_events("PluginWarning"),
        *(it for it in _events("Diagnostic") if it[1]["level"] not in ("'info'", "'error'")),
    ]
    assert warnings
    assert [name for name, arguments in warnings if "code" not in arguments] == []


def test_only_one_function_prints_a_warning_outside_a_run():
    printed = re.compile(r"""print\w*\(\s*f?["'][^"']*warning: """)
    files = [name for name, text in PYTHON.items() if printed.search(text)]
    assert files == ["preflight_tui/command/shared/terminal/printing.py"]


def test_every_warning_of_a_script_has_a_name():
    found = [
        (file, name)
        for file, text in SCRIPTS.items()
        for name in (*_PRINTED.findall(text), *_CALLED.findall(text))
    ]
    assert found
    assert [(file, name) for file, name in found if name not in set(Warn)] == []


def test_every_name_is_in_use():
    in_python = set(re.findall(r"\bWarn\.(\w+)", "".join(PYTHON.values())))
    in_scripts = set(re.findall(r"\w+", "".join(SCRIPTS.values())))
    # The plugin ansible cannot import the catalogue, so it has the names as strings.
    plugin = (ROOT / "plugins/preflight_ansible/together.py").read_text("utf-8")
    in_scripts.update(re.findall(r'"(\w+)"', plugin))
    assert [it for it in Warn if it.name not in in_python and it.value not in in_scripts] == []


def test_retired_name_is_still_accepted():
    assert warning_names.unknown_warning("gone").startswith("unknown warning 'gone'")
    assert warning_names.unknown_warning("changed_variable") == ""
