"""Nested groups, ``group_vars`` and ``host_vars``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.errors import ConfigError
from preflight.project.inventory.loader import Project, find_project, layers_of, merge_vars, select

CONFIG = """\
inventory:
  vars_dir: .
  groups:
    site: {children: [floor, cinema]}
    floor: {children: [lobby]}
    lobby: {vars: {screen: {width: 4}}}
    cinema:
  hosts:
    - {name: a.example, groups: [lobby, site]}
    - {name: b, groups: [cinema]}
"""


def load(folder: Path, files: dict[str, str], config: str = CONFIG) -> Project:
    for name, text in {"preflight.yml": config, **files}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")
    return find_project(folder)


def test_a_host_is_in_the_groups_that_contain_its_groups(tmp_path: Path) -> None:
    project = load(tmp_path, {})
    assert [host.groups for host in select(project, ["site"])] == [
        ["site", "floor", "lobby"],
        ["site", "cinema"],
    ]
    assert [host.name for host in select(project, ["floor"])] == ["a.example"]


def test_the_more_specific_place_wins_and_maps_are_merged(tmp_path: Path) -> None:
    files = {
        "group_vars/all.yml": "screen: {width: 1, height: 1}\nanswer: no",
        "group_vars/site/1.yml": "screen: {width: 2, depth: 2}",
        "group_vars/site/2.json": '{"screen": {"depth": 3}}',
        "group_vars/lobby.yaml": "",
        "host_vars/a.example": "screen: {height: 5}",
    }
    project = load(tmp_path, files)
    variables = merge_vars(project, project.hosts[0], {}, ())
    assert (variables["screen"], variables["answer"]) == (
        {"width": 4, "height": 5, "depth": 3},
        "no",
    )
    assert [
        name for name, values in layers_of(project, project.hosts[0]) if "screen" in values
    ] == [
        *list(files)[:3],
        "group lobby",
        "host_vars/a.example",
    ]
    assert project.warnings == []
    unasked = load(tmp_path, files, CONFIG.replace("  vars_dir: .\n", ""))
    assert merge_vars(unasked, unasked.hosts[0], {}, ())["screen"] == {"width": 4}


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("group_vars/Lobby.yml", "", "upper or lower case: did you mean 'lobby'?"),
        ("host_vars/b.yml.txt", "", "because of its extension: rename it to b.yml"),
        ("group_vars/site.yaml", "", "is ignored in favour of site.yml"),
        ("group_vars/all.yml", "$ANSIBLE_VAULT;1.1;AES256\n30", "encrypted with Ansible Vault"),
        ("host_vars/b.yml", "ansible_host: 127.0.0.1", "ansible_host has no effect"),
    ],
)
def test_file_that_is_meant_for_us_is_not_ignored_in_silence(
    tmp_path: Path, name: str, text: str, expected: str
) -> None:
    project = load(tmp_path, {name: text, "group_vars/site.yml": "", "group_vars/README.md": ""})
    assert [(item.file, expected in item.message) for item in project.warnings] == [
        (str(tmp_path / name), True)
    ]


@pytest.mark.parametrize(
    ("files", "change", "expected"),
    [
        ({"host_vars/b.yml": "- a"}, ("", ""), "b.yml:1:1: must be a map of variables"),
        ({"host_vars/b.yml": "a: 1\na: 2"}, ("", ""), "b.yml:2:1: at /a: the key 'a' is already"),
        ({"host_vars": ""}, ("", ""), "host_vars: cannot be read"),
        ({}, ("vars_dir: .", "vars_dir: missing"), "has no group_vars or host_vars"),
        ({}, ("[lobby]}", "[loby]}"), "the group 'loby' is not defined; did you mean 'lobby'?"),
        ({}, ("cinema:\n", "cinema: {children: [site]}\n"), "itself: site -> cinema -> site"),
    ],
)
def test_errors(
    tmp_path: Path, files: dict[str, str], change: tuple[str, str], expected: str
) -> None:
    with pytest.raises(ConfigError) as caught:
        load(tmp_path, files, CONFIG.replace(*change))
    assert [expected in str(problem) for problem in caught.value.problems] == [True]


def test_files_of_another_inventory_draw_no_warning(tmp_path: Path) -> None:
    files = {"group_vars/lobby2.yml": "a: 1", "host_vars/c/x.yml": "a: 1"}
    files["host_vars/b.yml"] = "ansible_managed: ours"
    assert load(tmp_path, files).warnings == []
