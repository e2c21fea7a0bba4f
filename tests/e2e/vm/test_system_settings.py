"""Groups, host name, time zone, ufw and user units on a real Debian system."""

from tests.support.vm import SHARED_VM

pytestmark = SHARED_VM


async def test_hostname_tells_cloud_init_to_keep_the_name(vm, bench):
    vm.run("mkdir -p /etc/cloud/cloud.cfg.d")
    await bench.converge("hostname", name="kiosk")
    settings = vm.run("cat /etc/cloud/cloud.cfg.d/*.cfg; rm -r /etc/cloud")
    assert settings == 'preserve_hostname: true\nfqdn: "kiosk"'
