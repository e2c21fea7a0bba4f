"""Compare the CPU time that ``validate`` takes for 2,000 kiosks, each with a page of its own.

Run ``python -m tests.bench.validate OLD [KIOSKS]``, where OLD is a version or a checkout. The
releases take turns. The goal is at most 0.6 of the time of 0.14.0.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median

from tests.support.releases import COMMITS, Release

ROUNDS = 5
PLAYBOOK = """\
become: true
tasks:
  - uses: preflight/linux-kiosk
    with: {url: "{{ url }}", rotate: "{{ rotate | default(0) }}"}
"""


def cpu_s(checkout: Path, project: Path) -> float:
    """Validate the project with the code of a checkout."""
    roots = os.pathsep.join(str(checkout / root) for root in ("", "core", "plugins"))
    command = [sys.executable, "-m", "preflight_tui", "--no-ui", "validate", "site.yml"]
    env = os.environ | {"PYTHONPATH": roots, "PYTHONDONTWRITEBYTECODE": ""}
    before = sum(os.times()[2:4])  # the user and system time of children
    subprocess.run(command, cwd=project, env=env, check=True, stdout=subprocess.DEVNULL)
    return sum(os.times()[2:4]) - before


def main() -> None:
    """Print the median time of each checkout."""
    size = int(sys.argv[2]) if sys.argv[2:] else 2000
    rows = (f"s{n},s{n}.invalid,admin,https://example.org/{n},{n % 4 * 90}\n" for n in range(size))
    with tempfile.TemporaryDirectory() as folder:
        project, old_checkout = Path(folder, "project"), Path(sys.argv[1]).resolve()
        project.mkdir()
        if sys.argv[1] in COMMITS:
            old_checkout = Path(folder, "release")
            old_checkout.mkdir()
            Release(sys.argv[1], old_checkout)
        checkouts = old_checkout, Path(__file__).resolve().parents[2]
        (project / "screens.csv").write_text("name,address,username,url,rotate\n" + "".join(rows))
        (project / "preflight.yml").write_text("inventory: {hosts_file: screens.csv}")
        (project / "site.yml").write_text(PLAYBOOK)
        rounds = [[cpu_s(checkout, project) for checkout in checkouts] for _ in range(ROUNDS + 1)]
    old, new = map(median, zip(*rounds[1:], strict=True))  # the first round compiles the source
    print(f"old {old:.2f} s, new {new:.2f} s: {new / old:.2f} times")


if __name__ == "__main__":
    main()
