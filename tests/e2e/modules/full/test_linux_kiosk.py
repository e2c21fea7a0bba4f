"""The expensive tests of ``../test_linux_kiosk.py``."""

from zipfile import ZipFile

import pytest

from tests.e2e.modules.test_linux_kiosk import pytestmark as pytestmark
from tests.e2e.modules.test_linux_kiosk import write_project
from tests.support.command import preflight
from tests.support.kiosk import MOUNTS, Kiosk


@pytest.mark.parametrize("kind", ["site_folder", "media_folder"])
def test_bundle_has_the_folder(tmp_path, kind):
    write_project(tmp_path, {kind: "site/dist"})
    outcome = preflight(tmp_path, "stage", "play.yml")
    assert (outcome.code, "warning" in outcome.err) == (0, False), outcome.err
    with ZipFile(tmp_path / outcome.out.strip()) as bundle:
        assert any(name.endswith("dist/a.png") for name in bundle.namelist())


def test_bundle_is_refused_if_the_url_names_a_folder_of_the_project(tmp_path):
    write_project(tmp_path, {"url": "site/dist"})
    outcome = preflight(tmp_path, "stage", "play.yml")
    assert (outcome.code, "[kiosk_url_is_file]" in outcome.err) == (2, True)
    assert not [*tmp_path.rglob("*.zip")]


def test_private_media_are_deployed_and_advice_names_no_param_of_sync(tmp_path, monkeypatch):
    (tmp_path / "run/systemd/system").mkdir(parents=True)
    monkeypatch.setitem(MOUNTS, "run", "/run")
    kiosk = Kiosk(tmp_path)
    kiosk.program("labwc", "echo labwc 0.8.3")  # a check only looks for these two
    kiosk.program("mpv", "true")
    kiosk.create({"films/a.png": "a", "films/private.png": "b"})
    kiosk.write("linux-kiosk", {"media_folder": "films"})
    (tmp_path / "films/a.png").chmod(0o644)
    (tmp_path / "films/private.png").chmod(0o600)
    output = kiosk.preflight("check", 0, "--skip-tags", "packages")
    assert "private_source" not in output
    assert "(new content hidden)" in output
    assert "show_diff" not in output
    (tmp_path / "films/more").symlink_to(tmp_path)
    output = kiosk.preflight("check", 0, "--skip-tags", "packages")  # the copy waits for a change
    assert "replace it with a copy; or remove it" in output


def test_stage_advises_no_exclude(tmp_path):
    write_project(tmp_path, {"media_folder": "site/dist"})
    (tmp_path / "site/dist/more").symlink_to(tmp_path / "site")
    assert "replace it with a copy; or remove it" in preflight(tmp_path, "stage", "play.yml").err
