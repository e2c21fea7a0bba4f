"""The secrets of a plan are found before any target is contacted."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from preflight.engine.preparation import Prepared, prepare
from preflight.errors import ConfigError
from preflight.plugins.discovery import PluginSearch
from preflight.request import Request
from preflight.secrets.usage import UsageScanner, decrypt_plan_secrets, secret_files
from preflight.validation.readable_secrets import world_readable_warnings

NAMES = "a b c my-db"


def prepared(folder: Path, task: dict[str, object], **playbook: object) -> Prepared:
    entries = {name: {"file": f"{name}.age"} for name in NAMES.split()}
    hosts = [{"name": "h", "transport": "local", "vars": {"site": "my"}}]
    config = {"secrets": {"entries": entries}, "inventory": {"hosts": hosts}}
    (folder / "preflight.yml").write_text(json.dumps(config))
    (folder / "site.yml").write_text(json.dumps({"tasks": [task], **playbook}))
    search = PluginSearch(extra=[folder / "plugins"], only_extra=True)
    return prepare(Request(playbook=folder / "site.yml", plugins=search))


def used(folder: Path, task: dict[str, object], **playbook: object) -> set[str]:
    ready = prepared(folder, task, **playbook)
    actual = secret_files(ready.plans, ready.vault, ready.playbook)
    assert all(path == folder / f"{name}.age" for name, path in actual.items())
    return set(actual)


@pytest.mark.parametrize(
    ("args", "names"),
    [
        (["x", "secret word"], set()),
        (["secret:a", "x{{ secret('b') }}"], {"a", "b"}),
        (["{{ vars.far }}"], {"c"}),
        (["{{ far }}"], {"c"}),
        (["secret:{{ vars.site }}-db"], {"my-db"}),
        (["{{ secret(vars.site ~ '-db') }}"], {"my-db"}),
        (["{{ secret('a') ~ facts.hostname ~ secret('b') }}"], {"a", "b"}),
    ],
)
def test_secrets_in_params(tmp_path: Path, args: list[str], names: set[str]) -> None:
    variables = {"near": "secret:c", "far": ["{{ vars.near }}"], "unused": "secret:b"}
    task = {"shell": {"cmd": "echo", "args": args}}
    assert used(tmp_path, task, vars=variables) == names


def test_secrets_in_templates_become_conditions_and_loops(tmp_path: Path) -> None:
    (tmp_path / "t").write_text("{% for n in ['a'] %}{{ secret(n) }}{% endfor %}")
    task: dict[str, object] = {"file": {"dest": "/x", "content_template": "t"}}
    assert used(tmp_path, task) == {"a"}
    (tmp_path / "t").write_text("{{ secret('a') }}", encoding="utf-16")
    assert used(tmp_path, task) == {"a"}
    assert used(tmp_path, {**task, "become": {"password": "secret:b"}}) == {"a", "b"}
    assert used(tmp_path, {**task, "when": "secret('c') == 'x'"}) == {"a", "c"}
    loop = {"for_each": ["a", "b"], "shell": {"cmd": "secret:{{ item }}"}}
    assert used(tmp_path, loop) == {"a", "b"}


@pytest.mark.parametrize("variables", [{}, {"wifi": "secret:a"}])
@pytest.mark.parametrize(
    "task",
    [
        {"file": {"dest": "/x", "content_template": "t"}},
        {"file": {"dest": "/x", "content": "# No secret here\n{{ vars.site }}"}},
        {"when": "site != 'secret'", "shell": {"cmd": "true"}},
        {"uses": "preflight/linux-kiosk", "with": {"url": "https://example.org"}},
    ],
)
def test_the_mere_word_renders_nothing(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    task: dict[str, object],
    variables: dict[str, str],
) -> None:
    (tmp_path / "t").write_text("{# No secret, please #}{{ 'site' | _uses_secret }}")
    ready = prepared(tmp_path, task, vars=variables)
    monkeypatch.setattr(UsageScanner, "_new_renderer", lambda *_: pytest.fail("it was rendered"))
    assert secret_files(ready.plans, ready.vault, ready.playbook) == {}


@pytest.mark.parametrize(
    ("template", "variables"),
    [
        ("{{ '{#' }}{{ secret('A' | lower) }}{{ '#}' }}", {}),
        ("#jinja2: comment_start_string: '<#'\n{# {{ secret('a' | lower) }} #}", {}),
        ("{# secret('a') #}{{ facts.hostname }}", {}),
        ("{{ 'key' | _uses_secret }}", {"key": "secret:a"}),
        ("{{ vars[site ~ '_secret'] }}", {"my_secret": "secret:a"}),
        ("{{ vars.get(site ~ '_secret') }}", {"my_secret": "secret:a"}),
        ("{# The secrets #}{{ vars | to_json }}", {"key": "secret:a"}),
        ("{# A secret #}{{ own }}", {"own": "{{ vars[site ~ '_key'] }}", "my_key": "secret:a"}),
    ],
)
def test_a_secret_is_found_however_a_file_reaches_it(
    tmp_path: Path, template: str, variables: dict[str, str]
) -> None:
    (tmp_path / "t").write_text(template)
    task: dict[str, object] = {"file": {"dest": "/x", "content_template": "t"}}
    assert used(tmp_path, task, vars=variables) == {"a"}


def test_secrets_in_plugin_config(tmp_path: Path) -> None:
    plugin = tmp_path / "plugins" / "preflight-plugin-demo"
    plugin.parent.mkdir()
    plugin.write_text("#!/bin/sh\n")
    plugin.chmod(0o755)
    plugins = {"demo": {"config": {"token": "secret:a"}}}
    assert used(tmp_path, {"module": "demo"}, plugins=plugins) == {"a"}
    assert used(tmp_path, {"shell": {"cmd": "x"}}, plugins=plugins) == set()


@pytest.mark.parametrize(
    ("params", "is_exposed"),
    [
        ({"content": "secret:a"}, True),
        ({"content": "key={{ far }}"}, True),
        ({"content": "key={{ item.key }}"}, True),
        ({"content": "{{ facts.hostname ~ secret('b') }}"}, True),
        ({"content_template": "key.j2"}, True),
        ({"content": "secret:a", "mode": "0644"}, False),
        ({"content": "secret:a", "mode": "+x"}, True),
        ({"content": "secret:a", "mode": "go-r"}, False),
        ({"content": "{{ item.name }}, a secret word"}, False),
        ({"content": "secret:a", "dest": "C:\\key"}, False),
        ({"ensure": "absent"}, False),
    ],
)
def test_secret_file_without_a_mode_draws_a_warning(
    tmp_path: Path, params: dict[str, object], is_exposed: bool
) -> None:
    (tmp_path / "key.j2").write_text("key={{ secret('a') }}")
    task = {
        "name": "keep",
        "for_each": [{"name": "one", "key": "secret:b"}],
        "file": {"dest": "/etc/key", **params},
    }
    ready = prepared(tmp_path, task, vars={"far": "secret:c"})
    actual = world_readable_warnings(ready.plans, ready.vault.names, ready.playbook)
    assert [str(problem).partition("site.yml:")[2] for problem in actual] == [
        "1: task 'keep': the task writes a secret, and a new file's default mode lets every "
        "account read it: set mode: '0600' and the owner that reads it, or another explicit mode"
    ] * is_exposed


@pytest.mark.parametrize(
    ("when", "is_exposed"),
    [
        ("facts.os.family == 'windows'", False),
        ("facts.os.family != 'windows'", True),
        ("facts.os.family == 'darwin'", True),
        ("facts.hostname == 'till'", True),
        ("target.name == 'other'", False),
    ],
)
def test_windows_only_task_needs_no_mode(tmp_path: Path, when: str, is_exposed: bool) -> None:
    file = {"dest": "{{ target.name }}/key", "content": "secret:a"}
    ready = prepared(tmp_path, {"when": when, "file": file})
    assert (
        len(world_readable_warnings(ready.plans, ready.vault.names, ready.playbook)) == is_exposed
    )


def test_warning_follows_a_secret_into_an_action(tmp_path: Path) -> None:
    action = tmp_path / "actions" / "keep" / "action.yml"
    action.parent.mkdir(parents=True)
    files = [{"file": {"dest": f"/etc/{name}", "content": f"{{{{ {name} }}}}"}} for name in "xy"]
    action.write_text(json.dumps({"inputs": {"x": {}, "y": {}}, "tasks": files}))
    ready = prepared(tmp_path, {"uses": "keep", "with": {"x": "secret:a", "y": "b"}})
    (actual,) = world_readable_warnings(ready.plans, ready.vault.names, ready.playbook)
    assert actual.file.endswith("action.yml")


@pytest.mark.parametrize("where", ["task", "host"])
def test_reference_is_an_error_in_a_project_without_secrets(tmp_path: Path, where: str) -> None:
    passwords = {"task": "x", "host": "x", where: "secret:db"}
    hosts = [{"name": "h", "password": passwords["host"]}]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    task = {"user": {"name": "x", "password": passwords["task"]}}
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": [task]}))
    ready = prepare(Request(playbook=tmp_path / "site.yml"))
    with pytest.raises(ConfigError, match="secret 'db' not found in preflight"):
        decrypt_plan_secrets(ready.plans, ready.vault, ready.playbook)
