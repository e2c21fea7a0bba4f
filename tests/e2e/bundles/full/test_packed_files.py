"""The expensive tests of ``../test_packed_files.py``."""

import io
import os
import tarfile
import zipfile

from tests.e2e.bundles.test_packed_files import FILM, PHOTO, TEXT
from tests.e2e.bundles.test_packed_files import site as site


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
