"""Run the recipes for the network, and for a desktop's sound and resolution, as they are printed.

Those for linux-kiosk are in ``debian13/test_machine_recipes.py``.
"""

import json

import pytest
import yaml
from PIL import Image

from tests.support.command import RunningCommand
from tests.support.example import store_secrets
from tests.support.labs import require_lab
from tests.support.pages import blocks
from tests.support.qemu import TIMEOUT_S, VirtualMachine
from tests.support.vm import DESKTOP_VM, VmProject, connection

pytestmark = DESKTOP_VM

GUIDE = "docs/guides/network-sound-display.md"
DESKTOP_GUIDE = "docs/guides/desktop.md"
ROUTER, LEASED, RIGHT, WRONG = "10.0.2.2", "10.0.2.15", "10.0.2.51", "10.9.9.9"
PASSWORD = r" rosebud\n; #$x"
ACCESS_POINT = f"""
    modprobe mac80211_hwsim
    ip netns add router
    iw phy phy1 set netns name router
    ip -n router address add 10.0.3.1/24 dev wlan1
    printf '%s\\n' 'network={{' 'ssid="Museum Staff"' mode=2 frequency=2412 key_mgmt=WPA-PSK \
        proto=RSN pairwise=CCMP 'psk="{PASSWORD}"' '}}' >/root/router.conf
    ip netns exec router wpa_supplicant -B -i wlan1 -c /root/router.conf -P /run/router.pid
    ip netns exec router dnsmasq --port=0 --no-ping --dhcp-range=10.0.3.7,10.0.3.7
"""


@pytest.fixture
def machine(tmp_path):
    with VirtualMachine(require_lab("vm-desktop"), tmp_path) as machine:
        yield machine


@pytest.fixture
def project(machine, tmp_path):
    project = VmProject(tmp_path, machine)
    secrets = {"wifi": PASSWORD, "typo": "not the password", "tunnel-key": machine.key.read_text()}
    configure(project, secrets=store_secrets(tmp_path, secrets))
    return project


def configure(project, **settings):
    path = project.folder / "preflight.yml"
    path.write_text(json.dumps(json.loads(path.read_text()) | settings))


def recipe(name, page=GUIDE, **inputs):
    """Return the tasks of the block whose first task has this name, with other inputs for it."""
    (text,) = (text for text in blocks(page, "yaml") if text.startswith(f"- name: {name}\n"))
    tasks = yaml.safe_load(text.replace("192.0.2.1", ROUTER))
    if inputs:
        tasks[0]["with"] |= inputs
    return tasks


def execute(project, *args):
    with RunningCommand(project.folder, ["exec", *args]) as command:
        outcome = command.end()
    assert outcome.code == 0, outcome.out + outcome.err
    return outcome.out


def follow_retry(project, code):
    with RunningCommand(project.folder, ["retry"]) as command:
        outcome = command.end()
    assert outcome.code == code, outcome.out + outcome.err
    return outcome.out


def use_network_manager(machine):
    """Get an address by DHCP. The desktop and its sound would only slow down each boot."""
    machine.run("""
        systemctl mask --no-reload --now systemd-networkd.socket systemd-networkd lightdm
        systemctl mask --global pipewire.service pipewire-pulse.service wireplumber.service
        systemctl enable --no-reload --now NetworkManager
        nmcli connection add type ethernet ifname eth0 con-name original
        nmcli connection up original
        sync
    """)


def wait_for_trial(machine, interface):
    unit = f"network-trial-{interface}"
    machine.wait_for(f"[ -e /run/{unit}/active ] || [ ! -e /run/{unit} ]")
    machine.run(f"journalctl -u {unit} -u NetworkManager -n 40; [ -e /run/{unit}/active ]")


def addresses(machine, interface):
    return machine.run(f"ip -4 -brief address show {interface}").split()[2:]


def start_trial(machine, project, *flags):
    """Apply as if the inventory held the interface's own address, and not a forwarded one."""
    machine.run("ip address replace 127.0.0.1/32 dev eth0")
    output = project.run("apply", *flags, code=1)
    assert "ON TRIAL" in output
    return output


def assert_wrong_address_is_undone(machine, project, former):
    since = machine.run("date +@%s")
    project.write(*recipe("Address", undo_after=5))
    start_trial(machine, project, "-e", f"ip={WRONG}")
    machine.forward_to(former)
    machine.wait_for("[ ! -e /run/network-trial-eth0 ]")
    journal = machine.run(f"journalctl -u network-trial-eth0 --since {since}")
    assert journal.count("successfully activated") == 2, journal
    assert addresses(machine, "eth0") == [f"{former}/24"]
    assert "The last trial was undone" in project.run("check")


