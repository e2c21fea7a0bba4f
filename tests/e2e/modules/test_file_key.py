"""``file_key`` in playbooks. The formats' own tests are in ``tests/unit``."""

import json

import pytest

from tests.support.site import Site


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def test_password_inside_a_replaced_value_is_hidden(site):
    old = {
        "cams": [{"url": "a", "pass": "Otter-1"}],
        "db": "Server=a;Uid=b;Pwd=Otter-2;",
        "args": ["--password", "Otter-3"],
        "rooms": ["lobby", "hall"],
    }
    file = site.write("a.json", json.dumps(old))
    site.playbook({"file_key": {"path": str(file), "values": dict.fromkeys(old, "new")}})
    output = site.run("check", "site.yml", "--output", "markdown")
    assert ("lobby" in output, "Otter" in output) == (True, False)


def test_file_that_does_not_parse_stays(site):
    site.write("a.json", '{"a": 1,\n"b')
    site.playbook({"file_key": {"path": "a.json", "values": {"a": 2}}})
    assert "a.json is not valid JSON: unterminated string in line 2" in site.apply(code=1)
    assert site.read("a.json") == '{"a": 1,\n"b'


@pytest.mark.parametrize(
    ("params", "problem"),
    [
        ({"path": "a.conf", "values": {"a": 1}}, "set format to json or ini"),
        ({"values": {"a": {"b": 1}}, "remove": ["a", "c"]}, "a is both in values and in remove"),
        ({"values": {"{{ 1 }}": 1}}, "is not evaluated as a template"),
        ({"values": {"a": [1]}}, "is a list or a nested map"),
        ({"section": "a", "option": "b", "value": 1}, "values: {screen: {width: 800}}"),
        ({}, "values is missing"),
    ],
)
def test_mistake_is_found_without_a_machine(site, params, problem):
    site.playbook({"file_key": {"path": "a.ini", **params}})
    assert problem in site.run("validate", "site.yml", code=2)
