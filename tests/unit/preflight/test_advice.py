"""Advice names only what the user can set."""

import pytest

from preflight.advice import ParamAdvice, for_inputs
from preflight.modules.apps.warnings import saving_warning


@pytest.mark.parametrize("advice", ParamAdvice, ids=lambda advice: advice.name)
def test_advice_stays_only_where_its_param_can_be_set(advice):
    param, words, instead = advice.value
    assert for_inputs(f"{advice}", None) == for_inputs(words, [param]) == words
    assert for_inputs(words, ["url"]) == instead
    assert param not in instead


def test_file_edited_on_a_kiosk_belongs_in_the_source():
    warning = saving_warning(
        "move", ["a.html"], "/site.saved", replaces=False, can_keep=False, is_first=False
    )
    assert warning.text.endswith("; copy into the source those that should stay")