def test_an_address_stays_only_after_a_second_apply(machine, project):
    use_network_manager(machine)
    configure(project, vars={"ip": RIGHT})
    project.write(*recipe("Address"))
    assert "Try the settings" in project.run("check")
    assert_wrong_address_is_undone(machine, project, LEASED)

    def try_right_address():
        project.write(*recipe("Address"))
        start_trial(machine, project)
        with RunningCommand(project.folder, ["status", "--exit-code"]) as status:
            assert status.end().code in (1, 4)
        machine.forward_to(RIGHT)
        wait_for_trial(machine, "eth0")

    try_right_address()
    machine.run("sync")
    machine.cut_power(returns_at=LEASED)
    assert addresses(machine, "eth0") == [f"{LEASED}/24"]

    try_right_address()
    follow_retry(project, code=0)
    machine.run("[ ! -e /run/network-trial-eth0 ]")
    machine.cut_power()
    assert addresses(machine, "eth0") == [f"{RIGHT}/24"]
    assert machine.run("nmcli -g IP4.GATEWAY,IP4.DNS device show eth0").split() == [ROUTER] * 2
    project.run("check", "--exit-code")
    assert_wrong_address_is_undone(machine, project, RIGHT)


def test_the_same_address_takes_one_apply_and_needs_a_gateway_that_answers(machine, project):
    use_network_manager(machine)
    configure(project, vars={"ip": LEASED})
    project.write(*recipe("Address", gateway="10.0.2.256"))
    assert "up to 255" in project.run("check", code=1)
    project.write(*recipe("Address", interface="eth7"))
    assert "no interface eth7" in project.run("check", code=1)
    project.write(*recipe("Address", gateway=""))
    assert "write all three" in project.run("check", code=1)
    project.write(*recipe("Address", gateway="none"))
    project.run("apply")
    assert machine.run("nmcli -g IP4.GATEWAY device show eth0") == ""
    machine.run("nmcli connection up original")
    project.run("check", "--exit-code", code=4)
    project.converge(*recipe("Address"))

    project.write(*recipe("Address", gateway="10.0.2.1"))
    assert "10.0.2.1 did not answer" in project.run("apply", code=1)
    assert machine.run("nmcli -g IP4.GATEWAY device show eth0") == ROUTER

    project.write(*recipe("Address"))
    assert "The last trial was undone" in start_trial(machine, project, "-e", f"ip={RIGHT}")
    machine.forward_to(RIGHT)
    wait_for_trial(machine, "eth0")
    start_trial(machine, project)  # going back replaces the trial
    machine.forward_to(LEASED)
    wait_for_trial(machine, "eth0")
    project.run("check", "--exit-code", code=4)
    project.converge(*recipe("Address"))


def test_one_apply_is_enough_wherever_the_controller_gets_through(machine, project):
    use_network_manager(machine)
    machine.run("ip address add 127.0.0.1/32 dev eth0")
    project.write(*recipe("Address", address=""))  # DHCP gives the same address
    project.run("check", "--save", "review.json")
    project.run("apply", "--reviewed", "review.json", "--waves", "1,rest")

    configure(project, vars={"ip": RIGHT})
    project.write(*recipe("Address"))
    with project.start("apply", "--waves", "1,rest") as command:
        machine.wait_for(f"grep {RIGHT} /etc/network-trial/eth0")
        machine.forward_to(RIGHT)  # like a host name that follows
        outcome = command.end()
    assert outcome.code == 0, outcome.out + outcome.err
    assert "connection was lost" in outcome.out
    project.run("check", "--exit-code")  # the ignored failure leaves the machine unchecked
    with RunningCommand(project.folder, ["status", "--exit-code"]) as status:
        assert status.end().code == 0

    project.write(*recipe("Address", address=f"{WRONG}/24", gateway="none", undo_after=5))
    assert "no apply got through" in project.run("apply", code=1)
    assert addresses(machine, "eth0") == [f"{RIGHT}/24"]
    machine.run(f"grep {RIGHT} /etc/NetworkManager/system-connections/preflight-eth0.*")
    assert "Next: preflight apply" in follow_retry(project, code=3)


def test_a_taken_address_and_a_wrong_tunnel_are_not_kept(machine, project):
    (restrictions,) = blocks(GUIDE, "text")
    machine.run(f"useradd tunnel; echo '{restrictions}' >>/etc/ssh/sshd_config")
    machine.run("systemctl reload ssh")
    use_network_manager(machine)
    tunnel = {"gate": "127.0.0.1", "tunnel_port": 2201, "tunnel_key": "secret:tunnel-key"}
    configure(project, vars=tunnel)
    project.write(*recipe("Tunnel tools"))
    project.run("apply")
    files = "cksum /etc/tunnel.key /etc/systemd/system/tunnel.service"
    before = machine.run(files)
    for mistake in ({"tunnel_key": "secret:typo"}, {"gate": "gate.invalid"}, {"tunnel_port": 22}):
        configure(project, vars=tunnel | mistake)
        project.run("apply", code=1)
        assert machine.run(files) == before
    configure(project, vars=tunnel | {"gate": "localhost"})  # the open tunnel holds its own port
    project.run("apply")

    project.write(*recipe("Address", gateway="none"))
    project.run("apply", "-e", f"ip={LEASED}")
    hosts = [{"name": name, **connection(machine)} for name in ("vm", "next")]
    configure(project, inventory={"hosts": hosts})
    report = start_trial(machine, project, "-e", f"ip={ROUTER}", "--waves", "1,rest")
    assert "untouched: next" in report
    assert "!vm" not in report
    machine.forward_to(LEASED)
    machine.wait_for("[ ! -e /run/network-trial-eth0 ]")
    assert "right and free" in machine.run("cat /etc/network-trial/eth0.undone")


