"""The doctor tries a cancel only on a program that it has seen running."""

import pytest

from preflight.doctor.operations import Operations
from preflight.doctor.report import Report
from preflight.project.inventory.hosts import Host
from preflight.targets.local.target import LocalTarget


class EndsPrograms(LocalTarget):
    async def exec(self, _script, **options):
        return await super().exec("exit 1", **options)


@pytest.mark.parametrize(
    ("kind", "output", "cancel"), [(LocalTarget, "ok", "ok"), (EndsPrograms, "failed", "skipped")]
)
async def test_cancel_is_tried_only_after_live_output(kind, output, cancel):
    report = Report(Host(name="here"))
    async with kind("here") as target:
        await Operations(target).test_output_and_cancel(report, 30)
    statuses = {result.step: result.status for result in report.results}
    assert statuses == {"live output": output, "cancel": cancel}
