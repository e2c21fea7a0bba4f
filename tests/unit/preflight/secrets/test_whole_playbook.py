"""A run masks the secrets of its whole playbook, whichever part of it runs."""

import json
import pickle

import pyrage
import pytest

from preflight import debug_log
from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.events.masking import MASK
from preflight.request import Request
from preflight.secrets.whole_playbook import mask_playbook_secrets

ALL = {"a", "b", "c"}
IDENTITY = pyrage.x25519.Identity.generate()
IDLE = {"tags": ["idle"], "shell": {"cmd": "true"}}


@pytest.fixture(autouse=True)
def only_the_playbook(monkeypatch):
    """Leave out the project's other secrets, which would hide a secret that is not found here."""
    monkeypatch.setattr("preflight.engine.lifecycle.readable_secrets", lambda _: [])


def prepared(folder, task, request=(), host=(), **playbook):
    (folder / "key").write_text(str(IDENTITY))
    for name in ALL:
        encrypted = pyrage.encrypt(f"value-of-{name}".encode(), [IDENTITY.to_public()])
        (folder / name).write_bytes(encrypted)
    config = {
        "secrets": {"identity": "key", "entries": {name: {"file": name} for name in ALL}},
        "inventory": {"hosts": [{"name": "h", "address": "127.0.0.1", **dict(host)}]},
    }
    (folder / "preflight.yml").write_text(json.dumps(config))
    (folder / "p.yml").write_text(json.dumps({"tasks": [task, IDLE], "health": [IDLE], **playbook}))
    options = dict(request) or {"tags": ["idle"]}
    return prepare(Request(playbook=folder / "p.yml", dry_run=True, **options))


def masked(ready):
    bus = Engine(ready).bus
    return {name for name in ALL if bus.mask(f"value-of-{name}") == MASK}


def echo(text, **more):
    return {"shell": {"cmd": "echo", "args": [text]}, **more}


@pytest.mark.parametrize("part", [{"tags": ["idle"]}, {"skip_tags": ["x"]}, {"health": "only"}])
def test_secret_of_a_task_that_does_not_run(tmp_path, part):
    assert masked(prepared(tmp_path, echo("secret:a", tags=["x"]), part)) == {"a"}


def test_secret_of_a_health_check_in_a_dry_run(tmp_path):
    assert masked(prepared(tmp_path, IDLE, health=[echo("secret:b")])) == {"b"}


@pytest.mark.parametrize(
    ("task", "names"),
    [
        (echo("a secret word"), set()),
        (echo("{{ facts.hostname }}{{ far }}"), {"a"}),
        (echo("{{ near if facts.hostname == 'x' else secret('b') }}"), {"a", "b"}),
        (echo("{{ by_host[facts.hostname] }}"), {"c"}),
        (echo("{{ item }}", for_each="{{ [near] }}"), {"a"}),
        (echo("{{ secret('wifi-' ~ facts.hostname) }}"), ALL),
        (echo("secret:{{ facts.hostname }}"), ALL),
        ({"file": {"dest": "/x", "content_template": "page.j2"}}, {"a"}),
        (
            {"for_each": ["page"], "file": {"dest": "/x", "content_template": "{{ item }}.j2"}},
            {"a"},
        ),
        ({"file": {"dest": "/x", "content_template": "{{ facts.hostname }}.j2"}}, ALL),
        (
            {
                "for_each": "{{ ['page'] if facts.hostname == 'till' else [] }}",
                "file": {"dest": "/x", "content_template": "{{ item }}.j2"},
            },
            ALL,
        ),
    ],
)
def test_secrets_that_a_task_could_name(tmp_path, task, names):
    (tmp_path / "page.j2").write_text("{{ facts.hostname }} {{ far }}")
    variables = {"near": "secret:a", "far": "{{ near }}", "unused": "secret:b"}
    variables["by_host"] = {"till": "secret:c"}
    assert masked(prepared(tmp_path, task, vars=variables)) == names


def test_plain_passwords_of_logins_and_of_become(tmp_path):
    task = echo("x", become={"password": "value-of-a"})
    assert masked(prepared(tmp_path, task, host={"password": "value-of-b"})) == {"a", "b"}


def test_secret_variable(tmp_path):
    (tmp_path / "typed").write_text("value-of-c\n")
    request = {"tags": ["idle"], "secret_vars": {"typed": f"@{tmp_path}/typed"}}
    assert masked(prepared(tmp_path, echo("{{ typed }}"), request)) == {"c"}


def test_key_and_later_secrets_are_masked_in_events_logs_and_workers(tmp_path, monkeypatch):
    logged, in_worker = [], []
    monkeypatch.setattr(debug_log, "hide", logged.append)
    ready = prepared(tmp_path, echo("secret:a"))
    bus = Engine(ready).bus
    assert bus.mask(str(IDENTITY)) == MASK
    ready.vault.value("b")
    assert bus.mask("value-of-b") == MASK
    pickle.loads(pickle.dumps(ready.vault)).mask_with(in_worker.append)
    assert set(logged) == set(in_worker) == {str(IDENTITY), "value-of-a", "value-of-b"}


def test_missing_key_is_a_warning_if_the_run_needs_no_secret(tmp_path):
    ready = prepared(tmp_path, echo("secret:a"))
    (tmp_path / "key").unlink()
    warning = mask_playbook_secrets(ready.plans, ready.vault, ready.playbook, print)
    assert "not masked if a target prints them: a; " in warning
    assert masked(ready) == set()


DERIVATIONS = {
    "b64decode": ("dmFsdWUtb2YtYg==", "near | b64decode"),
    "from_json": ('{"token": "value-of-b"}', "(near | from_json).token"),
    "from_yaml": ("token: value-of-b", "(near | from_yaml).token"),
    "regex_replace": ("id:value-of-b", "near | regex_replace('^id:', '')"),
    "regex_search": ("the-kiosk-in-hall-2/value-of-b/1", "near | regex_search('v.*b')"),
    "split": ("the-kiosk-in-hall-2/value-of-b/1", "(near | split('/'))[1]"),
    "urlsplit": ("https://id:value-of-b@127.0.0.1/", "near | urlsplit('password')"),
}


@pytest.mark.parametrize("name", DERIVATIONS)
def test_what_a_filter_makes_of_a_secret(tmp_path, name):
    source, expression = DERIVATIONS[name]
    task = echo(f"{{{{ facts.hostname }}}} {{{{ {expression} }}}}")
    ready = prepared(tmp_path, task, vars={"near": "secret:a"})
    (tmp_path / "a").write_bytes(pyrage.encrypt(source.encode(), [IDENTITY.to_public()]))
    assert masked(ready) == {"b"}


def test_binary_secret_is_masked_as_a_plugin_receives_it(tmp_path):
    ready = prepared(tmp_path, echo("secret:a"))
    (tmp_path / "a").write_bytes(pyrage.encrypt(b"\xff\xfe" * 9, [IDENTITY.to_public()]))
    assert Engine(ready).bus.mask("//7//v/+//7//v/+//7//v/+") == MASK