def test_wifi_hides_its_password_and_returns_from_a_wrong_one(machine, project):
    machine.run(ACCESS_POINT)
    use_network_manager(machine)
    machine.wait_for("nmcli device wifi list | grep Museum")
    project.write(*recipe("Wi-Fi"))
    output = project.run("check", "-v") + project.run("apply", "-v")
    copies = "grep -rlsD skip rosebud /etc /run /tmp /var/log /home | xargs stat -c %U:%a | sort -u"
    assert machine.run(copies) == "root:600"
    project.run("check", "--exit-code")

    project.write(*recipe("Wi-Fi", password="secret:typo"))
    output += project.run("apply", "-v", code=1)
    assert machine.run(copies) == "root:600"
    machine.wait_for("[ ! -e /run/network-trial-wlan0 ]")
    assert addresses(machine, "wlan0") == ["10.0.3.7/24"]

    machine.run("""
        kill $(cat /run/router.pid)
        while [ -e /run/router.pid ]; do sleep 0.2; done
        sed -i 's/^psk=.*/psk="not the password"/' /root/router.conf
        ip netns exec router wpa_supplicant -B -i wlan1 -c /root/router.conf
    """)
    output += project.run("apply", "--waves", "1,rest")
    assert addresses(machine, "wlan0") == ["10.0.3.7/24"]
    assert "rosebud" not in output + machine.run("journalctl")


def test_time_sound_resolution_and_tunnel_survive_a_restart(machine, project, tmp_path):
    (restrictions,) = blocks(GUIDE, "text")
    machine.run(f"useradd tunnel; echo '{restrictions}' >>/etc/ssh/sshd_config")
    project.converge({"user": {"name": "kiosk"}}, recipe("Sign in", DESKTOP_GUIDE)[0])
    machine.run("systemctl restart ssh lightdm")
    as_kiosk = "setpriv --reuid kiosk --reset-env env XDG_RUNTIME_DIR=/run/user/$(id -u kiosk)"
    pactl = f"{as_kiosk} pactl"
    signed_in = f"pgrep xfdesktop && [ $({pactl} list short sinks | grep -c alsa) = 2 ]"
    machine.wait_for(signed_in)
    other = machine.run(f"{pactl} list short sinks | cut -f2 | grep -v $({pactl} get-default-sink)")
    variables = {
        "time_servers": "127.0.0.1",
        "sound_output": other,
        "volume": 63,
        "screen_output": "Virtual-1",
        "gate": "127.0.0.1",
        "tunnel_key": "secret:tunnel-key",
        "tunnel_port": 2201,
    }
    configure(project, vars=variables)
    tasks = [
        *recipe("Time service"),
        *recipe("Sign in", DESKTOP_GUIDE),
        *recipe("Sound tools", DESKTOP_GUIDE),
        *recipe("Tunnel tools"),
        *recipe("Resolution", DESKTOP_GUIDE),
    ]
    tasks[-1]["reboot"]["timeout"] = TIMEOUT_S
    project.write(*tasks)
    project.run("check")
    project.run("apply")

    machine.run("/opt/chrony/usr/sbin/chronyd -x -u root 'local stratum 3' 'allow 127.0.0.1'")
    machine.wait_for(signed_in)
    project.run("check", "--exit-code")
    assert machine.run(f"{pactl} get-default-sink") == other
    assert " 63%" in machine.run(f"{pactl} get-sink-volume {other}")
    machine.screenshot(tmp_path / "screen.png")
    with Image.open(tmp_path / "screen.png") as screen:
        assert screen.size == (1920, 1080)

    project.write(
        {"become": {"user": "kiosk"}, "shell": {"script": "systemctl --user is-active pipewire"}}
    )
    project.run("apply")
    gate = {"name": "gate", **connection(machine)}
    remote = gate | {"name": "remote", "port": 2201, "jump": "gate"}
    configure(project, inventory={"hosts": [gate, remote]})
    script = "pactl get-default-sink && xrandr | grep current"
    output = execute(project, "-t", "remote", "--become-user", "kiosk", "--", script)
    assert other in output
    assert "current 1920 x 1080" in output
    machine.wait_for("timedatectl timesync-status | grep 'Stratum: 3'")
