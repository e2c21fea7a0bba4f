"""Large source files are read from the bundle, without a copy in the account's home."""

import os
from random import Random

import pytest

from tests.support.command import environment, preflight

FILM = Random(1).randbytes(5_000_000)
PHOTO = Random(2).randbytes(300_000)
MEASURE = """
  - name: Measure
    read_only: true
    shell: {cmd: sh, args: [-c, 'find HOME -type f -exec cat {} + | wc -c >OUT.bytes']}
"""


class Site:
    """A project with media, whose last task measures the home of the account that applies it."""

    def __init__(self, folder):
        self.project, self.home, self.out = folder / "project", folder / "home", folder / "out"
        self.bundle = folder / "bundle.zip"
        self.home.mkdir()
        self.add({"preflight.yml": b"", "media/film.mp4": FILM, "media/photos/a.jpg": PHOTO})

    def add(self, files):
        for name, data in files.items():
            (self.project / name).parent.mkdir(parents=True, exist_ok=True)
            (self.project / name).write_bytes(data)

    def stage(self, tasks):
        text = f"tasks:{tasks}{MEASURE}".replace("OUT", str(self.out))
        text = text.replace("HOME", str(self.home)).replace("BUNDLE", str(self.bundle))
        self.add({"site.yml": text.encode()})
        result = preflight(self.project, "stage", "site.yml")
        assert result.code == 0, result.err
        next(self.project.glob("dist/bundles/*.zip")).rename(self.bundle)

    def run(self, *args, state="state"):
        folders = {"XDG_STATE_HOME": self.home / state, "XDG_CACHE_HOME": self.home / "cache"}
        env = environment(self.home) | {name: str(path) for name, path in folders.items()}
        bundle = () if "--reviewed" in args else ("--bundle", str(self.bundle))
        return preflight(self.home, *args, *bundle, env=env)

    def home_bytes(self):
        return int(self.out.with_suffix(".bytes").read_text())

    def written(self):
        files = filter(os.path.isfile, self.out.rglob("*"))
        return {file.relative_to(self.out).as_posix(): file.read_bytes() for file in files}


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


def test_path_that_fits_at_dest_need_not_fit_in_the_state_folder(site):
    name = "/".join(["d" * 199] * 18) + "/small"
    site.add({f"media/{name}": b"s"})
    site.stage(f"""
  - {{name: Sync, sync: {{src: media, dest: OUT, exclude: [photos, film.mp4]}}}}
  - {{name: File, file: {{src: media/{name}, dest: OUT/copy}}}}""")
    result = site.run("apply", state="/".join(["s" * 199] * 3))
    assert result.code == 0, result.out + result.err
    assert site.written() == {name: b"s", "copy": b"s"}


@pytest.mark.parametrize("task", ["sync: {src: media", "file: {src: media/photos/a.jpg"])
def test_bundle_that_changes_after_its_verification_writes_nothing(site, task):
    site.stage(f"""
  - {{name: Damage, shell: {{cmd: cp, args: [BUNDLE.damaged, BUNDLE]}}}}
  - {{name: Copy, {task}, dest: OUT/copy}}}}""")
    damaged = site.bundle.read_bytes().replace(PHOTO[-20:], bytes(20))
    site.bundle.with_suffix(".zip.damaged").write_bytes(damaged)
    result = site.run("apply")
    assert (result.code, "removed or changed during the run" in result.out) == (1, True)
    assert [name for name in site.written() if ".preflight-partial" not in name] == []

    result = site.run("check")
    assert (result.code, "a.jpg is damaged" in result.err) == (2, True)
