"""What ``sync`` does with the files and names that a Mac leaves in a folder."""

from preflight.modules.apps.manifest import Manifest
from preflight.transfers.goal import Goal


def test_build_that_was_listed_with_litter_is_still_recorded():
    goal = Goal("/a", lambda _: {}, [], [], False, "a", "b", "b", skips_finder_files=True)
    installed = Manifest({"app": ["1"], ".DS_Store": ["2"]}, "b 1")
    assert installed.records(Manifest({"app": ["1"]}, "b 2"), goal)
    assert not installed.records(Manifest({"app": ["3"]}, "b 2"), goal)
