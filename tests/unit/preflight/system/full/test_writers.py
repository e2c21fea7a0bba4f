"""The expensive tests of ``../test_writers.py``."""

import shutil
import sys
import time

import pytest

from preflight.system.writers import OpenFiles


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
