"""Groups, host name, time zone, ufw and user units on a real Debian system."""

import pytest

from preflight.errors import ModuleError
from tests.support.vm import SHARED_VM

pytestmark = SHARED_VM


async def test_group(vm, bench):
    await bench.converge("group", name="media", gid=4000)
    vm.run("groupmod -g 4001 media")
    await bench.converge("group", name="media", gid=4000)
    assert vm.run("getent group media") == "media:x:4000:"
    with pytest.raises(ModuleError, match="gid 0 belongs to the group root"):
        await bench.check("group", name="media", gid=0)
    with pytest.raises(ModuleError, match="primary group of admin"):
        await bench.check("group", name="admin", ensure="absent")
    await bench.converge("group", name="media", ensure="absent")


async def test_hostname(vm, bench):
    show = "uname -n; cat /etc/hostname /etc/hosts"
    await bench.converge("hostname", name="foyer")
    assert vm.run(show) == "foyer\nfoyer\n127.0.0.1 localhost kiosk\n127.0.1.1\tfoyer"
    vm.run("hostname old; sed -i 's/foyer/old.example old player # ours/' /etc/hosts")
    await bench.converge("hostname", name="foyer")
    assert vm.run(show).endswith("kiosk\n127.0.1.1\tfoyer.example foyer player # ours")
    await bench.apply("hostname", name="kiosk")


def test_overlay_root_draws_a_warning(vm, project):
    project.write({"debug": {"msg": "hello"}})
    vm.run("mount --mkdir -t tmpfs tmpfs-root /media/root-rw")
    output = project.run("check")
    vm.run("umount /media/root-rw")
    assert "will discard changes to / on vm at the next boot" in output


async def test_timezone(vm, bench):
    for _ in ("set", "repair"):
        await bench.converge("timezone", name="Asia/Tokyo")
        assert vm.run("date +%Z; ln -sf /usr/share/zoneinfo/UTC /etc/localtime") == "JST"
    with pytest.raises(ModuleError, match="check the spelling"):
        await bench.check("timezone", name="Asia")


async def test_each_change_flushes_the_disk(vm, bench):
    """One power cut can only prove the last flush, so this watches a file that nobody syncs."""
    vm.write("/usr/lib/systemd/system/flushed.service", "[Service]\nExecStart=/bin/true\n")
    vm.run("cp /etc/hosts /etc/hosts.before")
    for module, params in (
        ("hostname", {"name": "flushed"}),
        ("timezone", {"name": "Africa/Accra"}),
        ("firewall_rule", {"name": "Flushed", "ports": 8081}),
        ("group", {"name": "flushed"}),
        ("user", {"name": "flushed", "system": True}),
        ("service", {"name": "flushed", "startup_type": "disabled"}),
    ):
        extents = f"filefrag -v /etc/unsynced-{module}"
        assert "delalloc" in vm.run(f"echo data >/etc/unsynced-{module}; {extents}")
        await bench.apply(module, **params)
        assert "delalloc" not in vm.run(extents), module
    vm.run("mv /etc/hosts.before /etc/hosts; echo kiosk >/etc/hostname; hostname kiosk")


async def test_user_unit_is_started_repaired_and_reloaded(vm, bench):
    unit = "[Service]\nExecStart=/bin/sleep 1d\nExecReload=/bin/touch %t/reloaded\n"
    vm.write("/etc/systemd/user/player.service", unit + "[Install]\nWantedBy=default.target\n")
    player = {"name": "player", "user": "admin", "startup_type": "automatic"}
    await bench.converge("service", **player, state="running")
    vm.run("rm /home/admin/.config/systemd/user/default.target.wants/player.service")
    result = await bench.apply("service", **player, state="reloaded")
    assert result.message == "player: disabled → enabled, active → reloaded"
    assert vm.run("stat -c %U /run/user/*/reloaded") == "admin"
    with pytest.raises(ModuleError, match="enable-linger nobody"):
        await bench.check("service", name="player", user="nobody", state="running")


async def test_ufw_rule_is_repaired_and_never_locks_out(vm, bench, project):
    ssh = {"name": "Our $SSH", "ports": 22, "remote_addresses": "10.0.2.0/24"}
    assert "until ufw is enabled" in (await bench.apply("firewall_rule", **ssh)).message
    vm.run("ufw deny proto tcp from 10.0.2.0/24 to any port 22")
    await bench.converge("firewall_rule", **ssh)
    assert any("ufw is inactive" in line for _, line in bench.lines)
    assert "--dport 22 -s 10.0.2.0/24 -j ACCEPT" in vm.run("cat /etc/ufw/user.rules")
    project.write({"firewall_rule": {**ssh, "ensure": "absent"}})
    assert "could lock out SSH from 10.0.2.2 to port 22" in project.run("apply", code=1)


async def test_hostname_tells_cloud_init_to_keep_the_name(vm, bench):
    vm.run("mkdir -p /etc/cloud/cloud.cfg.d")
    await bench.converge("hostname", name="kiosk")
    settings = vm.run("cat /etc/cloud/cloud.cfg.d/*.cfg; rm -r /etc/cloud")
    assert settings == 'preserve_hostname: true\nfqdn: "kiosk"'
