"""The expensive tests of ``../test_lines_beside_tmux.py``."""

from __future__ import annotations

import random
import shutil
from pathlib import Path

import pytest

from preflight.scripting.lines import LineReader
from preflight.targets.local.target import LocalTarget
from tests.support.shown_lines import ShownLines
from tests.support.waiting import default_timeout
from tests.tui.test_lines_beside_tmux import in_tmux, trimmed
from tests.tui.test_lines_beside_tmux import pytestmark as pytestmark

BARS = {
    "curl": "curl -o copy file://$PWD/film; curl -# -o copy file://$PWD/film",
    "rsync": "rsync --progress --bwlimit 2000 film copy",
    "git": """git init -q a; cd a; seq 300 | split -l 1; git add .
        git -c user.name=a -c user.email=a@example.org commit -qm a; cd ..
        git clone --progress file://$PWD/a b""",
}


def in_log(data: bytes, chance: random.Random) -> list[str]:
    """Cut the data anywhere. After a cut the writer is idle, is busy for long, or goes on."""
    shown, start = ShownLines(), 0
    reader = LineReader("out", shown, 0)
    while start < len(data):
        size = chance.choice((1, 1, 2, 3, 8, 30, 200))
        reader.feed(data[start : start + size])
        start += size
        chance.choice((reader.flush_partial, reader.flush_progress, lambda: None))()
    reader.close()
    assert shown.lines_of_all_machines == [f"one  {line}" for line in shown.lines]
    return trimmed(shown.lines)


def generated_line(chance: random.Random) -> str:
    """Return a line whose redraws are never blank or shorter than the one before."""
    if chance.random() < 0.3:
        return "".join(
            chance.choices(["word", " ", "展示", "ö", "...", "-\b|"], k=chance.randrange(6))
        )
    updates, width = [], 0
    for _ in range(chance.randint(1, 6)):
        width += chance.randrange(4)
        text = "".join(chance.choices("ab9é#   ", k=width)) + "%"
        updates.append(chance.choice(("{}", "{}", "\x1b[32m{}\x1b[0m", "{}\x1b[K")).format(text))
    return chance.choice(("", "\r")) + "\r".join(updates) + chance.choice(("", "\r"))


async def test_generated_output(tmp_path: Path) -> None:
    chance = random.Random(1)
    lines = (generated_line(chance) + chance.choice(("\n", "\r\n")) for _ in range(300))
    data = "".join(lines).encode()
    expected = in_tmux(tmp_path, data)
    assert len(expected) == 300
    for seed in range(10):
        assert in_log(data, random.Random(seed)) == expected, seed


@pytest.mark.parametrize("program", BARS)
async def test_real_bar(tmp_path: Path, program: str) -> None:
    if not shutil.which(program):
        pytest.skip(f"needs {program}")
    (tmp_path / "film").write_bytes(bytes(3_000_000))
    live = ShownLines()
    async with default_timeout(), LocalTarget("one") as target:
        script = f"set -e; exec 2>&1; cd {tmp_path}; {BARS[program]}"
        result = await target.exec(script, on_line=live)
    assert result.exit_code == 0, result.text
    assert b"\r" in result.stdout
    expected = in_tmux(tmp_path, result.stdout)
    assert trimmed(live.lines) == expected
    for seed in range(10):
        assert in_log(result.stdout, random.Random(seed)) == expected, seed
