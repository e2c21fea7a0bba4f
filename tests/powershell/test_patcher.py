"""The ranges and chunk lists of a transfer, in real PowerShell."""

import gzip
import os

import pytest

from preflight.errors import PreflightError
from preflight.transfers.delta.patcher import Step
from preflight.transfers.delta.windows import WindowsPatcher
from tests.support.folders import read_tree, write_tree
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


@pytest.mark.parametrize(("payload", "pack"), [("patch", bytes), ("patch.gz", gzip.compress)])
async def test_ranges_are_joined_also_beyond_4_gb(bench, machine, payload, pack):
    new, far, old = os.urandom(1_500_000), 5 * 2**30, machine.drive / "[it's] $é"
    with old.open("wb") as file:
        file.seek(far)
        file.write(b"old")
    staging = write_tree(machine.drive / "staging", {payload: pack(new + b"!"), "b": b"123"})
    steps = [
        Step("a", 0, len(new), "", 0),
        Step("a", len(new), 3, str(old), far),
        Step("b", 1, 1, "", len(new)),
    ]
    await WindowsPatcher(bench.ctx).patch(str(staging), payload, steps)
    assert read_tree(staging) == {"a": new + b"old", "b": b"1!3"}
    with pytest.raises(PreflightError, match="shorter than expected"):
        await WindowsPatcher(bench.ctx).patch(str(staging), "", [Step("c", 0, far, str(old), far)])
