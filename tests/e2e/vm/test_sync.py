"""``sync`` on a real Debian system."""

from tests.support.folders import write_tree
from tests.support.vm import SHARED_VM

pytestmark = SHARED_VM


async def test_copies_and_repairs(vm, bench):
    write_tree(bench.folder / "films", {"en/a": b"one", "b": b"two"})
    task = {"src": "films", "dest": "/srv/synced", "owner": "admin", "delete": True}
    await bench.converge("sync", **task)
    vm.run("cd /srv/synced; touch -r b extra; printf TWO >b; touch -r extra b; chown root en/a")
    await bench.converge("sync", **task)
    assert (
        vm.run("cd /srv/synced; echo $(ls -A; stat -c %U en/a; cat en/a b)") == "b en admin onetwo"
    )
