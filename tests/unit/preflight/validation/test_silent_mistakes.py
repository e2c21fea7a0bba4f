"""A template that renders, but not as it was meant, gets a warning."""

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request

VARS = "vars: {lang: 'no', z: 1.50, n: 2, dash: '-', page: {sound: off}, pw: secret:db}\n"


def warnings(folder, tasks):
    (folder / "preflight.yml").write_text("secrets: {entries: {db: {file: db.age}}}")
    (folder / "site.yml").write_text(f"{VARS}tasks: [{tasks}]")
    return [
        warning.message for warning in prepare(Request(playbook=folder / "site.yml")).warnings()
    ]


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        (
            "lang | default([]) | join(' ')",
            "lang is a string, so a loop or a list filter",
        ),
        ("[[lang, z] | join(','), page | join(',')]", None),
        ("z * 2", "write z | float"),
        ("facts.os.famly | d('x')", "did you mean 'family'"),
        ("[z | float * n, dash * 3]", None),
        ("[proxy | d(1), hosts | d(1), facts.own.x | d(1)]", None),
    ],
)
def test_warning(tmp_path, expression, expected):
    template = "{{ " + expression + " }}"
    (tmp_path / "t.j2").write_text(template)
    for source in (f'content: "{template}"', "content_template: t.j2"):
        found = warnings(tmp_path, "{file: {dest: /opt/a, " + source + "}}")
        assert [expected in text for text in found] == ([True] if expected else [])


def test_a_line_with_a_secret_needs_a_file_with_a_mode(tmp_path):
    edit = "{file_line: {path: /opt/a, create: true, line: 'pw={{ pw }}'}}"
    assert ["set mode: '0600'" in text for text in warnings(tmp_path, edit)] == [True]
    assert not warnings(tmp_path, edit.replace("create: true", "create: true, mode: '0600'"))
    assert not warnings(tmp_path, "{file: {dest: /opt/a, mode: '0600', create_only: true}}," + edit)


@pytest.mark.parametrize(
    ("folder", "count"),
    [
        ("directory: {path: /opt/a, mode: '0700'}", 0),
        ("directory: {path: /opt/a, mode: '0755'}", 1),
        ("directory: {path: /op, mode: '0700'}", 1),
        ("directory: {path: /opt/a, mode: '0700'}, when: facts.hostname == 'till'", 1),
    ],
)
def test_a_secret_in_a_private_folder_needs_no_mode(tmp_path, folder, count):
    file = "{file: {dest: /opt/a/key, content: '{{ pw }}'}}"
    assert len(warnings(tmp_path, f"{{{folder}}}, {file}")) == count
