"""Measure ``changes --refresh`` on a fleet whose journals are full.

Run ``python -m tests.bench.journals``. All machines are one local SSH server. The second refresh
may take twice as long as ``exec -- true``.
"""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

import msgspec

from preflight.notes.journal import journal_name
from preflight.notes.storage import JOURNAL_BYTES, JournalEntry, JournalTask
from tests.support.bench_run import GOAL_MISSED, measure
from tests.support.ssh_fixtures import host_of
from tests.support.sshd import sshd

MAIN = "from preflight_tui.__main__ import main_headless; main_headless()"
NAMES = ("Copy the posters", "Write the schedule", "Configure the player")
FIELDS = ("address", "port", "username", "private_key", "known_hosts_file", "ssh_config")
# Without --since, a refresh also prints the whole year.
REFRESH = ("changes", "--refresh", "--since", "1d")


def full_journal() -> bytes:
    tasks = tuple(JournalTask(name.lower(), name, "changed") for name in NAMES)
    journal, at = b"", datetime.now(UTC)
    while len(journal) < JOURNAL_BYTES - 2000:
        at -= timedelta(hours=12)
        run = f"{at:%Y%m%d-%H%M%S}-63d0"
        start = JournalEntry(
            at=at, written_at=at, run=run, user="ana", playbook="site", commit="3f" * 20
        )
        lines = start, msgspec.structs.replace(start, tasks=tasks)
        journal = b"".join(b"\n%s\n" % msgspec.json.encode(line) for line in lines) + journal
    return journal


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--machines", type=int, default=200)
    names = [f"pc{number}" for number in range(parser.parse_args().machines)]
    with tempfile.TemporaryDirectory() as scratch:
        folder, journal = Path(scratch), full_journal()
        notes = folder / "machines" / "preflight-tui" / "notes"
        notes.mkdir(parents=True)
        for name in names:
            (notes / journal_name(name)).write_bytes(journal)
        with sshd(f"SetEnv XDG_STATE_HOME={folder}/machines", "MaxStartups 1000") as server:
            login = {field: getattr(host_of(server), field) for field in FIELDS}
            hosts = [{"name": name, **login} for name in names]
            (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
            seconds = []
            for title, words in (
                ("first refresh", REFRESH),
                ("second refresh", REFRESH),
                ("exec", ("exec", "-t", "all", "--", "true")),
            ):
                cost = measure(title, [sys.executable, "-c", MAIN, *words], folder, {})
                assert cost is not None
                print(f"{title}: {cost.wall:.1f} s, {cost.cpu:.1f} s of CPU, {cost.peak:.0f} MiB")
                seconds.append(cost.wall)
    return GOAL_MISSED if seconds[1] > 2 * seconds[2] else 0


if __name__ == "__main__":
    sys.exit(main())
