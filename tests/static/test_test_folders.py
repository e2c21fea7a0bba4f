"""The folders of the tiers leave no feature to the full run alone."""

from tests.support.preloaded import ROOT


def test_no_folder_has_only_tests_of_the_full_tier():
    folders = {file.parent.parent for file in ROOT.glob("tests/**/full/test_*.py")}
    assert folders
    for folder in folders - {ROOT / "tests/e2e/vm"}:  # only .ci/full builds QEMU's image
        assert [*folder.glob("test_*.py"), *folder.glob("ci/test_*.py")], folder
