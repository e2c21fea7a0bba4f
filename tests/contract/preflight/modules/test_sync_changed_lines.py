"""The changed lines of the files that ``sync`` replaces on POSIX, and what is left out."""

import os
import random
import subprocess

import pytest

from preflight.interfaces.transfers import Transfers
from preflight.modules.folders import changed_lines
from preflight.sources.sync_memory import SyncMemory
from tests.support.applied_versions import remember_as_applied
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
