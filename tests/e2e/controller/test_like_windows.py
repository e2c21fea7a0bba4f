"""A whole run using the portable parts of the Windows I/O backend."""

import signal
import sys
from pathlib import Path

from tests.support.command import RunningCommand

ROOT = Path(__file__).parents[3]
PLAYBOOK = """\
tasks:
  - name: much
    shell: {cmd: seq, args: ["20000"]}
  - name: probe
    module: slow_probe
    params: {seconds: 600}
"""


def test_attach_and_cancel(tmp_path):
    (tmp_path / "x.yml").write_text(PLAYBOOK, encoding="utf-8")
    options = {
        "before": [sys.executable, str(ROOT / "tests" / "support" / "like_windows.py")],
        "env": {"PYTHONPATH": str(ROOT), "LOCALAPPDATA": str(tmp_path / "profile")},
    }
    plugins = ["--plugin-dir", str(ROOT / "plugins")]
    with RunningCommand(
        tmp_path, ["apply", "x.yml", "-v", "--run-id", "r", *plugins], **options
    ) as run:
        run.until("probing: 1 s")
        assert [line.split()[-1] for line in run.printed if " out " in line] == [
            str(number) for number in range(1, 20_001)
        ]
        with RunningCommand(tmp_path, ["attach", "r", "-v"], **options) as other:
            other.until("probing: 1 s")
            run.send(signal.SIGINT)
            ends = run.end(), other.end()
    for end in ends:
        assert end.code == 130
        assert "cancel sent to slow_probe" in end.out
        assert "probe CANCELLED" in end.out
