"""The manual's recipes for Windows, on the simulated PC."""

import json

from tests.support.command import preflight
from tests.support.pages import blocks
from tests.support.windows.targets import write_project


def recipe(page, value):
    (found,) = (block for block in blocks(page, "yaml") if value in block)
    return found


def test_recipes_settle_in_one_apply(server, tmp_path):
    machine = server.machine
    machine.add_default_profile()
    disabled = {"status": "Stopped", "startup": "Disabled"}
    machine["services"] = {"wuauserv": disabled, "UsoSvc": disabled}
    write_project(tmp_path, server)
    recipes = [
        recipe("docs/reference/windows-actions.md", "ScheduledInstallDay"),
        recipe("docs/reference/windows-actions.md", "DisableTaskMgr"),
        recipe("docs/guides/network-sound-display.md", "GpuPreference=2;"),
    ]
    (tmp_path / "site.yml").write_text("tasks:\n" + "".join(recipes))
    for command in (["apply"], ["check", "--exit-code"]):
        result = preflight(tmp_path, *command, "site.yml")
        assert (result.code, "warning" in result.out + result.err) == (0, False), result

    kiosk, others = machine.hive("kiosk"), str(machine["registry"])
    assert "ScheduledInstallDay" in others
    assert "GpuPreference=2;" in str(kiosk)
    kind, shortcuts = kiosk[r"Software\Policies\Microsoft\Edge"]["ConfigureKeyboardShortcuts"]
    assert (kind, "new_window" in json.loads(shortcuts)["disabled"]) == ("String", True)
    policies = r"Software\Microsoft\Windows\CurrentVersion\Policies"
    assert kiosk[rf"{policies}\System"]["DisableTaskMgr"] == ["DWord", 1]
    assert kiosk[rf"{policies}\Explorer"]["NoLogoff"] == ["DWord", 1]
    for value in ("ConfigureKeyboardShortcuts", "DisableTaskMgr", "NoLogoff"):
        assert value not in others, "the technician's account is not restricted"
