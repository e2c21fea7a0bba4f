"""The expensive tests of ``../test_media.py``."""

import pytest

from tests.e2e.validation.test_media import KIOSK, NAMED, QUIET
from tests.e2e.validation.test_media import site as site
from tests.support.site import sh


def test_each_file_is_named_with_its_remedy(site):
    site.playbook(KIOSK)
    output = " ".join(site.run("validate", "site.yml", code=2).split())
    assert [name for name in NAMED + QUIET if name.split("/")[0] in output] == NAMED
    assert "'more/IMG_1.heic' (export as JPEG)" in output
    assert "'a.docx' (export each page as PNG or JPEG)" in output  # no PDF would play


@pytest.mark.parametrize("keys", [{"when": "1 > 2"}, {"ignore_warnings": ["media_unplayable"]}])
def test_task_that_is_off_or_ignores_it_gets_no_warning(site, keys):
    site.playbook(KIOSK | keys)
    assert "media_unplayable" not in site.run("validate", "site.yml")


def test_error_never_stops_a_run_that_skips_the_task(site):
    site.playbook(sh("true") | {"register": "first"}, KIOSK | {"when": "first.failed"})
    assert "sale.PDF" in site.run("validate", "site.yml", code=2)
    assert "media_unplayable" not in site.run("apply", "site.yml")


def test_each_folder_of_a_list_is_judged(site):
    site.write("2027/own.pptx", "x")
    site.playbook(KIOSK | {"with": {"media_folder": ["slides", 2027]}})
    output = " ".join(site.run("validate", "site.yml", code=2).split())
    assert "out of 2027: 'own.pptx'" in output
    assert "sale.PDF" in output


def test_a_sync_of_the_users_takes_no_list(site):
    site.playbook({"sync": {"src": "{{ ['slides', 'slides'] }}", "dest": "/srv/slides"}})
    assert "src must be a string" in " ".join(site.run("validate", "site.yml", code=2).split())
