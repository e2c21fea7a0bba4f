"""The expensive tests of ``../test_file_key.py``."""

import json

import pytest

from tests.e2e.modules.test_file_key import site as site


def test_file_of_ten_megabytes(site):
    rest = "x" * 10**7
    site.write("a.json", json.dumps({"a": 1, "b": rest}))
    site.playbook({"file_key": {"path": "a.json", "values": {"a": 2}}})
    site.apply()
    assert json.loads(site.read("a.json")) == {"a": 2, "b": rest}


def test_diff_has_only_the_changed_keys_and_hides_credentials(site):
    old = {
        "volume": 5,
        "other": "Otter-1",
        "db": {"password": "Otter-2"},
        "token": {"a": "Otter-3"},
    }
    file = site.write("a.json", json.dumps(old))
    values = {"volume": 70, "db": {"password": "Otter-4"}, "smtp_pass": "Otter-5"}
    site.playbook(
        {
            "for_each": ["a", "b"],  # the items share one write
            "file_key": {"path": str(file), "values": values, "remove": [["token", "{{ item }}"]]},
        }
    )
    for output in (site.run("check", "site.yml"), site.apply("--output", "json")):
        assert "key volume" in output
        assert "key db.password" in output
        assert "Otter" not in output
    assert json.loads(file.read_text()) == old | values | {"token": {}}


def test_hidden_values_are_not_recorded_as_params(site):
    site.playbook({"file_key": {"path": "a.ini", "values": {"a": "Otter"}, "show_diff": False}})
    assert "Otter" not in site.apply("--output", "json")
    assert site.read("a.ini") == "a=Otter\n"


def test_removal_creates_no_file(site):
    site.playbook({"file_key": {"path": "a.json", "remove": ["a"]}})
    site.apply()
    assert site.read("a.json") is None


def test_names_can_come_from_an_expression(site):
    task = {"path": "a.json", "values": "{{ {item: 70} }}", "remove": [3]}
    site.playbook({"for_each": ["a", 1], "file_key": task})
    site.write("a.json", '{"1": 0, "3": 0}')
    site.apply()
    assert site.read("a.json") == '{"1": 70, "a": 70}'


def test_large_value_is_shown_as_a_digest(site):
    site.write("a.json", json.dumps({"a": "x" * 100_000}))
    site.playbook({"file_key": {"path": "a.json", "remove": ["a"]}})
    assert "100002 bytes" in site.run("check", "site.yml", "--output", "json")


@pytest.mark.parametrize(("folder", "code"), [("www", 1), ("etc", 0)])
def test_check_excuses_a_broken_file_only_if_an_earlier_task_replaces_it(site, folder, code):
    for name in ("etc", "source"):
        (site.folder / name).mkdir()
    broken = site.write("etc/a.json", '{"a": 1,,}')
    site.write("source/a.json", "{}")
    site.playbook(
        {"sync": {"src": "source", "dest": str(site.folder / folder)}},
        {"file_key": {"path": str(broken), "values": {"a": 2}}},
    )
    site.run("check", "site.yml", code=code)
    site.apply(code=code)
