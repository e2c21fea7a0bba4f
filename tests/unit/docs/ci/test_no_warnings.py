"""What the manual shows as a whole playbook gets no warning."""

import re

import pytest
import yaml

from preflight.engine.preparation import try_prepare
from preflight.engine.validation import all_warnings
from preflight.project.playbook.raw import split_names
from preflight.request import Request
from tests.support.example import copy_example
from tests.support.pages import PAGES, blocks

OF_THE_READER = ("missing_source", "params_not_validated")  # who provides files and plugins
PLAYBOOKS = [
    pytest.param(page, text, id=f"{page}-{number}")
    for page in PAGES
    for number, text in enumerate(blocks(page, "yaml"))
    if re.search("^tasks:", text, re.MULTILINE) and "inputs:" not in text
]


@pytest.fixture(scope="module")
def museum(tmp_path_factory):
    """The project whose machines and files the guides use."""
    folder = tmp_path_factory.mktemp("museum")
    copy_example(folder)
    return folder


def _own_project(folder, text):
    """Return a project with one machine, which is in every group that the playbook names."""
    targets = split_names(yaml.safe_load(text).get("targets"))
    groups = [name for name in targets if name != "all"]
    host = {"name": "pc", "address": "127.0.0.1", "groups": groups}
    inventory = {"groups": {name: {} for name in groups}, "hosts": [host]}
    (folder / "preflight.yml").write_text(yaml.safe_dump({"inventory": inventory}))
    return folder


@pytest.mark.full_except("docs/start/ansible.md-5", "docs/reference/secrets.md-1")
@pytest.mark.parametrize(("page", "text"), PLAYBOOKS)
def test_playbook_gets_no_warning(museum, tmp_path, page, text):
    folder = museum if page.startswith("docs/guides/") else _own_project(tmp_path, text)
    (folder / "from-the-manual.yml").write_text(text, encoding="utf-8")
    prepared, _ = try_prepare(Request(playbook=folder / "from-the-manual.yml"))
    found = prepared.warning_policy.visible(all_warnings(prepared))
    assert prepared.plans
    assert [each.labelled for each in found if each.name not in OF_THE_READER] == []
