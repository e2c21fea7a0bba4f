"""Compare the bytes of an update with those of ``rsync -az --fuzzy``, in both directions.

Each of our runs begins without a cache or ``.preflight/``, as a CI job does. ``--releases`` takes
two zip or tar files, such as two versions of a wheel, and joins the members of each into one file.
"""

from __future__ import annotations

import argparse
import filecmp
import os
import random
import shutil
import sys
import tempfile
from contextlib import closing
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "core")]

from tests.bench.sync import MB, Bench  # noqa: E402  # the path comes first
from tests.support.bench_run import DelayedLink  # noqa: E402
from tests.support.sshd import sshd, sshd_skip_reason  # noqa: E402

MEMBERS = 800
CHANCE = random.Random(1)
WORDS = [CHANCE.randbytes(CHANCE.randint(1, 5)).hex().encode() for _ in range(4000)]


def member(number: int) -> bytes:
    """Return a new member of the pack file. Every second one is text."""
    size = CHANCE.randint(20_000, 300_000)
    return CHANCE.randbytes(size) if number % 2 else b" ".join(CHANCE.choices(WORDS, k=size // 7))


def next_build(members: list[bytes]) -> bytes:
    """Change 1 % of the members, and insert one at the front."""
    for number in CHANCE.sample(range(len(members)), max(1, len(members) // 100)):
        members[number] = member(number)
    members.insert(0, member(0))
    return b"".join(members)


def joined(archive: Path) -> bytes:
    with tempfile.TemporaryDirectory() as name:
        shutil.unpack_archive(archive, name, "zip" if archive.suffix == ".whl" else None)
        return b"".join(p.read_bytes() for p in sorted(Path(name).rglob("*")) if p.is_file())


def compare(bench: Bench, label: str, goal: str, *, mbit: float = 0, delay_ms: int = 0) -> None:
    folder = bench.folder
    for name in (".preflight", "cache"):
        shutil.rmtree(folder / name, ignore_errors=True)
    task = {"sync": {"src": "source", "dest": f"{folder}/ours", "delete": True}}
    with closing(DelayedLink(bench.server.port, delay_ms)) as line:
        proxy = line.proxy
        proxy.rate = mbit * MB / 8
        ours = bench.apply(task, line.port)
        our_bytes = proxy.sent_bytes + proxy.received_bytes
        rsync = bench.rsync(line.port, 1, "-z", "--fuzzy", "--delete-after")
        rsync_bytes = proxy.sent_bytes + proxy.received_bytes - our_bytes
    for path in (folder / "source").iterdir():
        assert filecmp.cmp(path, folder / "ours" / path.name, shallow=False)
    print(
        f"{label:<24} rsync {rsync_bytes / MB:6.2f} MB {rsync.wall:5.1f} s  "
        f"preflight {our_bytes / MB:6.2f} MB {ours.wall:5.1f} s  "
        f"{our_bytes / rsync_bytes:.2f} times the bytes, "
        f"{ours.wall / rsync.wall:.2f} the time  {goal}",
        flush=True,
    )


def pack_file(bench: Bench, mbit: float, scale: float) -> None:
    source = bench.folder / "source"
    members = [member(number) for number in range(round(MEMBERS * scale))]
    (source / "game.pak").write_bytes(b"".join(members))
    (source / "film.mp4").write_bytes(CHANCE.randbytes(round(42 * MB * scale)))
    compare(bench, "first copy", "goal: 1.1", mbit=mbit)
    (source / "game.pak").write_bytes(next_build(members))
    compare(bench, "1 % changed", "goal: 2", mbit=mbit)
    (source / "film.mp4").rename(source / "film-2.mp4")
    compare(bench, "renamed film", "goal: 0.5 MB", mbit=mbit)
    (source / "game.pak").write_bytes(next_build(members))
    compare(bench, "1 %, 2 Mbit/s, 100 ms", "goal: twice the time", mbit=2, delay_ms=100)


def large_file(bench: Bench, gigabytes: int) -> None:
    bench.create(1, gigabytes * 1000)
    first = bench.ours("file", bench.server.port)
    with (bench.folder / "source/0/0").open("r+b") as file:
        file.write(b"edited")
    for label, cost in (("first copy", first), ("update", bench.ours("file", bench.server.port))):
        memory = cost.peak * 2**20 / MB
        print(f"{gigabytes} GB, {label}: {cost.wall:.0f} s, {memory:.0f} MB of memory (goal: 200)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mbit", type=float, default=100, help="the bandwidth")
    parser.add_argument("--scale", type=float, default=1.0, help="fraction of the full size")
    parser.add_argument("--releases", nargs=2, type=Path, action="append", default=[])
    parser.add_argument("--gigabytes", type=int, help="only measure memory; needs 3 times the disk")
    args = parser.parse_args()
    if reason := sshd_skip_reason() or ("" if shutil.which("rsync") else "apt-get install rsync"):
        sys.exit(reason)
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}, {args.mbit:g} Mbit/s")
    with sshd() as server, tempfile.TemporaryDirectory() as name:
        os.environ |= {"PYTHONPYCACHEPREFIX": f"{name}/bytecode", "XDG_CACHE_HOME": f"{name}/cache"}
        os.chmod(name, 0o777)  # the server uses another account
        bench, source = Bench(server, Path(name), 1), Path(name, "source")
        if args.gigabytes:
            large_file(bench, args.gigabytes)
            return
        source.mkdir()
        pack_file(bench, args.mbit, args.scale)
        for old, new in args.releases:
            bench.create(0, 0)
            source.mkdir()
            for release, goal in ((old, "first copy"), (new, "goal: 1.5")):
                (source / "app.bin").write_bytes(joined(release))
                compare(bench, release.name[:24], goal, mbit=args.mbit)


if __name__ == "__main__":
    main()
