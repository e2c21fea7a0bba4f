"""A task is rendered once per target, whatever digests are taken of it."""

import json
from collections import Counter

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.project.playbook.model import TaskSpec
from preflight.request import Request
from preflight.run.inputs import task_items
from preflight.run.inputs.task_items import TaskItems
from preflight.templating.scope import Scope


@pytest.mark.parametrize("dry_run", [False, True])
async def test_each_template_is_rendered_once(tmp_path, monkeypatch, dry_run):
    rendered, render_text = Counter(), task_items.render_text

    def counted(text, scope):
        rendered[result := render_text(text, scope)] += 1
        return result

    monkeypatch.setattr(task_items, "render_text", counted)
    monkeypatch.chdir(tmp_path)
    (tmp_path / "preflight.yml").write_text("project: once\n")
    for name in ("first", "prefetched", "item"):
        (tmp_path / f"{name}.j2").write_text("{{ item }}" if name == "item" else name)
    tasks = [
        {"file": {"dest": "first", "content_template": "first.j2"}},
        {"file": {"dest": "prefetched", "content_template": "prefetched.j2"}},
        {"for_each": ["a", "b"], "file": {"dest": "{{ item }}", "content_template": "item.j2"}},
    ]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    request = Request(playbook=tmp_path / "site.yml", folder=tmp_path, dry_run=dry_run)
    async with Engine(prepare(request)) as engine:
        assert await engine.run() == 0
    assert rendered == {"first": 1, "prefetched": 1, "a": 1, "b": 1}


def loop_of_secrets(lookups):
    def find(name):
        lookups.append(name)
        return name.upper()

    params = {"src": "{{ item }}", "content": "{{ secret(item) }}"}
    spec = TaskSpec(key="t", name="t", module="file", params=params, for_each=["a", "b"])
    return TaskItems(spec, Scope(secret=find))


def test_params_are_rendered_when_first_needed_and_then_kept():
    lookups = []
    items = loop_of_secrets(lookups)
    assert list(items.runnable(["src"])) == [(0, {"src": "a"}), (1, {"src": "b"})]
    assert lookups == []
    assert items.args(1) == items.args(1) == {"src": "b", "content": "B"}
    assert lookups == ["b"]


def test_params_beyond_the_limit_are_not_kept(monkeypatch):
    monkeypatch.setattr(task_items, "_MAX_KEPT_CHARS", 1)
    lookups = []
    items = loop_of_secrets(lookups)
    assert list(items.runnable()) == list(items.runnable())
    assert lookups == ["a", "b", "b"]


def test_secret_of_a_template_counts_once_the_module_receives_it():
    items, text = loop_of_secrets([]), "{{ secret(item) }}"
    assert (items.render_template(0, text), list(items.secrets)) == ("A", [])
    assert (items.renderer_for_module(0)(text), list(items.secrets)) == ("A", ["a"])
