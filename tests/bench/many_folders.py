"""Compare ``sync`` and ``archive`` with ``rsync -a --fsync`` for small files in many folders.

The folders are laid out like ``node_modules``. After the first copy, one update replaces a file in
every folder, and another deletes all but one folder. Times are those of whole commands over SSH.
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT), str(ROOT / "core")]

from tests.bench.sync import Bench  # noqa: E402  # the path comes first
from tests.support.sshd import sshd, sshd_skip_reason  # noqa: E402

FILES_PER_FOLDER = 10
SUBFOLDERS = ("", "lib", "lib/util", "dist")


def write_packages(source: Path, folders: int, files_per_folder: int, version: str) -> None:
    for number in range(folders):
        package, subfolder = divmod(number, len(SUBFOLDERS))
        folder = source / "node_modules" / f"package{package}" / SUBFOLDERS[subfolder]
        folder.mkdir(parents=True, exist_ok=True)
        for file in range(files_per_folder):
            (folder / f"file{file}.js").write_text(f"// {version} {number} {file}\n" * 20)


def compare(bench: Bench, label: str, module: str, src: str, goal: str = "") -> None:
    folder, port = bench.folder, bench.server.port
    os.sync()
    ours = bench.apply({module: {"src": src, "dest": f"{folder}/ours", "delete": True}}, port)
    os.sync()
    rsync = bench.rsync(port, 1, "--fsync", "--delete")
    subprocess.run(["diff", "-rq", folder / "source", folder / "ours"], check=True)
    print(
        f"{label:<26} rsync {rsync.wall:6.2f} s  preflight {ours.wall:6.2f} s "
        f"(CPU {ours.cpu:.2f})  {ours.wall / rsync.wall:.2f} times  {goal}",
        flush=True,
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--folders", type=int, default=2000)
    args = parser.parse_args()
    if reason := sshd_skip_reason() or ("" if shutil.which("rsync") else "apt-get install rsync"):
        sys.exit(reason)
    with sshd() as server, tempfile.TemporaryDirectory() as name:
        os.environ |= {"PYTHONPYCACHEPREFIX": f"{name}/bytecode", "XDG_CACHE_HOME": f"{name}/cache"}
        os.chmod(name, 0o777)  # the server uses another account
        bench, source = Bench(server, Path(name), 1), Path(name, "source")
        bench.create(1, 1)
        bench.ours("sync", server.port)  # compiles the bytecode
        bench.create(0, 0)
        write_packages(source, args.folders, FILES_PER_FOLDER, "first")
        archive = shutil.make_archive(f"{name}/app", "gztar", source)
        compare(bench, "first archive", "archive", archive, "goal: 3")
        for copy in ("ours", "rsync"):
            shutil.rmtree(Path(name, copy))
        compare(bench, "first sync", "sync", "source", "goal: 3")
        write_packages(source, args.folders, 1, "the second")
        compare(bench, "replace a file per folder", "sync", "source")
        shutil.rmtree(source)
        write_packages(source, 1, 1, "the second")
        compare(bench, "delete all but one file", "sync", "source")


if __name__ == "__main__":
    main()
