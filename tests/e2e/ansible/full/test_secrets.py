"""The expensive tests of ``../test_secrets.py``."""

from contextlib import suppress

import psutil

from tests.e2e.ansible.test_secrets import SECRET, files_with_leaks, leaks


def test_a_secret_is_in_no_command_line_environment_or_file_while_ansible_runs(site):
    site.secrets(door=SECRET)
    site.role({"raw": "echo > THERE/ready; sleep 600"}, vars={"door": "secret:door"})
    with site.start():
        site.wait_for_file("ready")
        processes = site.processes()
        assert processes
        for process in (*processes, *processes[0].parents()):
            with suppress(psutil.Error):
                assert leaks(f"{process.cmdline()} {process.environ()}".encode()) == []
        assert files_with_leaks(site.folder, site.temporary) == {}
        (private,) = site.temporary.glob("preflight-ansible-*")
        assert private.stat().st_mode & 0o077 == 0
