"""``sync`` with reviews and bundles, through the command line."""

import json
import shutil
from zipfile import ZipFile

import pytest

from tests.support.command import preflight
from tests.support.folders import read_tree, write_tree


@pytest.fixture
def project(tmp_path):
    sync = {"src": "{{ item }}", "dest": f"{tmp_path}/out", "exclude": ["*.psd"], "delete": True}
    playbook = json.dumps({"tasks": [{"name": "Films", "sync": sync, "for_each": ["films"]}]})
    files = {"films/a": b"1", "films/b.psd": b"2", "films/void": None}
    return write_tree(tmp_path, {"preflight.yml": b"{}", "site.yml": playbook.encode(), **files})


def test_bundle_carries_the_folder_without_excluded_files(project):
    staged = preflight(project, "stage", "site.yml")
    assert staged.code == 0, staged
    (bundle,) = project.rglob("*.zip")
    with ZipFile(bundle) as archive:
        assert not [name for name in archive.namelist() if name.endswith(".psd")]
    shutil.rmtree(project / "films")
    applied = preflight(project, "apply", "--bundle", str(bundle))
    assert applied.code == 0, applied
    assert read_tree(project / "out") == {"a": b"1", "void": None}
