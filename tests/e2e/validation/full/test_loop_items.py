"""The expensive tests of ``../test_loop_items.py``."""

import pytest

from tests.e2e.validation.test_loop_items import loop
from tests.support.site import Site


@pytest.mark.parametrize(
    ("bad", "message"), [("/srv/", "names a folder"), ("C:\\a", "Windows path")]
)
def test_the_first_bad_item_is_reported(tmp_path, bad, message):
    site = Site(tmp_path)
    site.playbook(loop("/srv/a", bad, bad))
    output = site.run("validate", "site.yml", code=2)
    assert "item 2: " in output
    assert output.count(message) == 1
