"""The contributors' map of the tests matches the checkout."""

from __future__ import annotations

import re

from tests.support.pages import ROOT


def named_test_paths() -> set[str]:
    return set(re.findall(r"`(tests/[\w/.]+)`", (ROOT / "CONTRIBUTING.md").read_text("utf-8")))


def test_every_named_test_path_exists():
    paths = named_test_paths()
    assert paths
    assert [path for path in paths if not (ROOT / path).exists()] == []


def test_every_folder_of_feature_tests_is_named():
    folders = {f"tests/e2e/{test.parent.name}/" for test in ROOT.glob("tests/e2e/*/test_*.py")}
    assert folders
    assert folders - named_test_paths() == set()


def test_the_listed_tests_of_builtins_exist():
    for line in (ROOT / "tests/builtins.txt").read_text("utf-8").splitlines():
        file, _, name = line.partition("[")[0].partition("::")
        definition = f"def {name}(" if name else "def test_"
        assert definition in (ROOT / file).read_text("utf-8"), "update tests/builtins.txt"
