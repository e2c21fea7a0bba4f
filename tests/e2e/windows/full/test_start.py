"""The expensive tests of ``../test_start.py``."""

import pytest

from preflight.errors import Reason, TargetError, TargetUnreachable
from tests.support.windows.targets import connect


async def test_constrained_language_mode_is_explained(server):
    server.machine.install_powershell(
        "$ExecutionContext.SessionState.LanguageMode = 'ConstrainedLanguage'"
    )
    with pytest.raises(TargetError, match=r"restricted .*ConstrainedLanguage.*AppLocker") as caught:
        async with connect(server):
            pass
    assert caught.value.reason is Reason.MISSING_PREREQUISITE


async def test_error_includes_the_output_of_a_failed_start(server):
    server.machine.install("powershell.exe", "echo 'powershell.exe is not recognised' >&2; exit 9")
    with pytest.raises(TargetUnreachable, match=r"exited with code 9.*is not recognised"):
        async with connect(server):
            pass
