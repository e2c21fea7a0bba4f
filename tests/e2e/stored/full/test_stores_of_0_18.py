"""The expensive tests of ``../test_stores_of_0_18.py``."""

import shutil

from tests.e2e.stored.test_stores_of_0_18 import APPLIED_TO_HALL, NOTES, applied_to_hall, run_old
from tests.e2e.stored.test_stores_of_0_18 import new_clone as new_clone
from tests.e2e.stored.test_stores_of_0_18 import release as release
from tests.e2e.stored.test_stores_of_0_18 import site as site


def test_copy_of_the_journals_is_read_without_the_machines(release, new_clone):
    run_old(release, new_clone, "changes", "--refresh")
    shutil.rmtree(new_clone.folder / NOTES)
    assert applied_to_hall(new_clone) == APPLIED_TO_HALL


def test_applied_version_of_a_synced_file_is_still_shown_in_a_diff(release, site):
    site.write("pages/index.html", "old heading\n")
    site.playbook({"sync": {"src": "pages", "dest": str(site.folder / "out")}})
    run_old(release, site, "apply", "site.yml")
    site.write("pages/index.html", "new heading\n")
    assert "old heading" in site.run("check", "site.yml")
