"""The changed lines of synced files, fetched over real OpenSSH."""

from __future__ import annotations

import json

import pytest

from tests.support.applied_versions import remember_as_applied
from tests.support.reviews import ReviewedSite
from tests.support.ssh_fixtures import host_of
from tests.support.sshd import accounts_skip_reason

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")


async def test_a_check_fetches_the_old_lines(servers, folder, tmp_path):
    site, host = ReviewedSite(tmp_path), host_of(servers.get())
    fields = "name", "address", "port", "username", "private_key", "known_hosts_file", "ssh_config"
    hosts = [{name: getattr(host, name) for name in fields}]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    for root, text in (folder, "öld\r\nend"), (tmp_path, "newer\r\nend"):
        (root / "app").mkdir()
        (root / "app").chmod(0o777)
        (root / "app/page").write_bytes(text.encode())
        (root / "app/page").chmod(0o666)
    remember_as_applied(site.folder, host.name, folder / "app")
    site.playbook({"code": {"sync": {"src": "app", "dest": f"{folder}/app"}}})
    task = (await site.check(settings={"processes": 1})).tasks["code"]
    assert task.status == "changed", task.error
    (change,) = task.changes
    assert change.lines == "@@ -1 +1 @@\n-öld\r\n+newer\r"
