"""`signage_sync` against a real shell and real files, cancelled and killed at every op."""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
import time
from binascii import b2a_base64
from pathlib import Path

import pytest

from preflight_sdk import CheckResult, InvalidParams, RunResult
from preflight_sdk.testing import FakeTarget, Harness, Op, load
from tests.support.waiting import TIMEOUT_S

PLUGIN = load(Path(__file__).resolve().parents[3] / "plugins" / "preflight-plugin-signage_sync")
PLUGIN.LISTING_TTL_S = 300  # a stall between check and apply must not expire the listing
STAGING = ".signage_sync.staging"
EACH_OP = [
    (mode, number)
    for mode, count in {"tar": 4, "no tar": 7, "folders": 3}.items()
    for number in range(1, count + 1)
]
SPECIAL_NAME = 'a b/it\'s $(touch hacked) `x` "q" \\ é.txt'


class ShellTarget(FakeTarget):
    """A target with this machine's shell and files. ``path`` is its command search path."""

    def __init__(self, path: str = os.environ["PATH"]) -> None:
        super().__init__()
        self.on_run("", self.run_locally)
        self._path = path

    def do(self, op: Op) -> dict[str, object]:
        match op.method:
            case "put_file":
                Path(op.path).parent.mkdir(parents=True, exist_ok=True)
                Path(op.path).write_bytes(op.data)
                return {}
            case "put_folder":
                for name, data in op.files.items():
                    location, source = Path(op.path, name), Path(op.source, name)
                    location.parent.mkdir(parents=True, exist_ok=True)
                    location.write_bytes(data)
                    location.chmod(source.stat().st_mode & 0o755)
                return {}
            case "get_file":
                data = b2a_base64(Path(op.path).read_bytes(), newline=False)
                return {"data": data.decode()}
            case _:
                return super().do(op)

    def run_locally(self, script: str) -> RunResult:
        completed = subprocess.run(
            ["/bin/sh", "-s"],
            input=script,
            env={"PATH": self._path},
            capture_output=True,
            encoding="utf-8",
            timeout=TIMEOUT_S,
            check=False,
        )
        return RunResult(completed.stdout, completed.stderr, completed.returncode)


class SyncSetup:
    """A source directory, a destination and a harness."""

    def __init__(
        self, tmp_path: Path, *, tar: bool = True, allow_cleanup: bool = False, capability: str = ""
    ) -> None:
        self.source = tmp_path / "source"
        self.dest = tmp_path / "on target" / "it's here"
        self.source.mkdir(exist_ok=True)
        target = ShellTarget() if tar else ShellTarget(path_without_tar(tmp_path / "bin"))
        self.harness = Harness(
            PLUGIN.SignageSync,
            target,
            capabilities=[f"preflight-tui/{capability}"],
            allow_cleanup=allow_cleanup,
        )
        self.args: dict[str, object] = {"source": str(self.source), "dest": str(self.dest)}

    def write(self, folder: Path, files: dict[str, bytes]) -> None:
        for name, data in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(data)

    def source_files(self) -> dict[str, bytes]:
        return contents(self.source)

    def dest_files(self) -> dict[str, bytes]:
        return contents(self.dest)


def path_without_tar(folder: Path) -> str:
    """Return a directory with every required command except tar."""
    folder.mkdir(exist_ok=True)
    for name in ("chmod", "find", "mkdir", "mv", "printf", "rm", "rmdir", "sh", "sha256sum"):
        location = shutil.which(name)
        if location is not None and not (folder / name).exists():
            (folder / name).symlink_to(location)
    return str(folder)


def contents(folder: Path) -> dict[str, bytes]:
    return {
        str(path.relative_to(folder)): path.read_bytes()
        for path in folder.rglob("*")
        if path.is_file()
    }


@pytest.fixture(params=["tar", "no tar", "chunks", "folders"])
def sync(request: pytest.FixtureRequest, tmp_path: Path) -> SyncSetup:
    return with_sample_files(
        SyncSetup(tmp_path, tar=request.param != "no tar", capability=request.param)
    )


