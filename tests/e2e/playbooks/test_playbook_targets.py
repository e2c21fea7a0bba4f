"""``targets`` in playbooks and their imports, wherever targets are chosen."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.engine.preparation import Prepared, prepare
from preflight.engine.validation import all_errors
from preflight.errors import ConfigError
from preflight.request import Request

CONFIG = """\
inventory:
  groups: {lobby: , cinema: , spare: }
  hosts:
    - {name: a, transport: local, groups: [lobby], platform: {os: linux, arch: amd64}}
    - {name: b, transport: local, groups: [lobby], platform: {os: linux, arch: amd64}}
    - {name: c, transport: local, groups: [cinema], platform: {os: linux, arch: amd64}}
    - {name: office, transport: local}
"""


def task(name: str, extra: str = "") -> str:
    params = f'{{dest: "out-{{{{ target.name }}}}-{name}", content: "{{{{ page }}}}"}}'
    return f"tasks: [{{name: {name}, file: {params}, {extra}}}]\n"


@pytest.fixture
def project(tmp_path: Path) -> Path:
    files = {
        "preflight": CONFIG,
        "base": task("base"),
        "lobby": "targets: lobby\nimport: [base.yml]\nvars: {page: map}\n" + task("lobby"),
        "cinema": "targets: [cinema]\nimport: [base.yml]\nvars: {page: film}\n" + task("cinema"),
        "site": "import: [lobby.yml, cinema.yml]\n",
    }
    for name, text in files.items():
        (tmp_path / f"{name}.yml").write_text(text)
    return tmp_path


def prepared(project: Path, text: str, *targets: str) -> Prepared:
    (project / "play.yml").write_text(text)
    return prepare(Request(playbook=project / "play.yml", targets=targets))


def keys(result: Prepared) -> str:
    return " ".join(
        f"{plan.host.name}:{','.join(task.key for task in plan.tasks)}" for plan in result.plans
    )


@pytest.mark.parametrize(
    ("text", "selectors", "expected"),
    [
        ("\ntargets: loby", [], "play.yml:2: at /targets: unknown target or group 'loby'; did you"),
        ("targets: 'lobby:!a'", [], "combine names as in 'lobby*,!lobby-2'"),
        ("targets: spare", [], "this selects no target"),
        ("targets: []", [], "is empty"),
        ("targets: ''", [], "is empty"),
        ("targets:", [], "got no value"),
        ("targets: '{{ room }}'", [], "templates are not allowed here"),
        ("targets: lobby", ["c"], "-t c matches none of the playbook's targets"),
        ("targets: lobby", ["local"], "-t local matches none"),
        ("targets: lobby", ["all,nobody"], "unknown target or group 'nobody'"),
        ("targets: lobby", [""], "-t is empty"),
    ],
)
def test_errors(project: Path, text: str, selectors: list[str], expected: str) -> None:
    with pytest.raises(ConfigError) as caught:
        prepared(project, text, *selectors)
    assert [expected in str(problem) for problem in caught.value.problems] == [True]


def test_target_that_is_left_out_causes_a_warning(project: Path) -> None:
    result = prepared(project, "targets: lobby\nimport: [site.yml]", "a,c")
    assert keys(result) == "a:base,lobby"
    assert [(Path(item.file).name, item.message[:25]) for item in result.warnings()] == [
        ("play.yml", "-t c is left out: it is n"),
    ]


def test_without_an_inventory_a_group_is_never_this_machine(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("{}")
    assert keys(prepared(tmp_path, "targets: all")) == "localhost:"
    with pytest.raises(ConfigError, match="unknown target 'lobby'"):
        prepared(tmp_path, "targets: lobby")


def test_an_import_for_this_machine_brings_it_no_other_tasks(project: Path) -> None:
    (project / "here.yml").write_text("targets: localhost\n" + task("here"))
    result = prepared(project, "import: [here.yml]\nvars: {page: x}\n" + task("own"))
    assert keys(result) == "a:own b:own c:own office:own localhost:here"
    assert result.plans[-1].vars["page"] == "x"


def test_become_of_an_import_stays_with_its_targets(project: Path) -> None:
    (project / "root.yml").write_text("targets: a\nbecome: {user: kiosk}\n" + task("root"))
    result = prepared(project, "import: [root.yml]\n" + task("own"), "a")
    assert [task.become for task in result.plans[0].tasks] == [{"user": "kiosk"}, None]


def test_imports_cannot_disagree_about_a_plugin(project: Path) -> None:
    for name in "ab":
        text = f"targets: {name}\nplugins: {{sign: {{config: {{room: {name}}}}}}}"
        (project / f"{name}.yml").write_text(text)
    with pytest.raises(ConfigError, match="another import has other settings"):
        prepared(project, "import: [a.yml, b.yml]")


def test_tasks_are_validated_only_for_their_own_targets(project: Path) -> None:
    windows = "    - {name: win, address: 127.0.0.1, transport: winrm}\n"
    (project / "preflight.yml").write_text(CONFIG + windows)
    (project / "win.yml").write_text("targets: win\ntasks: [{powershell: {script: dir}}]")
    assert all_errors(prepared(project, "import: [site.yml, win.yml]")) == []
