"""The changed lines of the files that ``sync`` replaces on POSIX, and what is left out."""

import os
import random
import subprocess

import pytest

from preflight.errors import TargetError
from preflight.interfaces.module import PipelineHooks
from preflight.interfaces.transfers import Transfers
from preflight.modules.folders import changed_lines
from preflight.sources.sync_memory import SyncMemory
from tests.support.applied_versions import remember_as_applied
from tests.support.bare import bare_path, needs_busybox
from tests.support.folders import write_tree


@pytest.fixture(autouse=True)
def usual_umask(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    before = os.umask(0o022)
    yield
    os.umask(before)


class Folder:
    """A source and its destination. ``fetches`` has the names that each round trip asks for."""

    def __init__(self, bench, root):
        self.bench, self.src, self.dest = bench, root / "src", root / "the 'app'"
        self.fetches = []
        self.before_fetch = lambda: None

    def write(self, files):
        write_tree(self.dest, {name: old for name, (old, _) in files.items()})
        write_tree(self.src, {name: new for name, (_, new) in files.items()})
        remember_as_applied(self.src.parent, self.bench.target.name, self.dest)

    async def shown(self, **params):
        """Map each changed file's name to its lines, or else to the reason, or else to None."""
        params = {"src": str(self.src), "dest": str(self.dest)} | params
        check = await self.bench.check("sync", **params)
        return {
            change.path.removeprefix(f"{self.dest}/"): change.lines or change.why_no_lines or None
            for change in check.with_lines or check.redacted
        }


@pytest.fixture
def folder(bench, tmp_path, monkeypatch):
    folder = Folder(bench, tmp_path)

    async def read(root, limits, ctx, read_now=changed_lines._read_on_posix):
        folder.fetches.append(list(limits))
        folder.before_fetch()
        return await read_now(root, limits, ctx)

    monkeypatch.setattr(changed_lines, "_read_on_posix", read)
    bench.change_context(transfers=Transfers(estimates=True, memory=SyncMemory(tmp_path)))
    return folder


EDIT = b"same\nold\nsame too\n", b"same\nnewer\nsame too\n"
LINES = "@@ -2 +2 @@\n-old\n+newer"


@pytest.mark.parametrize("busybox", [False, pytest.param(True, marks=needs_busybox)])
async def test_lines_are_those_of_gnu_diff_and_take_one_fetch(folder, busybox, monkeypatch):
    files = {
        "-n/it's $(x) \\ é*": EDIT,
        "crlf": (b"a\r\nb\r\n", b"a\r\nc\r\n"),
        "emptied": (b"a\n", b""),
        "feed": (b"a\x0cb\nc+", b"a\x0cb\nc+\n"),
        "filled": (b"", b"\\a"),
    }
    folder.write(files)
    expected = {}
    for name in files:
        argv = ["diff", "-U0", folder.dest / name, folder.src / name]
        output = subprocess.run(argv, capture_output=True, check=False).stdout.decode()
        expected[name] = output.split("\n", 2)[2].removesuffix("\n")
    if busybox:
        tools = "find stat xargs dd sha256sum date df id"
        monkeypatch.setenv("PATH", bare_path(folder.bench.folder / "bin", *tools.split()))
    assert await folder.shown() == expected
    assert folder.fetches == [list(files)]


async def test_dotfiles_links_and_binary_files_are_not_fetched(folder):
    video = b"\0" * 100_000
    folder.write(dict.fromkeys([".env", ".aws/deep/config", "sub/.npmrc", "link"], EDIT))
    folder.write({"a.png": (b"\x89PNG", b"\x89PNG2"), "a.mp4": (video, video + b"1")})
    (folder.src / "link").unlink()
    (folder.src.parent / "outside").write_bytes((folder.src / ".env").read_bytes())
    (folder.src / "link").symlink_to("../outside")  # a link that stays inside would not be copied
    dotted = "a dotfile, or a file in a dot folder"
    assert await folder.shown() == {
        **dict.fromkeys([".env", ".aws/deep/config", "sub/.npmrc"], dotted),
        **{"link": "the source is a link", "a.png": None, "a.mp4": None},
    }
    assert not folder.fetches


@pytest.mark.parametrize(
    ("side", "name", "mode", "params"),
    [
        ("dest", "sub/conf", 0o640, {}),
        ("dest", "sub/conf", 0o600, {"mode": "0644"}),
        ("dest", "sub", 0o700, {}),
        ("dest", "", 0o700, {}),
        ("dest", "sub/conf", 0o644, {"mode": "0600"}),
        ("src", "sub/conf", 0o600, {}),
    ],
)
async def test_private_files_are_not_fetched(folder, side, name, mode, params):
    folder.write({"sub/conf": EDIT})
    (getattr(folder, side) / name).chmod(mode)
    assert (await folder.shown(**params))["sub/conf"] in (None, "the source is private")
    assert not folder.fetches


async def test_a_mode_declares_a_private_source_public(folder):
    folder.write({"conf": EDIT})
    (folder.src / "conf").chmod(0o600)
    assert await folder.shown(mode="0644") == {"conf": LINES}


async def test_a_secret_on_either_side_hides_the_whole_file(folder):
    pairs = {
        "old credential": (b"password=only-on-the-machine\n", b"x\n"),
        "new credential": (b"x\n", b"api_key: 123\n"),
        "elsewhere": (b"token=1\nold\n", b"token=1\nnewer\n"),
        "old secret": (b"hunter2\n", b"x\n"),
        "new secret": (b"x\n", b"hunter2\n"),
    }
    folder.write(pairs | {"plain": EDIT})
    folder.bench.change_context(mask=lambda text: text.replace("hunter2", "***"))
    hidden = dict.fromkeys(pairs, "the file may contain a secret")
    assert await folder.shown() == hidden | {"plain": LINES}
    folder.bench.change_context(used_secrets=["db"])
    assert set((await folder.shown()).values()) == {"the file may contain a secret"}


async def test_a_bundle_shows_no_lines(folder):
    folder.write({"build.js": EDIT})
    folder.bench.change_context(transfers=Transfers(estimates=True, memory=SyncMemory(None)))
    assert await folder.shown() == {"build.js": changed_lines._IN_BUNDLE}
    assert not folder.fetches


async def test_text_that_was_typed_on_the_machine_is_not_fetched(folder):
    old = {"longer": b"unlock =\n", "same size": b"pin 0000\n", "copy": b"a\n", "page": EDIT[0]}
    write_tree(folder.src, old | {".env": b"unlock = 4711\n"})
    await folder.bench.apply("sync", src=str(folder.src), dest=str(folder.dest))
    write_tree(folder.src, {"page": EDIT[1]})
    typed = {"longer": b"unlock = 42\n", "same size": b"pin 4711\n", "copy": b"unlock = 4711\n"}
    write_tree(folder.dest, typed)
    assert await folder.shown() == {"page": LINES} | dict.fromkeys(typed, changed_lines._UNKNOWN)
    assert folder.fetches == [["page"]]


async def test_an_apply_that_changes_nothing_makes_the_versions_known(folder):
    for root in folder.src, folder.dest:
        write_tree(root, {"page": EDIT[0]})
    folder.bench.change_context(dry_run=False)
    await folder.bench.apply("sync", src=str(folder.src), dest=str(folder.dest))
    write_tree(folder.src, {"page": EDIT[1]})
    assert await folder.shown() == {"page": LINES}


async def test_a_fresh_clone_knows_each_committed_version(folder, tmp_path):
    def commit(root, files):
        write_tree(root, files)
        identity = "-c", "user.name=a", "-c", "user.email=a@example.org"
        for args in ["init", "-q"], ["add", root], [*identity, "commit", "-qm", "edit"]:
            subprocess.run(["git", *args], cwd=tmp_path, check=True)

    moved, names = tmp_path / "moved", ["page", "en/[id] \\é*.js", "typed"]
    commit(moved, dict.fromkeys(names, EDIT[0]))
    commit(moved, dict.fromkeys(names, EDIT[0].upper()))
    commit(folder.src, dict.fromkeys(names, EDIT[1]))
    write_tree(folder.dest, dict.fromkeys(names, EDIT[0]) | {"typed": EDIT[0].title()})
    assert await folder.shown() == dict.fromkeys(names, LINES) | {"typed": changed_lines._UNKNOWN}
    assert folder.fetches == [sorted(names[:2])]


async def test_the_number_of_files_is_bounded(folder):
    folder.write({f"{number:02}": EDIT for number in range(22)})
    left_out = "a task compares only 20 files, or 256 KiB"
    assert list((await folder.shown()).values()) == [LINES] * 20 + [left_out] * 2
    assert list(map(len, folder.fetches)) == [20]


async def test_sizes_are_bounded(folder):
    full = random.Random(1).randbytes(32_767).hex().encode() + b"\n\n"
    folder.write({f"{number}": (full, full[:-1]) for number in range(5)})
    folder.write({"old": (full + b"1", b"1"), "new": (b"1", full + b"1")})
    folder.write({"long": (b"", full), "short": (b"", b"1")})
    shown = await folder.shown()
    assert shown["3"] == "@@ -2 +1,0 @@\n-"
    assert "256 KiB" in shown["4"]
    assert shown["old"] == shown["new"] == "the file is larger than 64 KiB"
    assert shown["long"] == "more than 16 KiB differ"
    assert folder.fetches == [["0", "1", "2", "3", "long", "short"]]


async def test_a_file_that_changes_after_the_listing_is_left_out(folder, tmp_path):
    folder.write(dict.fromkeys(["gone", "grown", "link", "sub/file", "usual"], EDIT))
    folder.write({"same size": (b"a\n", b"b\n"), "binary": (b"\0", b"text")})
    private = write_tree(tmp_path / "private", {"file": b"x" * len(EDIT[0])})

    def change():
        write_tree(folder.dest, {"grown": EDIT[0] + b"more", "same size": b"c\n"})
        for name in "gone", "link", "sub/file":
            (folder.dest / name).unlink()
        (folder.dest / "sub").rmdir()
        (folder.dest / "sub").symlink_to(private)
        (folder.dest / "link").symlink_to(private / "file")

    folder.before_fetch = change
    shown = await folder.shown()
    assert (shown.pop("usual"), shown.pop("binary")) == (LINES, "the old file is not text")
    assert set(shown.values()) == {"the file could not be read, or has just changed"}


async def test_a_failed_fetch_does_not_fail_the_check(folder):
    def fail():
        raise TargetError("the connection was lost")

    folder.write({"page": EDIT})
    folder.before_fetch = fail
    assert "could not be read" in (await folder.shown())["page"]


async def test_health_checks_and_copies_on_the_target_fetch_nothing(folder):
    folder.write({"page": EDIT})
    assert await folder.shown(src=None, remote_src=str(folder.src)) == {"page": None}
    folder.bench.change_context(pipeline=PipelineHooks(is_health_check=True))
    assert await folder.shown() == {"page": None}
    assert not folder.fetches
