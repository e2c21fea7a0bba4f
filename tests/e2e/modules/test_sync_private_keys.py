"""Without a mode, only its owner can read the new copy of a private key."""

import shutil
import subprocess

import pytest

from tests.support.site import Site


@pytest.fixture
def site(tmp_path):
    (tmp_path / "project").mkdir()
    site = Site(tmp_path / "project")
    site.write("app/main.py", "print(1)")
    key = site.folder / "app/dummy.key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    site.write("app/node_modules/test.key", key.read_text())
    for file in key, key.with_name("main.py"), key.with_name("node_modules") / "test.key":
        file.chmod(0o644)
    shutil.make_archive(str(site.folder / "app"), "tar", site.folder / "app")
    return site


def modes(folder):
    names = "dummy.key", "main.py", "node_modules/test.key"
    return [(folder / name).stat().st_mode & 0o777 for name in names]


def test_mode_decides_about_a_key(site, tmp_path):
    site.playbook({"sync": {"src": "app", "dest": f"{tmp_path}/copy", "mode": "0640"}})
    site.apply()
    assert modes(tmp_path / "copy") == [0o640] * 3
