"""The expensive tests of ``../test_signage_sync.py``."""

from pathlib import Path

import pytest

from tests.powershell.test_signage_sync import PLUGIN, SPECIAL_NAME, contents, write
from tests.powershell.test_signage_sync import pytestmark as pytestmark
from tests.powershell.test_signage_sync import run_script as run_script
from tests.powershell.test_signage_sync import sync as sync
from tests.support.powershell_rules import problems


def test_synchronises_a_folder_once(sync):
    outcome = sync.harness.check(sync.args)
    assert outcome.needs_change
    assert outcome.lines == [
        *(f"send   {name}" for name in (SPECIAL_NAME, "large", "menu.txt")),
        "remove gone/\u00e4.png",
    ]
    outcome = sync.harness.apply(sync.args)
    assert outcome.error == ""
    puts = [op.path.rpartition("/")[2] for op in outcome.ops if op.method == "put_file"]
    assert puts == ["pack.0", "1", "plan"]
    expected = contents(sync.source)
    expected["keep"] = expected.pop("Keep")
    assert contents(sync.dest) == expected
    assert {path.name for path in sync.dest.iterdir() if path.is_dir()} == {"a b"}
    again = sync.harness.check(sync.args)
    assert again.error == ""
    assert not again.needs_change


@pytest.mark.parametrize("interruption", ["cancel_after", "kill_at"])
@pytest.mark.parametrize("number", [2, 3, 5, 6])
def test_next_run_finishes_an_interrupted_one(sync, interruption, number):
    before, expected = contents(sync.dest), contents(sync.source)
    outcome = sync.harness.apply(sync.args, **{interruption: number})
    assert outcome.killed if interruption == "kill_at" else outcome.cancelled
    for name, data in contents(sync.dest).items():
        if not name.startswith(PLUGIN.STAGING):
            assert data in (before.get(name), expected.get(name)), name
    assert sync.harness.apply(sync.args).error == ""
    assert contents(sync.dest).get("menu.txt") == b"new"
    assert not (sync.dest / PLUGIN.STAGING).exists()


@pytest.mark.parametrize("name", ["a:b", "what?", "dot./a", "end ", "CON", "x/nul.txt", "a\\b"])
def test_rejects_names_that_windows_forbids(sync, name):
    write(sync.source, {name: b""})
    outcome = sync.harness.apply(sync.args)
    assert outcome.error == f"{name!r} in source: rename it, Windows allows no such name"
    assert outcome.ops == []


@pytest.mark.parametrize("dest", ["/srv/media", "media", "C:media", "C:\\", "C:\\x\\..", "C:\\a?b"])
def test_rejects_a_dest_that_is_not_below_a_drive(sync, dest):
    outcome = sync.harness.check({**sync.args, "dest": dest})
    assert "dest must be below a drive, such as C:/media" in outcome.error
    assert outcome.ops == []


@pytest.mark.parametrize("name", ["INVENTORY", "PREPARE", "CLEAN_UP", "FINISH"])
def test_script_is_compatible_with_powershell_5(name):
    plan = PLUGIN.Plan(Path(), "C:/media", on_windows=True)
    assert problems(PLUGIN.for_windows(plan, getattr(PLUGIN, f"WINDOWS_{name}"))) == []
