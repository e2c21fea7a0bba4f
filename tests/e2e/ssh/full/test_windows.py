"""Windows behind OpenSSH is detected whether or not the server's banner names it."""

import pytest

from tests.support.ssh_fixtures import ssh_target
from tests.support.windows.machine import (
    Machine,
)
from tests.support.windows.scripts import assert_responds
from tests.support.windows.targets import (
    windows_sshd,
)


@pytest.mark.parametrize("lines", [("VersionAddendum for_Windows",), ()])
async def test_detects_windows(lines, tmp_path):
    with windows_sshd(Machine(tmp_path), *lines) as server:
        async with ssh_target(server) as target:
            assert target.info.runtime_kind == "windows-powershell"
            assert target.info.family == "windows"
            await assert_responds(target)
