"""Follow the README with three machines. ``vm/test_kiosk.py`` does so with a booted one."""

from contextlib import ExitStack

import pytest

from tests.support import readme
from tests.support.debian13 import TIMEOUT_S, Debian13

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]


def test_bad_page_stops_at_the_first_of_three_new_kiosks(tmp_path):
    with ExitStack() as stack:
        machines = [stack.enter_context(Debian13(tmp_path / name)) for name in "abc"]
        for machine in machines:
            machine.stand_in_for_systemd()
        readme.write_project(tmp_path, machines)
        readme.follow_commands(tmp_path, machines)
