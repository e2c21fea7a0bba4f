"""A project or a record that names a retired or merged warning keeps working."""

from pathlib import Path

import pytest

from preflight.warnings import Warn, WarningPolicy
from tests.support.command import preflight

# This condition was an unknown_group, and is an undefined_name now.
_MISSPELT_GROUP = "when: \"'lobbby' not in target.groups\""


def _write(folder: Path, *, levels: str = "", task_keys: str = "name: Greet") -> None:
    (folder / "preflight.yml").write_text(
        "inventory:\n  groups: {lobby: {}}\n  hosts: [{name: pc, transport: local}]\n"
        f"warnings: {{{levels}}}\n"
    )
    (folder / "site.yml").write_text(f"tasks:\n  - {{debug: {{msg: hello}}, {task_keys}}}\n")


@pytest.mark.parametrize(
    ("levels", "task_keys", "flags", "code"),
    [
        ("", "", [], 2),
        ("unknown_group: ignore", "", [], 0),
        ("unknown_group: warn", "", [], 0),
        ("unknown_group: ignore, undefined_name: error", "", [], 2),
        ("", ", ignore_warnings: [unknown_group]", [], 0),
        ("undefined_name: error", "", ["--ignore-warning=unknown_group"], 0),
    ],
)
def test_merged_name_still_lifts_its_refusal(
    tmp_path: Path, levels: str, task_keys: str, flags: list[str], code: int
) -> None:
    _write(tmp_path, levels=levels, task_keys=_MISSPELT_GROUP + task_keys)
    outcome = preflight(tmp_path, "apply", "site.yml", *flags)
    assert outcome.code == code, outcome


def test_merged_name_makes_no_other_case_an_error() -> None:
    assert not WarningPolicy({"empty_wave": "error"}).is_error(Warn.TARGET_LEFT_OUT)


@pytest.mark.parametrize("name", ["unknown_group", "shebang_ignored"])
def test_record_with_an_old_name_opens(tmp_path: Path, name: str) -> None:
    _write(tmp_path, levels="undefined_name: warn", task_keys=_MISSPELT_GROUP)
    assert preflight(tmp_path, "apply", "site.yml").code == 0
    for path in (tmp_path / ".preflight/runs").rglob("events.ndjson"):
        path.write_text(path.read_text().replace("undefined_name", name))
    outcome = preflight(tmp_path, "replay")
    assert (outcome.code, f"[{name}]" in outcome.out) == (0, True), outcome
