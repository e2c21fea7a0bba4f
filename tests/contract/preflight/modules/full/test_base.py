"""The expensive tests of ``../test_base.py``."""

import pytest
from msgspec.structs import replace

from preflight.interfaces.module import VerificationError
from tests.contract.preflight.modules.test_base import Setting
from tests.support.processes import until_exists
from tests.support.shown_lines import ShownLines


async def test_slowly_written_line_of_a_change_is_one_line(bench):
    shown, go = ShownLines(), bench.folder / "go"

    def output(stream, text):
        shown(stream, text)
        go.touch()

    script = f"echo on >value; printf half; {until_exists(go)}; printf ' whole'"
    await Setting().apply({"script": script}, replace(bench.ctx, output=output))
    assert shown.lines == ["half whole"]


@pytest.mark.parametrize("script", ["true", "printf '%1100000s' x"])
async def test_ineffective_change_fails_however_much_it_prints(bench, script):
    with pytest.raises(VerificationError, match="value is off, expected on"):
        await Setting().apply({"script": script}, bench.ctx)
