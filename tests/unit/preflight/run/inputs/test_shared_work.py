"""Work that is shared between targets gives each the result that it would get alone."""

from pathlib import Path

import pytest
from msgspec.structs import replace

from preflight.interfaces.declarations import SourceParams
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.model import TaskSpec
from preflight.run.inputs.task_basis import BasisDigests
from preflight.run.inputs.task_inputs import ModuleInputs, TaskInputs
from preflight.run.inputs.written_tasks import WrittenTasks
from preflight.run.state.digests import Digests
from preflight.templating.scope import Scope

TASK = TaskSpec(key="a", name="a", module="file", params={})
HOST = Host(name="one", transport="ssh", address="127.0.0.1")


def new_bases():
    return BasisDigests(Digests(b"key"), {}, {})


@pytest.mark.parametrize(
    ("text", "variables", "fields"),
    [
        ("{{ room | default('') }}", {"room": "hall"}, {}),
        ("{{ not valid ! }}", {"room": "hall"}, {}),
        ("{{ target.groups }}", {}, {"groups": ["hall"]}),
        ("{{ inventory_hostname }}", {}, {"name": "two"}),
        ("plain", {}, {"port": 2222}),
    ],
)
async def test_basis_does_not_depend_on_earlier_targets(text, variables, fields):
    spec, shared, found = replace(TASK, params={"content": text}), new_bases(), []
    for host, own in [(HOST, {}), (replace(HOST, **fields), variables), (HOST, {})]:
        inputs = TaskInputs(spec, Scope(vars=own), ModuleInputs(), Path("site.yml"))
        found.append(await shared.of(inputs, host, {}))
        assert found[-1] == await new_bases().of(inputs, host, {})
    assert found[0] != found[1]


async def test_basis_follows_a_template_that_is_edited_between_targets(tmp_path):
    module, shared, found = ModuleInputs(SourceParams(templates=("template",))), new_bases(), []
    for text in ("Welcome", "Welcome to {{ room }}"):
        (tmp_path / "page").write_text(text)
        inputs = TaskInputs(TASK, Scope(vars={"room": "hall"}), module, tmp_path / "site.yml")
        found.append(await shared.of(inputs, HOST, {"template": [str(tmp_path / "page")]}))
    assert found[0].variables != found[1].variables


def test_copy_of_a_task_is_examined_again():
    tasks = WrittenTasks()
    first = tasks.of(TASK)
    assert tasks.of(TASK) is first
    assert tasks.of(replace(TASK, retries=2)).settings != first.settings
