"""One typed login password serves the whole console. The log of a real sshd is the judge."""

import re

import pytest

from preflight_tui.console.app import ConsoleApp
from tests.support.sshd import sshd, sudo_skip_reason
from tests.support.sudo_project import remove_keys, write_project
from tests.tui.harness import open_app
from tests.tui.test_sudo import project as project

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")


@pytest.fixture
def server(project):
    with sshd() as server:
        write_project(project, server, one="asks", two="plain")
        yield server


def logged(server, pattern):
    return len(re.findall(pattern, (server.folder / "sshd.log").read_text()))


@pytest.mark.full_except("False")
@pytest.mark.parametrize("has_key", [False, True])
async def test_an_outdated_password_is_sent_once(server, project, has_key):
    if not has_key:
        remove_keys(project, server)
    async with open_app(ConsoleApp()) as ui:
        ui.app.jobs.sudo.logins["one", f"asks@127.0.0.1:{server.port}"] = "outdated"
        for _ in range(2):
            assert (await ui.app.jobs.run_command(["facts", "one"])).code == (0 if has_key else 1)
    assert logged(server, "Failed password") == 1
