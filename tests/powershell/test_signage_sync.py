"""The PowerShell scripts of the ``signage_sync`` plugin."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from preflight_sdk import RunResult, TargetInfo
from preflight_sdk.testing import FakeTarget, Harness, load
from tests.support.powershell_rules import problems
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


def test_replaces_read_only_files_and_follows_no_link(sync):
    before = contents(sync.source)
    (sync.dest / "menu.txt").chmod(0o444)
    (sync.dest / "link").symlink_to(sync.source)
    assert sync.harness.apply(sync.args).error == ""
    assert (sync.dest / "menu.txt").read_bytes() == b"new"
    assert not (sync.dest / "link").exists()
    assert contents(sync.source) == before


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


@pytest.mark.parametrize("name", ["a:b", "what?", "dot./a", "end ", "CON", "x/nul.txt", "a\\b"])
def test_rejects_names_that_windows_forbids(sync, name):
    write(sync.source, {name: b""})
    outcome = sync.harness.apply(sync.args)
    assert outcome.error == f"{name!r} in source: rename it, Windows allows no such name"
    assert outcome.ops == []


@pytest.mark.skipif(sys.platform == "darwin", reason="needs a case-sensitive file system")
def test_rejects_names_that_differ_only_in_case(sync):
    write(sync.source, {"MENU.txt": b""})
    assert "rename one, Windows ignores case" in sync.harness.check(sync.args).error


@pytest.mark.parametrize("dest", ["/srv/media", "media", "C:media", "C:\\", "C:\\x\\..", "C:\\a?b"])
def test_rejects_a_dest_that_is_not_below_a_drive(sync, dest):
    outcome = sync.harness.check({**sync.args, "dest": dest})
    assert "dest must be below a drive, such as C:/media" in outcome.error
    assert outcome.ops == []


def test_rejects_a_dest_that_is_a_file(sync):
    outcome = sync.harness.check({**sync.args, "dest": f"/{sync.dest}/keep"})
    assert outcome.error.endswith("keep: this is not a folder")


@pytest.mark.parametrize("name", ["INVENTORY", "PREPARE", "CLEAN_UP", "FINISH"])
def test_script_is_compatible_with_powershell_5(name):
    plan = PLUGIN.Plan(Path(), "C:/media", on_windows=True)
    assert problems(PLUGIN.for_windows(plan, getattr(PLUGIN, f"WINDOWS_{name}"))) == []
