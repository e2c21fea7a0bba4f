"""The expensive tests of ``../test_modes.py``."""

import stat
import sys

import pytest

from tests.support.site import Site


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX modes")
def test_modules_take_symbolic_modes(tmp_path):
    site = Site(tmp_path)
    site.write("films/a", "film")
    site.playbook(
        {"directory": {"path": "folder", "mode": "u=rwX,g=rX,o="}},
        {"file": {"dest": "file", "content": "x", "mode": "u=rw,g=r,o="}},
        {"sync": {"src": "films", "dest": str(tmp_path / "copy"), "mode": "u=rwx,go=x"}},
    )
    site.run("validate", "site.yml", "--strict")
    site.apply()
    modes = [
        stat.S_IMODE((tmp_path / name).stat().st_mode) for name in ("folder", "file", "copy/a")
    ]
    assert modes == [0o750, 0o640, 0o711]
    site.run("check", "site.yml", "--exit-code")

    site.edit("site.yml", "u=rwx,go=x", "g+r")
    site.apply()
    assert stat.S_IMODE((tmp_path / "copy/a").stat().st_mode) == 0o751  # as chmod would leave it
    site.playbook(*({"file": {"dest": "/a", "mode": mode}} for mode in ("0755", "u+x", "g+w")))
    site.run("validate", "site.yml", "--strict")
    site.edit("site.yml", "0755", "0644")
    assert "both set the 'mode'" in site.run("validate", "site.yml", "--strict", code=2)
    site.playbook({"directory": {"path": "/a", "mode": "u=rwx,go=r"}})
    assert 'write "0755"' in site.run("validate", "site.yml", "--strict", code=2)
