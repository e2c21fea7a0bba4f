"""The expensive tests of ``../test_readme.py``."""

from contextlib import ExitStack

from tests.e2e.debian13.test_readme import pytestmark as pytestmark
from tests.support import readme
from tests.support.debian13 import Debian13


def test_bad_page_stops_at_the_first_of_three_new_kiosks(tmp_path):
    with ExitStack() as stack:
        machines = [stack.enter_context(Debian13(tmp_path / name)) for name in "abc"]
        for machine in machines:
            machine.stand_in_for_systemd()
        readme.write_project(tmp_path, machines)
        readme.follow_commands(tmp_path, machines)
