"""The expensive tests of ``../test_sync_private_keys.py``."""

import pytest

from tests.e2e.modules.test_sync_private_keys import modes
from tests.e2e.modules.test_sync_private_keys import site as site


@pytest.mark.parametrize(("module", "src"), [("sync", "app"), ("archive", "app.tar")])
def test_new_key_is_private_and_reported(site, tmp_path, module, src):
    site.playbook({module: {"src": src, "dest": f"{tmp_path}/copy"}})
    assert "0600" in site.run("check", "site.yml", "-v", "--save", "review.json")
    report = " ".join(site.run("apply", "--reviewed", "review.json", "-v").split())
    assert "only their owner can read: dummy.key" in report
    assert modes(tmp_path / "copy") == [0o600, 0o644, 0o644]
