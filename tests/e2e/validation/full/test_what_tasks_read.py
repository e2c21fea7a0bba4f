"""The expensive tests of ``../test_what_tasks_read.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.engine.validation import all_errors
from tests.e2e.validation.test_what_tasks_read import error, prepared, write


@pytest.mark.parametrize("text", ["{{ secret('wifi') }}", "{{ absent }}", "{% if %}"])
def test_file_of_a_disabled_item_is_not_judged(tmp_path: Path, text: str) -> None:
    write(tmp_path, "looped template", text, when="item != 'out'")
    assert not error("wifi")(ready := prepared(tmp_path))
    assert [each for each in all_errors(ready) if each.file.endswith(".j2")] == []
