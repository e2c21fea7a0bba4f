"""The expensive tests of ``../test_selection.py``."""

import re

import pytest

from tests.e2e.harness.test_selection import SIZES, passed
from tests.e2e.harness.test_selection import run_sample as run_sample


def test_run_ends_with_the_time_of_each_folder(run_sample):
    rows = re.findall(r"^ +[\d.]+s +(\d) tests  (\S+)$", run_sample("--tier", "ci"), re.MULTILINE)
    assert sorted(rows) == [("1", "tests/new"), ("1", "tests/unit"), ("1", "tests/unit/ci")]


def test_marker_keeps_only_the_variant_with_a_value_out_of_the_full_tier(run_sample, tmp_path):
    (tmp_path / "tests/unit/test_x.py").write_text(SIZES.format("@pytest.mark.full_except(size=2)"))
    assert passed(run_sample()) == {"unit size[2]"}


def test_slice_needs_a_hash(run_sample):
    assert "invalid commit_hash value: 'HEAD'" in run_sample("--slice", "HEAD", code=4)


@pytest.mark.parametrize(
    ("marker", "error"),
    [
        ("@pytest.mark.full", "tier follows from its folder"),
        ("pytestmark = pytest.mark.ci", "tier follows from its folder"),
        ("@pytest.mark.full_for", "must name variants of one function"),
        ('pytestmark = pytest.mark.full_for("1")', "must name variants of one function"),
        ('@pytest.mark.full_for("1")\ndef test_plain(): pass', "must name variants of one"),
        ('@pytest.mark.full_for("1", "2", "3")', "all variants are in the tier full"),
        ('@pytest.mark.full_for("1", "4")', "has no variant '4'"),
        ("@pytest.mark.full_except(size=4)", "has no variant {'size': 4}"),
    ],
)
def test_mistake_in_a_marker_is_an_error(run_sample, tmp_path, marker, error):
    (tmp_path / "tests/unit/test_x.py").write_text(SIZES.format(marker))
    assert error in run_sample("--strict-tiers", code=2)
