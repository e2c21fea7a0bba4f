"""Measure the CPU time of a run whose plugin masks a new token in every task.

Run ``python -m tests.bench.masking [COUNT ...]``. Each token has 800 characters, like a JWT.
The goal is that 200 tokens take at most 3 times the CPU time of the same run without masking.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median

from tests.support.bench_run import GOAL_MISSED

COUNTS = 50, 200, 800
GOAL, GOAL_COUNT = 3.0, 200
ROUNDS = 3
PLUGIN = """\
import secrets
from preflight_sdk import CheckResult, serve

class Login:
    name, version = "login", "1"
    def check(self, ctx, args, handle):
        token = secrets.token_urlsafe(600)
        if args["mask"]:
            handle.mask(token)
        return CheckResult(False)
    def apply(self, ctx, args, handle): ...

serve(Login)
"""


def cpu_seconds(count: int, *, mask: bool) -> float:
    """Return the CPU time of a check of ``count`` tasks, including that of the plugin."""
    with tempfile.TemporaryDirectory() as folder:
        project = Path(folder)
        plugin = project / "plugins" / "preflight-plugin-login"
        plugin.parent.mkdir()
        plugin.write_text(f"#!{sys.executable}\n{PLUGIN}")
        plugin.chmod(0o755)
        tasks = (f"- {{name: T{n}, module: login, params: {{mask: {mask}}}}}" for n in range(count))
        (project / "site.yml").write_text("\n".join(["tasks:", *tasks]))
        (project / "preflight.yml").write_text("{}")
        command = [sys.executable, "-m", "preflight_tui", "--no-ui", "check", "site.yml"]
        env = {"PATH": os.environ["PATH"], "HOME": folder}
        before = sum(os.times()[2:4])  # the user and system time of children
        subprocess.run(command, cwd=project, env=env, check=True, stdout=subprocess.DEVNULL)
        return sum(os.times()[2:4]) - before


def main() -> int:
    is_missed = False
    for count in [int(arg) for arg in sys.argv[1:]] or COUNTS:
        rounds = [[cpu_seconds(count, mask=mask) for mask in (False, True)] for _ in range(ROUNDS)]
        plain, masked = map(median, zip(*rounds, strict=True))
        print(f"{count} tokens: {masked:.2f} s, unmasked {plain:.2f} s: {masked / plain:.2f} times")
        is_missed |= count == GOAL_COUNT and masked > GOAL * plain
    return GOAL_MISSED if is_missed else 0


if __name__ == "__main__":
    sys.exit(main())
