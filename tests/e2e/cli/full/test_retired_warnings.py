"""The expensive tests of ``../test_retired_warnings.py``."""

from pathlib import Path

from preflight.warnings import MERGED, RETIRED
from tests.e2e.cli.test_retired_warnings import _write
from tests.support.command import preflight

_OLD_NAMES = sorted([*RETIRED, *MERGED])


def test_every_old_name_is_accepted_in_the_project_a_task_and_the_flag(tmp_path: Path) -> None:
    levels = ", ".join(f"{name}: error" for name in _OLD_NAMES)
    _write(tmp_path, levels=levels, task_keys=f"ignore_warnings: [{', '.join(_OLD_NAMES)}]")
    flags = [f"--ignore-warning={name}" for name in _OLD_NAMES]
    for command in (["validate", "--strict"], ["apply"], ["apply", *flags]):
        outcome = preflight(tmp_path, *command, "site.yml")
        assert outcome.code == 0, outcome
