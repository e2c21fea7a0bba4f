"""``sync`` on a real Debian system."""

from tests.support.folders import write_tree
from tests.support.vm import SHARED_VM

pytestmark = SHARED_VM


def test_always_leaves_the_player_running_even_if_the_update_fails(vm, project):
    player = {"name": "films-player"}
    project.write(
        {"name": "Films", "sync": {"src": "films", "dest": "/srv/films", "delete": True}},
        {"always": True, "on_change": ["Films"], "service": player | {"state": "restarted"}},
        {"always": True, "service": player | {"state": "running"}},
    )
    (project.folder / "films").mkdir()
    (project.folder / "films/day.mp4").write_text("new")
    vm.write("/etc/systemd/system/films-player.service", "[Service]\nExecStart=/bin/sleep 1d\n")
    vm.run("mkdir -p /srv/films; chattr +i /srv/films; systemctl daemon-reload")
    project.run("apply", code=1)
    before = vm.run("chattr -i /srv/films; systemctl show -P MainPID films-player")
    assert before != "0"
    project.run("apply")
    assert vm.run("systemctl show -P MainPID films-player") not in ("0", before)
    assert vm.run("cat /srv/films/*; systemctl stop films-player; rm -r /srv/films") == "new"


async def test_copies_and_repairs(vm, bench):
    write_tree(bench.folder / "films", {"en/a": b"one", "b": b"two"})
    task = {"src": "films", "dest": "/srv/synced", "owner": "admin", "delete": True}
    await bench.converge("sync", **task)
    vm.run("cd /srv/synced; touch -r b extra; printf TWO >b; touch -r extra b; chown root en/a")
    await bench.converge("sync", **task)
    assert (
        vm.run("cd /srv/synced; echo $(ls -A; stat -c %U en/a; cat en/a b)") == "b en admin onetwo"
    )
