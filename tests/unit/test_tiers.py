"""The list of tiers matches the checkout. Its variants are in e2e/harness/test_selection.py."""

import pytest

from tests.support.preloaded import ROOT
from tests.support.tiers import LIST, Tiers


def test_list_names_existing_tests_once_each():
    tiers = Tiers(ROOT)
    for path in tiers.entries:
        assert (ROOT / path).exists(), f"correct {LIST}: {path} is gone"
        names = tiers.names_in(path)
        assert len(set(names)) == len(names), f"correct {LIST}: a test of {path} has two tiers"
        source = (ROOT / path).read_text("utf-8") if names else ""
        gone = [name for name in names if f"def {name.partition('[')[0]}(" not in source]
        assert gone == [], f"correct {LIST}: these are not in {path}"


@pytest.mark.parametrize("entry", ['tier = "ful"', 'ful = ["test_a"]', 'tier = "full'])
def test_mistake_in_the_list_gets_one_error(tmp_path, entry):
    (tmp_path / "tests").mkdir()
    (tmp_path / LIST).write_text(f'["tests/unit"]\n{entry}\n')
    with pytest.raises(pytest.UsageError, match=LIST):
        Tiers(tmp_path)