def with_sample_files(sync: SyncSetup) -> SyncSetup:
    sync.write(
        sync.source, {"menu.txt": b"new", "video/one.mp4": b"\x00" * 5000, SPECIAL_NAME: b"odd"}
    )
    sync.write(
        sync.dest, {"menu.txt": b"old", "gone/old.png": b"x", "keep": b"k", "-rf": b"option"}
    )
    sync.write(sync.source, {"keep": b"k", "empty": b""})
    return sync


def test_sync_converges(sync: SyncSetup) -> None:
    assert sync.harness.check(sync.args).needs_change
    outcome = sync.harness.apply(sync.args)
    assert outcome.error == ""
    assert sync.dest_files() == sync.source_files()
    assert not (sync.dest / "gone").exists()
    assert not (sync.dest / STAGING).exists()
    again = sync.harness.check(sync.args)
    assert not again.needs_change
    assert again.result is not None
    assert again.result.message == "0 to send, 0 to remove, 5 unchanged"
    assert not list(Path.cwd().glob("hacked"))
    assert (sync.dest / "menu.txt").stat().st_mtime > time.time() - 1000


@pytest.mark.parametrize(("tar", "puts"), [(True, 1), (False, 4)])
def test_batches_commands_and_small_files(tmp_path: Path, tar: bool, puts: int) -> None:
    sync = with_sample_files(SyncSetup(tmp_path, tar=tar))
    outcome = sync.harness.apply(sync.args)
    assert [op.method for op in outcome.ops] == [
        *("run_command", "run_command"),
        *["put_file"] * puts,
        "run_command",
    ]
    assert [line.partition("]")[0] for line in outcome.lines] == ["[1/4", "[2/4", "[3/4", "[4/4"]


def test_sends_small_files_as_one_folder_and_reuses_the_listing(
    tmp_path: Path,
) -> None:
    sync = with_sample_files(SyncSetup(tmp_path, capability="folders"))
    sync.write(sync.source, {"large": b"L" * (PLUGIN.SMALL_BYTES + 1)})
    sync.harness.check(sync.args)
    outcome = sync.harness.apply(sync.args)
    assert [op.method for op in outcome.ops] == ["put_folder", "put_folder", "run_command"]
    assert sync.dest_files() == sync.source_files()
    (sync.dest / "menu.txt").write_bytes(b"changed there")
    assert sync.harness.apply(sync.args).error == ""
    assert sync.dest_files() == sync.source_files()


def test_merges_into_existing_directories(tmp_path: Path) -> None:
    sync = SyncSetup(tmp_path, capability="folders")
    names = [f"{folder}{number}" for folder in ("", "a/", "a/b/") for number in range(250)]
    sync.write(sync.source, {name: name.encode() for name in [*names, "a/new/er/.x", "a/..y"]})
    sync.write(sync.dest, {"a/b/0": b"old", "a/b/gone": b"", "1": b"1"})
    assert sync.harness.apply(sync.args).error == ""
    assert sync.dest_files() == sync.source_files()
    assert os.listdir(sync.dest.parent) == [sync.dest.name]
    assert not (sync.dest / STAGING).exists()


