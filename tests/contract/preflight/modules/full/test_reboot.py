"""The expensive tests of ``../test_reboot.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.errors import ModuleError, Reason
from tests.contract.preflight.modules.test_reboot import HookedTarget, StubMachine, context, module
from tests.contract.preflight.modules.test_reboot import machine as machine
from tests.support.stub_programs import write_program


@pytest.mark.parametrize(
    ("installed", "needed"),
    [
        (["6.1.0-28-amd64"], False),
        (["6.1.0-28-amd64", "6.1.0-9-amd64"], False),
        (["6.1.0-28-amd64", "6.1.0-31-amd64"], True),
        (["6.1.0-28-amd64", "6.12.57+deb13-amd64"], True),
        (["6.1.0-28-amd64", "6.1.0-31-cloud-amd64", "6.1.0-31-rt-amd64"], False),
    ],
)
async def test_debian_without_notifier_compares_kernels(
    machine: StubMachine, tmp_path: Path, installed: list[str], needed: bool
) -> None:
    write_program(machine.bin / "uname", "echo 6.1.0-28-amd64")
    write_program(machine.bin / "apt-get", "exit 1")
    for version in installed:
        (tmp_path / f"vmlinuz-{version}").touch()
    async with context(HookedTarget()) as ctx:
        result = await module(machine, kernels=tmp_path).check({}, ctx)
        assert result.needs_change is needed
        notified = await module(machine, kernels=tmp_path, notifiers=(str(tmp_path),)).check(
            {}, ctx
        )
    assert (notified.needs_change, notified.message) == (False, "not needed")


@pytest.mark.parametrize(
    "args", [{"condition": "maybe"}, {"timeout": 0}, {"timeout": "soon"}, {"delay": 5}]
)
async def test_rejects_invalid_params(machine: StubMachine, args: dict[str, object]) -> None:
    target = HookedTarget()
    target.forbidden = True
    async with context(target) as ctx:
        with pytest.raises(ModuleError) as caught:
            await module(machine).check(args, ctx)
    assert caught.value.reason is Reason.INVALID_PARAMS
