"""The expensive tests of ``../ci/test_no_warnings.py``."""

from tests.support.command import preflight
from tests.support.example import ROOT
from tests.unit.docs.ci.test_no_warnings import museum as museum

MUSEUM = [path.name for path in sorted((ROOT / "docs/example").glob("*.yml"))]


def test_no_file_of_the_museum_gets_a_warning(museum):
    preflight(museum, "plugin", "list")
    outcome = preflight(museum, "validate", "--strict", *MUSEUM)
    assert (outcome.code, outcome.err) == (0, "")
