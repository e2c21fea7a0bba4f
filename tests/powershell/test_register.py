"""Registered results and the ``quote`` filter in real PowerShell."""

from pathlib import Path

from preflight.modules import BUILTINS
from preflight.project.playbook.model import TaskSpec
from preflight.run.inputs.task_inputs import ModuleInputs, TaskInputs
from preflight.run.task.results import CommandModule, TaskResults
from preflight.templating.template import Scope, render
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_script_result_is_captured(bench):
    text = "it's \u2019 $(1) `n ä"
    scope = Scope(vars={"text": text})
    params = render({"script": "{{ text | quote('powershell') }}; 'end'; exit 3"}, scope)
    spec = TaskSpec(
        key="t", name="t", module="powershell", params={}, register="r", failed_when="r.rc != 3"
    )
    inputs = TaskInputs(
        spec, scope, ModuleInputs(command=BUILTINS["powershell"].command), Path("site.yml")
    )
    results = TaskResults(inputs, dry_run=False)
    await CommandModule(BUILTINS["powershell"].module, results).apply(params, bench.ctx)
    result = results.build("changed", (), after_pending=False)
    assert (result["rc"], result["stdout_lines"]) == (3, [text, "end"])
