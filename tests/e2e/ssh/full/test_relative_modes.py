"""Over SSH, a mode is set in the exchange that writes the file, or after a staged one."""

import subprocess

import pytest

from preflight.interfaces.transfers import LARGE_BYTES
from tests.support.modules import workbench
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import sudo_skip_reason
from tests.support.tools import needs_program

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")


@needs_program("setfacl")
@pytest.mark.parametrize("mode", ["u+x,o=", "0740"])
async def test_replaced_file_gets_the_mode_and_keeps_its_acl(servers, folder, tmp_path, mode):
    server = servers.isolated("ClientAliveInterval 80")
    async with workbench(tmp_path) as bench, ssh_target(server, "root") as target:
        bench.change_context(target=target)
        for size in (10, LARGE_BYTES):
            (tmp_path / "source").write_bytes(bytes(size))
            path = folder / str(size)
            path.write_text("old")
            subprocess.run(["setfacl", "--set=u::rw,u:12345:r,g::-,o::r", path], check=True)
            await bench.converge("file", dest=str(path), src="source", mode=mode)
            acl = subprocess.check_output(["getfacl", "-cn", path], text=True).split()
            assert acl == ["user::rwx", "user:12345:r--", "group::---", "mask::r--", "other::---"]
