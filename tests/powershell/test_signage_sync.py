"""The PowerShell scripts of the ``signage_sync`` plugin."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from preflight_sdk import RunResult, TargetInfo
from preflight_sdk.testing import FakeTarget, Harness, load
from tests.support.windows.machine import Machine

pytestmark = pytest.mark.xdist_group("powershell-signage")
ROOT = Path(__file__).parents[2]
PLUGIN = load(ROOT / "plugins" / "preflight-plugin-signage_sync")
SPECIAL_NAME = "a b/it's $(x) `y` [1] \u2019 \u00fc.txt"
# Runs one script per line of stdin, and prints [stdout, stderr, exit code].
RUNNER = """
$file = "$env:TMPDIR/script.ps1"
while ($line = [Console]::In.ReadLine()) {
    [IO.File]::WriteAllText($file, (ConvertFrom-Json $line))
    [Console]::SetError(($stderr = [IO.StringWriter]::new()))
    $global:LASTEXITCODE = 0
    $stdout = & $file | Out-String
    ConvertTo-Json -Compress @($stdout, "$stderr", $LASTEXITCODE)
}
"""


@pytest.fixture(scope="module")
def run_script(tmp_path_factory):
    """Run scripts in one shared PowerShell process."""
    argv = [
        Machine(tmp_path_factory.mktemp("windows")).bin / "powershell.exe",
        "-NoProfile",
        "-Command",
        RUNNER,
    ]
    with subprocess.Popen(
        argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8"
    ) as process:

        def run(text):
            print(json.dumps(text), file=process.stdin, flush=True)
            return RunResult(*json.loads(process.stdout.readline()))

        yield run


class DiskTarget(FakeTarget):
    """Writes uploads to this machine's disk."""

    def do(self, op):
        if op.method != "put_file":
            return super().do(op)
        Path(op.path).write_bytes(op.data)
        return {}


class SyncSetup:
    def __init__(self, folder, run_script):
        self.source, self.dest = folder / "source", folder / "it's \u2018here\u2019 [1]"
        target = DiskTarget()
        target.on_run("", run_script)
        info = TargetInfo(runtime_kind="windows-powershell")
        self.harness = Harness(PLUGIN.SignageSync, target, info=info)
        # With two leading slashes, a path is valid both on Linux and as a UNC path.
        self.args = {"source": str(self.source), "dest": f"/{self.dest}"}
        write(
            self.source,
            {"menu.txt": b"new", SPECIAL_NAME: b"odd", "Keep": b"k", "large": b"L" * 300_000},
        )
        write(self.dest, {"menu.txt": b"old", "gone/\u00e4.png": b"x", "keep": b"k"})


def write(folder: Path, files: dict[str, bytes]) -> None:
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)


def contents(folder: Path) -> dict[str, bytes]:
    files = [path for path in folder.rglob("*") if path.is_file()]
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in files}


@pytest.fixture
def sync(tmp_path, run_script):
    return SyncSetup(tmp_path, run_script)


def test_replaces_read_only_files_and_follows_no_link(sync):
    before = contents(sync.source)
    (sync.dest / "menu.txt").chmod(0o444)
    (sync.dest / "link").symlink_to(sync.source)
    assert sync.harness.apply(sync.args).error == ""
    assert (sync.dest / "menu.txt").read_bytes() == b"new"
    assert not (sync.dest / "link").exists()
    assert contents(sync.source) == before


def test_cancelled_upload_leaves_the_folder_as_it_was(sync):
    before = contents(sync.dest)
    outcome = sync.harness.apply(sync.args, cancel_after=4)
    assert outcome.cancelled
    assert "put_file" in [op.method for op in outcome.ops]
    assert contents(sync.dest) == before


def test_failed_transfer_is_reported_and_cleaned_up(sync):
    before = contents(sync.dest)
    message = "C:/Signage/film: it is being used by another process"
    sync.harness.target.on_run(
        "ExtractToDirectory", RunResult(stderr=f"{message}\r\n", exit_code=1)
    )
    outcome = sync.harness.apply(sync.args)
    assert outcome.error == f"moving the files into place failed on the target: {message}"
    assert contents(sync.dest) == before


@pytest.mark.skipif(sys.platform == "darwin", reason="needs a case-sensitive file system")
def test_rejects_names_that_differ_only_in_case(sync):
    write(sync.source, {"MENU.txt": b""})
    assert "rename one, Windows ignores case" in sync.harness.check(sync.args).error


def test_rejects_a_dest_that_is_a_file(sync):
    outcome = sync.harness.check({**sync.args, "dest": f"/{sync.dest}/keep"})
    assert outcome.error.endswith("keep: this is not a folder")
