"""A step's remedy and reason follow from its error, however that is worded."""

from preflight.doctor.report import LimitationError, Report, remedy_for
from preflight.errors import Reason, TargetError
from preflight.project.inventory.hosts import Host
from preflight.scripting.antivirus import BlockedError


async def result_of(error, cause=None):
    async def work():
        raise error from cause

    report = Report(Host(name="lobby"))
    await report.run("elevation", work(), None)
    return report.results[0]


async def test_only_a_real_block_gets_the_remedy_for_antivirus():
    block = BlockedError("blocked a script", "")
    reworded = await result_of(TargetError("other words"), block)
    assert "decides whether to allow it" in reworded.remedy
    quoted = await result_of(TargetError(block.message))
    assert quoted.remedy == remedy_for("elevation", "ssh", windows=False)


async def test_a_limitation_has_the_reason_of_its_cause():
    refusal = TargetError("other words", Reason.SUDO_PASSWORD_REQUIRED)
    result = await result_of(LimitationError(refusal.message), refusal)
    assert (result.status, result.reason) == ("warning", Reason.SUDO_PASSWORD_REQUIRED)


async def test_an_error_may_be_its_own_cause():
    error = TargetError("refused")
    assert (await result_of(error, error)).detail == "refused"
