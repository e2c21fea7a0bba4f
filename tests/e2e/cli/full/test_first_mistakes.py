"""The expensive tests of ``../test_first_mistakes.py``."""

from __future__ import annotations

import shlex
from pathlib import Path

import pytest

from tests.e2e.cli.test_first_mistakes import CONFIG, INVENTORY
from tests.support.command import preflight


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("exec -t lobby -h df", 0),
        ("exec -t lobby -- echo '{{ root }}'", 0),
        ("exec -t lobby -- false '{{.Names}}'", 1),
        ("exec -t lobby --template -- false '{{ target.name }}'", 1),
    ],
)
def test_exec_gives_no_advice_without_a_mistake(tmp_path: Path, line: str, code: int) -> None:
    (tmp_path / CONFIG).write_text(INVENTORY)
    done = preflight(tmp_path, *shlex.split(line))
    assert done.code == code, done
    assert "add --template" not in done.err