def test_rereads_files_changed_after_the_check(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(PLUGIN, "MIN_CACHE_AGE_NS", -(10**12))  # otherwise new files are not cached
    sync = with_sample_files(SyncSetup(tmp_path))
    sync.harness.check(sync.args)
    (sync.source / "menu.txt").write_bytes(b"newer")
    outcome = sync.harness.apply(sync.args)
    assert outcome.error == ""
    assert sync.dest_files() == sync.source_files()


def test_check_is_read_only_and_reports_changes(sync: SyncSetup) -> None:
    before = sync.dest_files()
    outcome = sync.harness.check(sync.args)
    assert sync.dest_files() == before
    assert "send   menu.txt" in outcome.lines
    assert "remove gone/old.png" in outcome.lines
    assert len(outcome.ops) == 1


def test_copies_permissions_without_group_or_other_write(sync: SyncSetup) -> None:
    (sync.source / "menu.txt").chmod(0o600)
    (sync.source / "empty").chmod(0o777)
    sync.harness.apply(sync.args)
    modes = {name: (sync.dest / name).stat().st_mode & 0o777 for name in ("menu.txt", "empty")}
    assert modes == {"menu.txt": 0o600, "empty": 0o755}


def test_creates_a_missing_dest(sync: SyncSetup, tmp_path: Path) -> None:
    args = {**sync.args, "dest": str(tmp_path / "new" / "er")}
    assert sync.harness.check(args).needs_change
    assert not (tmp_path / "new").exists()
    sync.harness.apply(args)
    assert contents(tmp_path / "new" / "er") == sync.source_files()


def test_links_and_folders_in_the_way_are_replaced_and_not_followed(
    sync: SyncSetup, tmp_path: Path
) -> None:
    outside = tmp_path / "outside"
    outside.mkdir()
    (outside / "precious").write_bytes(b"p")
    (sync.dest / "menu.txt").unlink()
    (sync.dest / "menu.txt").symlink_to(outside)
    (sync.dest / "video").write_bytes(b"a file where a folder belongs")
    sync.write(sync.dest, {"empty/was": b"a folder where a file belongs"})
    (sync.dest / "dangling").symlink_to(tmp_path / "nowhere")
    outcome = sync.harness.apply(sync.args)
    assert outcome.error == ""
    assert sync.dest_files() == sync.source_files()
    assert not os.path.lexists(sync.dest / "dangling")
    assert contents(outside) == {"precious": b"p"}


def test_large_files_are_sent_singly_and_archives_are_bounded(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(PLUGIN, "SMALL_BYTES", 1000)
    monkeypatch.setattr(PLUGIN, "PACK_BYTES", 3000)
    sync = SyncSetup(tmp_path)
    sync.write(sync.source, {f"small/{n:02}": b"%d" % n * 300 for n in range(10)})
    sync.write(sync.source, {"large": b"L" * 1001, "another": b"A" * 5000})
    outcome = sync.harness.apply(sync.args)
    assert outcome.error == ""
    names = [op.path.rpartition("/")[2] for op in outcome.ops if op.method == "put_file"]
    assert names == ["pack.0", "pack.1", "pack.2", "pack.3", "0", "1"]
    assert sync.dest_files() == sync.source_files()
    assert len([line for line in outcome.lines if line.startswith("[")]) == 12


def test_archive_that_cannot_be_unpacked_changes_nothing(tmp_path: Path) -> None:
    sync = with_sample_files(SyncSetup(tmp_path))
    before = sync.dest_files()
    tar = tmp_path / "bin" / "tar"
    sync.harness.target = ShellTarget(f"{path_without_tar(tar.parent)}")
    tar.write_text("#!/bin/sh\necho no room >&2\nexit 2\n")
    tar.chmod(0o755)
    outcome = sync.harness.apply(sync.args)
    assert outcome.error == "moving the files into place failed on the target: no room"
    assert sync.dest_files() == before


@pytest.mark.parametrize("fault", ["cancel_at", "cancel_after", "kill_at"])
@pytest.mark.parametrize(("mode", "number"), EACH_OP)
def test_recovers_from_a_stop_at_any_operation(
    tmp_path: Path, fault: str, mode: str, number: int
) -> None:
    sync = with_sample_files(SyncSetup(tmp_path, tar=mode != "no tar", capability=mode))
    before, source_files = sync.dest_files(), sync.source_files()
    outcome = sync.harness.apply(sync.args, **{fault: number})
    assert outcome.killed if fault == "kill_at" else outcome.cancelled
    for name, data in sync.dest_files().items():
        if not name.startswith(STAGING):
            assert data in (before.get(name), source_files.get(name)), name
    assert sync.harness.apply(sync.args).error == ""
    assert sync.dest_files() == source_files
    assert not (sync.dest / STAGING).exists()


@pytest.mark.parametrize(("mode", "number"), EACH_OP)
def test_cancel_removes_staged_files_if_allowed(tmp_path: Path, mode: str, number: int) -> None:
    sync = with_sample_files(
        SyncSetup(tmp_path, tar=mode != "no tar", capability=mode, allow_cleanup=True)
    )
    outcome = sync.harness.apply(sync.args, cancel_after=number)
    assert outcome.cancelled
    assert not (sync.dest / STAGING).exists()


def test_cancel_reports_skipped_cleanup(sync: SyncSetup) -> None:
    outcome = sync.harness.apply(sync.args, cancel_at=3)
    assert outcome.lines[-1] == "cancelled: the next sync removes what was staged"


def test_failed_transfer_is_reported_and_leaves_nothing(sync: SyncSetup) -> None:
    def full(script: str) -> RunResult:
        return RunResult(stderr="disk full\n", exit_code=1)

    sync.harness.target.on_run("trap 'exit 143'", full)
    outcome = sync.harness.apply(sync.args)
    assert outcome.error == "moving the files into place failed on the target: disk full"
    assert not (sync.dest / STAGING).exists()
    assert sync.dest_files()["menu.txt"] == b"old"


def test_large_folder_sends_its_last_script_as_a_file(sync: SyncSetup) -> None:
    folder = f"{'n' * 200}/{'m' * 200}"  # long names make a long script of few files
    sync.write(sync.source, {f"{folder}/{n:04}.txt": b"%d" % n for n in range(200)})
    outcome = sync.harness.apply(sync.args)
    assert outcome.error == ""
    assert max(len(op.script) for op in outcome.ops) < 64 * 1024
    assert sync.dest_files() == sync.source_files()


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"source": None}, "source must be text, not None"),
        ({"dest": ""}, "dest must have at least 1 characters"),
        ({"dest": 7}, "dest must be text, not 7"),
        ({"source": "/no/such"}, "source '/no/such' is not a folder on this controller"),
        ({"source": "none"}, f"source '{Path.cwd()}/none' is not a folder on this controller"),
        ({"dest": "relative"}, "dest must be an absolute path below /, not 'relative'"),
        ({"dest": "/"}, "dest must be an absolute path below /"),
        ({"dest": "//x/.."}, "dest must be an absolute path below /"),
        ({"extra": 1}, "unknown params: extra; valid params: source, dest"),
    ],
)
def test_invalid_params_run_nothing(
    sync: SyncSetup, change: dict[str, object], expected: str
) -> None:
    args = {**sync.args, **change}
    for outcome in (sync.harness.check(args), sync.harness.apply(args)):
        assert expected in outcome.error
        assert isinstance(outcome.exception, InvalidParams)
        assert outcome.ops == []


