"""``keep_network_awake`` on the simulated PC, whose scripts find no power setting for Wi-Fi."""

from tests.support.command import preflight
from tests.support.windows.targets import write_project


def test_missing_wifi_setting_is_left_out_and_the_rest_is_done(server, tmp_path):
    machine = server.machine
    machine["adapters"] = {"LAN|*EEE": "1"}
    inputs = {"keep_network_awake": True, "keep_usb_awake": True}
    write_project(tmp_path, server, {"uses": "preflight/windows-power", "with": inputs})
    for command in (["apply"], ["check", "--exit-code"]):
        result = preflight(tmp_path, *command, "site.yml")
        assert (result.code, "warning" in result.out + result.err) == (0, False), result
    wifi, usb = "12bbebe6", "48e6b7a6"
    assert wifi not in str(machine["registry"])
    assert usb in str(machine["registry"])
    assert machine["adapters"] == {"LAN|*EEE": "0"}
