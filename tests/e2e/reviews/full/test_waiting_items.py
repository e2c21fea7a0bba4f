"""The expensive tests of ``../test_waiting_items.py``."""

import pytest

from tests.e2e.reviews.test_waiting_items import WAITS
from tests.e2e.reviews.test_waiting_items import site as site


@pytest.mark.parametrize("flags", [[], ["-v"]])
def test_item_is_counted_and_summarised_as_waiting(site, flags):
    progress, _, summary = site.run("check", "site.yml", *flags).partition("~ Hosts")
    assert "1 would change, 1 waiting" in progress
    assert WAITS in summary
