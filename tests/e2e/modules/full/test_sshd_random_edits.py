"""The expensive tests of ``../test_sshd_random_edits.py``."""

from tests.e2e.modules.test_sshd_random_edits import Machine, edit_at_random
from tests.e2e.modules.test_sshd_random_edits import pytestmark as pytestmark
from tests.support.debian13 import Debian13, write_inventory
from tests.support.site import Site


def test_with_the_sshd_of_debian_13(tmp_path):
    site = Site(tmp_path / "project")
    with Debian13(tmp_path / "lab") as lab:
        write_inventory(site.folder, lab=lab)
        # The login has no root privileges, and so cannot read /etc/ssh's keys.
        as_admin = ["setpriv", "--reuid=admin", "--regid=admin", "--init-groups"]
        edit_at_random(Machine([*lab.enter, *as_admin], "/home/admin/ssh"), site, 3, 60)
