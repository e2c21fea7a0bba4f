"""A disk that refuses chmod and chown, like a FAT stick or an SMB share, can be written to."""

import json
import os
import shutil
import subprocess

import pytest

from tests.support.site import Site
from tests.support.sshd import accounts_skip_reason

pytestmark = [
    pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-"),
    pytest.mark.skipif(not shutil.which("bindfs"), reason="needs bindfs"),
    pytest.mark.skipif(not os.path.exists("/dev/fuse"), reason="needs FUSE"),
]


@pytest.fixture
def disk(folder):
    """A disk on which everything belongs to root, and is open to all."""
    real, disk = folder / "real", folder / "disk"
    real.mkdir()
    disk.mkdir()
    options = ["--chmod-deny", "--chown-deny", "--chgrp-deny", "--xattr-none", "--perms=a+rwx"]
    subprocess.run(["bindfs", *options, "-u", "0", "-g", "0", real, disk], check=True)
    yield disk
    subprocess.run(["umount", "-l", disk], check=True)


@pytest.mark.parametrize("transport", ["local", "ssh"])
def test_only_a_task_with_mode_fails(servers, folder, disk, transport):
    site, host = Site(folder), {"name": "pc", "transport": transport}
    if transport == "ssh":
        # A new server, which sees the mount, and whose account can store the lock.
        server = servers.isolated("ClientAliveInterval 83", "SetEnv XDG_STATE_HOME=")
        host |= {"address": "127.0.0.1", "port": server.port, "username": "free"}
        host |= {"private_key": str(server.key_file)}
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": [host]}}))
    sizes = {"small": 1, "streamed": 30_000, "staged": 3_000_000, "sub/a": 2, "sub/b": 3}
    tasks = [{"file": {"src": f"src/{name}", "dest": f"{disk}/file/{name}"}} for name in sizes]
    site.playbook(
        *tasks,
        {"sync": {"src": "src", "dest": f"{disk}/sync"}},
        {"archive": {"src": "src.tar.gz", "dest": f"{disk}/tar"}},
        {"archive": {"src": "src.zip", "dest": f"{disk}/zip"}},
        {"file": {"src": "src/small", "dest": f"{disk}/valid", "validate": ["cat", "%s"]}},
        {"file": {"remote_src": f"{disk}/valid", "dest": f"{disk}/remote"}},
        {"file": {"src": "program", "dest": f"{disk}/program"}},
        {"file": {"src": "program", "dest": f"{disk}/checked", "validate": ["cat", "%s"]}},
    )
    site.write("program", "true")
    (folder / "program").chmod(0o755)
    for text in ("first", "second"):
        for name, size in sizes.items():
            site.write(f"src/{name}", text * size)
        for kind in ("gztar", "zip"):
            shutil.make_archive(str(folder / "src"), kind, folder / "src")
        assert "warning" not in site.run("apply", "site.yml")
        for copy in ("file", "sync", "tar", "zip"):
            subprocess.run(["diff", "-rq", folder / "src", disk / copy], check=True)
        assert (disk / "valid").read_text() == (disk / "remote").read_text() == text
        assert (disk / "program").read_text() == (disk / "checked").read_text() == "true"
        assert not list(disk.glob(".preflight*"))

    site.playbook({"file": {"content": "key", "dest": f"{disk}/key", "mode": "0600"}})
    output = site.apply(code=1)
    assert "chmod failed: Operation not permitted" in output
    assert "leave out mode" in output
    assert not (disk / "key").exists()
