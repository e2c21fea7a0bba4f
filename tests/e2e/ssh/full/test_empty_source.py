"""A check fails for an empty source, unless an earlier task may fill it."""

import json
from zipfile import ZipFile

import pytest

from tests.support.folders import write_tree
from tests.support.site import Site, sh
from tests.support.sshd import accounts_skip_reason

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")


@pytest.mark.parametrize(
    ("transport", "module", "param", "source", "code"),
    [
        ("ssh", "sync", "src", "empty", 1),
        ("ssh", "archive", "src", "empty.zip", 1),
        ("ssh", "sync", "remote_src", "empty", 0),
        ("local", "sync", "src", "empty", 0),
    ],
)
def test_empty_source_after_a_change(servers, folder, transport, module, param, source, code):
    site, host = Site(folder), {"name": "pc", "transport": transport}
    if transport == "ssh":
        server = servers.isolated("ClientAliveInterval 84")
        host |= {"address": "127.0.0.1", "port": server.port, "username": "free"}
        host |= {"private_key": str(server.key_file)}
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": [host]}}))
    write_tree(folder, {"empty": None, "films/a": b"film"})
    with ZipFile(folder / "empty.zip", "w") as archive:
        archive.writestr("folder/", "")
    task = {module: {param: f"{folder}/{source}", "dest": f"{folder}/films", "delete": True}}
    for keys in ({}, {"for_each": [1]}):
        site.playbook(sh("true"), task | keys)
        assert "has no files" in site.run("check", "site.yml", code=code)
    if (transport, module, param) == ("ssh", "sync", "src"):
        pointer = f"version https://git-lfs.github.com/spec/v1\noid sha256:{0:064}\nsize 4\n"
        write_tree(folder, {"empty/a": pointer.encode(), "films/a": b"film"})
        for copy in task, {"file": {"src": "empty/a", "dest": f"{folder}/films/a"}}:
            site.playbook(sh("true"), copy)
            assert "git lfs pull" in site.run("check", "site.yml", code=1)
