"""On a machine whose root is an overlay in memory, only changes that last are made."""

import json

from tests.support.command import preflight
from tests.support.debian13 import Debian13

PROTECT = """
mount --mkdir -t tmpfs tmpfs-root /media/root-rw
mount --mkdir -t tmpfs data /data
ln -s /data /srv/data
"""


def test_change_that_the_next_boot_would_undo_is_refused(tmp_path):
    def run(command, *tasks):
        named = [{"name": f"T{i}", "become": True, **task} for i, task in enumerate(tasks)]
        (tmp_path / "site.yml").write_text(json.dumps({"tasks": named}))
        return preflight(tmp_path, command, "site.yml", "-t", "lab")

    def file(path):
        return {"file": {"dest": path, "content": "new"}}

    with Debian13(tmp_path / "machine") as machine:
        machine.run(PROTECT)
        inventory = {"inventory": {"hosts": [machine.host("lab")]}}
        (tmp_path / "preflight.yml").write_text(json.dumps(inventory))
        for task in (file("/etc/new"), {"group": {"name": "new"}}):
            assert "the next boot would undo" in run("apply", task).out
        machine.run("test ! -e /etc/new && ! getent group new")

        turn_off = {"shell": {"script": "umount /media/root-rw; touch /off", "creates": "/off"}}
        tasks = [file("/srv/data/new"), file("/tmp/new"), turn_off, file("/etc/new")]
        for command in ("check", "apply"):
            outcome = run(command, *tasks)
            assert outcome.code == 0, outcome.out
        assert machine.run("cat /data/new /etc/new") == "newnew"
