"""Finding a file's writer: in /proc, and with the real lsof, as on a Mac."""

import time

import pytest

from preflight.system.writers import OpenFiles


@pytest.mark.parametrize("script", ["exit 1", "exec /bin/sleep 60"])
def test_no_answer_means_no_writer(tmp_path, monkeypatch, script):
    (tmp_path / "lsof").write_text(f"#!/bin/sh\n{script}\n")
    (tmp_path / "lsof").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr("preflight.system.writers._LSOF_TIMEOUT_S", 0.1)
    with (tmp_path / "film").open("wb") as film:
        assert not OpenFiles("darwin").has_writer(film.name, time.time())
