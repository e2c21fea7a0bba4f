"""Finding a file's writer: in /proc, and with the real lsof, as on a Mac."""

import shutil
import sys
import time

import pytest

from preflight.system.writers import OpenFiles


@pytest.mark.tier("full")
@pytest.mark.parametrize("platform", sorted({sys.platform, "darwin"}))
@pytest.mark.parametrize("mode", ["ab", "r+b", "rb"])
def test_only_a_writer_counts(tmp_path, monkeypatch, platform, mode):
    monkeypatch.setattr("preflight.system.writers._LSOF_TIMEOUT_S", 120)  # for a busy machine
    if platform == "darwin" and not shutil.which("lsof"):
        pytest.skip("needs lsof")
    film, closed, files = tmp_path / "Löwe\n1.mp4", tmp_path / "closed", OpenFiles(platform)
    film.touch()
    closed.touch()
    with film.open(mode):
        assert files.has_writer(str(film), time.time()) == (mode != "rb")
        assert not files.has_writer(str(closed), 0)
        assert not files.has_writer(str(tmp_path / "missing"), 0)


@pytest.mark.parametrize("script", ["exit 1", "exec /bin/sleep 60"])
def test_no_answer_means_no_writer(tmp_path, monkeypatch, script):
    (tmp_path / "lsof").write_text(f"#!/bin/sh\n{script}\n")
    (tmp_path / "lsof").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr("preflight.system.writers._LSOF_TIMEOUT_S", 0.1)
    with (tmp_path / "film").open("wb") as film:
        assert not OpenFiles("darwin").has_writer(film.name, time.time())
