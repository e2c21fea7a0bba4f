"""The ``automatic_logon`` module, and the action ``preflight/autologin`` that wraps it."""

from pathlib import Path

import jinja2
import pytest
import yaml

from preflight.errors import TargetError
from preflight.project.actions import find_action
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

WINLOGON = r"HKEY_LOCAL_MACHINE\SOFTWARE\Microsoft\Windows NT\CurrentVersion\Winlogon"
LEFTOVERS = {"DefaultPassword": ["String", "hunter1"], "AutoLogonCount": ["DWord", 1]}


@pytest.fixture(autouse=True)
def winlogon(machine):
    machine["registry"] = {WINLOGON: LEFTOVERS}


async def test_action_keeps_the_password_out_of_the_registry(bench, machine):
    action = jinja2.Template(find_action("preflight/autologin", Path()).read_text())
    for password in ("hunter2", "Hunter2"):
        text = action.render(username="kiosk", password=password, domain=".", enabled="true")
        module, args = yaml.safe_load(text)["tasks"][0].popitem()
        assert "unter" not in str(await bench.converge(module, **args))
        assert machine["registry"][WINLOGON] == {
            "AutoAdminLogon": ["String", "1"],
            "DefaultUserName": ["String", "kiosk"],
            "DefaultDomainName": ["String", "."],
        }
        assert machine["lsa"] == {"DefaultPassword": password}


async def test_turning_it_off_removes_the_password(bench, machine):
    await bench.converge("automatic_logon", username="kiosk", password="a")
    await bench.converge("automatic_logon", enabled=False)
    assert machine["registry"][WINLOGON]["AutoAdminLogon"] == ["String", "0"]
    assert machine["lsa"] == {}


async def test_account_without_a_password_gets_an_empty_value(bench, machine):
    await bench.converge("automatic_logon", username="kiosk")
    assert machine["registry"][WINLOGON]["DefaultPassword"] == ["String", ""]


async def test_refused_secret_leaves_the_registry_unchanged(bench, machine):
    machine["faults"] = {"lsa": True}
    with pytest.raises(TargetError, match="denied"):
        await bench.apply("automatic_logon", username="kiosk", password="a")
    assert machine["registry"][WINLOGON] == LEFTOVERS


async def test_wrong_password_of_a_local_account_changes_nothing(bench, machine):
    machine["users"] = {name: {"password": name, "member": []} for name in ("kiosk", "guide")}
    with pytest.raises(TargetError, match="password of kiosk is wrong"):
        await bench.apply("automatic_logon", username="kiosk", password="typo")
    assert machine["registry"][WINLOGON] == LEFTOVERS
    await bench.converge("automatic_logon", username="kiosk", password="kiosk")
    with pytest.raises(TargetError, match="password of guide is wrong"):
        await bench.apply("automatic_logon", username="guide", password="kiosk")
    assert machine["lsa"] == {"DefaultPassword": "kiosk"}


async def test_checks_and_domain_accounts_cost_no_login(bench, machine):
    machine["users"] = {"kiosk": {"password": "a", "member": [], "logon_error": 5}}
    assert (await bench.check("automatic_logon", username="kiosk", password="b")).needs_change
    await bench.converge("automatic_logon", username="kiosk", password="b", domain="MUSEUM")
    assert machine["lsa"] == {"DefaultPassword": "b"}