def test_dest_that_is_a_file_is_an_error(sync: SyncSetup, tmp_path: Path) -> None:
    (tmp_path / "file").write_bytes(b"")
    outcome = sync.harness.check({**sync.args, "dest": str(tmp_path / "file")})
    assert outcome.error.endswith("file is not a folder")


def test_rejects_unsupported_file_names(sync: SyncSetup) -> None:
    (sync.source / "two\nlines").write_bytes(b"")
    assert "'two\\nlines' in source: rename it" in sync.harness.check(sync.args).error


def test_unicode_line_separator_in_a_name_converges(tmp_path: Path) -> None:
    sync = SyncSetup(tmp_path)
    sync.write(sync.source, {"a\u2028b": b"x"})
    assert sync.harness.apply(sync.args).error == ""
    outcome = sync.harness.check(sync.args)
    assert (outcome.error, outcome.needs_change) == ("", False)


def test_name_with_a_line_end_on_the_target_is_removed(sync: SyncSetup) -> None:
    (sync.dest / "two\nlines\\").write_bytes(b"x")
    assert sync.harness.apply(sync.args).error == ""
    assert sync.dest_files() == sync.source_files()


def test_hash_is_sha256(sync: SyncSetup) -> None:
    digest = hashlib.sha256(b"k").hexdigest()
    outcome = sync.harness.check(sync.args)
    assert outcome.needs_change
    assert PLUGIN.parse_inventory(f"{digest}  ./keep\n") == {"keep": digest}


def test_check_reports_changes_by_hash(sync: SyncSetup) -> None:
    result = sync.harness.check(sync.args).result
    assert isinstance(result, CheckResult)
    changes = {change.path.removeprefix(f"{sync.dest}/"): change for change in result.changes}
    assert set(changes) == {
        "menu.txt",
        "video/one.mp4",
        SPECIAL_NAME,
        "empty",
        "gone/old.png",
        "-rf",
    }
    old, new = (hashlib.sha256(text).hexdigest() for text in (b"old", b"new"))
    assert (changes["menu.txt"].before, changes["menu.txt"].after) == (
        f"sha256 {old}",
        f"sha256 {new}",
    )
    assert changes["gone/old.png"].after is None
    assert changes["empty"].before is None
