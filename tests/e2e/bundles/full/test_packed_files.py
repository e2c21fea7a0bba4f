"""The expensive tests of ``../test_packed_files.py``."""

import io
import os
import tarfile
import zipfile

from tests.e2e.bundles.test_packed_files import FILM, PHOTO
from tests.e2e.bundles.test_packed_files import site as site

TEXT = b"a line that compresses well\n" * 100_000
PLUGIN = """#!/usr/bin/env python3
from pathlib import Path
from preflight_sdk import ApplyResult, CheckResult, serve

class Reader:
    name = "reader"
    version = "1.0.0"

    def check(self, ctx, args, handle):
        sizes = [len(file.read_bytes()) for file in Path(args["source"]).iterdir()]
        return CheckResult(False, f"read {sizes} and {len(Path(args['path']).read_bytes())}")

    def apply(self, ctx, args, handle):
        return ApplyResult("")

serve(Reader)
"""


def test_modules_read_large_files_from_the_zip(site):
    zipped, tarred = io.BytesIO(), io.BytesIO()
    with zipfile.ZipFile(zipped, "w") as archive:
        archive.writestr("text", TEXT)  # first, so that the bundle compresses this archive
        archive.writestr("film", FILM)
    with tarfile.open(fileobj=tarred, mode="w:gz", compresslevel=1) as archive:
        archive.add(site.project / "media/film.mp4", "film")
    site.add({"a.zip": zipped.getvalue(), "a.tgz": tarred.getvalue(), "media/small": b"s"})
    site.add({"media/text": TEXT, "page.j2": b"{{ 1 + 1 }}" + TEXT[:70_000]})
    (site.project / "media/text").chmod(0o755)
    site.stage("""
  - {name: Sync, sync: {src: media, dest: OUT/media, delete: true}}
  - {name: Film, file: {src: media/photos/../film.mp4, dest: OUT/film}}
  - {name: Photo, file: {src: media/photos/a.jpg, dest: OUT/photo}}
  - {name: Page, file: {content_template: page.j2, dest: OUT/page}}
  - {name: Zip, archive: {src: a.zip, dest: OUT/zip}}
  - {name: Tar, archive: {src: a.tgz, dest: OUT/tar}}""")
    review = str(site.out.with_suffix(".review"))
    for args in (("check", "--save", review), ("apply", "--reviewed", review), ("check",)):
        result = site.run(*args)
        assert result.code == 0, result.out + result.err
        assert site.home_bytes() < 100_000
    assert "tasks 7 ok" in result.out
    assert site.written() == {
        **dict.fromkeys(("media/film.mp4", "film", "zip/film", "tar/film"), FILM),
        **dict.fromkeys(("media/photos/a.jpg", "photo"), PHOTO),
        **dict.fromkeys(("media/text", "zip/text"), TEXT),
        "media/small": b"s",
        "page": b"2" + TEXT[:70_000],
    }
    assert os.access(site.out / "media/text", os.X_OK)


def test_plugin_gets_only_the_files_that_it_is_given(site):
    site.add({"plugins/preflight-plugin-reader": PLUGIN.encode(), "data/text": TEXT[:100_000]})
    (site.project / "plugins/preflight-plugin-reader").chmod(0o755)
    site.stage("""
  - {name: Read, module: reader, params: {source: media/photos, path: data/text}}
  - {name: Sync, sync: {src: media, dest: OUT}}""")
    result = site.run("apply", "-v")
    assert (result.code, "read [300000] and 100000" in result.out) == (0, True), result.out
    assert 400_000 < site.home_bytes() < 1_000_000
    assert site.written() == {"film.mp4": FILM, "photos/a.jpg": PHOTO}
    assert not list(site.home.rglob("content-*"))
