"""The advice for a missing time zone fits what Debian 13 has installed."""

import pytest

from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.site import Site

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(TIMEOUT_S)]


def test_advice_for_an_old_name_a_typo_and_a_missing_package(tmp_path):
    site = Site(tmp_path / "project")

    def apply(name, code=1):
        site.playbook({"timezone": {"name": name}}, become=True)
        return " ".join(site.apply(code=code).split())

    with Debian13(tmp_path / "lab") as machine:
        write_inventory(site.folder, lab=machine)
        assert "current name America/New_York, or install tzdata-legacy" in apply("US/Eastern")
        apply("America/New_York", code=0)
        assert "zoneinfo: check the spelling" in apply("America/NewYork")
        machine.run("rm -r /usr/share/zoneinfo")
        assert "zoneinfo: install tzdata" in apply("America/New_York")
