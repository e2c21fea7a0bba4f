"""The expensive tests of ``../test_warnings_with_errors.py``."""

import re

from tests.e2e.cli.test_warnings_with_errors import _group_vars
from tests.support.command import preflight


def test_new_project_reads_group_vars_and_sets_no_levels(tmp_path):
    preflight(tmp_path, "init")
    _group_vars(tmp_path)
    assert preflight(tmp_path, "validate", "--strict", "site.yml").code == 0
    assert "warnings:" not in (tmp_path / "preflight.yml").read_text()


def test_new_project_empties_a_folder_only_on_purpose(tmp_path):
    preflight(tmp_path, "init")
    film = tmp_path / "shown/film.mp4"
    for file in (film, tmp_path / "films/.gitkeep"):
        file.parent.mkdir()
        file.touch()
    playbook = f"tasks:\n  - sync: {{src: films, dest: {film.parent}, delete: true}}\n"
    (tmp_path / "site.yml").write_text(playbook)
    result = preflight(tmp_path, "apply", "site.yml", "-t", "all")
    assert (result.code, film.exists()) == (1, True)
    fix = re.search(r"--ignore-warning \w+", result.out)[0].split()
    assert (preflight(tmp_path, "apply", "site.yml", "-t", "all", *fix).code, film.exists()) == (
        0,
        False,
    )
