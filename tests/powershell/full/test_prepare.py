"""The preparation script, as ``preflight help`` prints it, on a simulated German PC."""

import json
import os
import subprocess

import pytest
import yaml

from preflight.interfaces.target import Script
from tests.support.command import preflight
from tests.support.labs import QUICK_PWSH, require_lab
from tests.support.windows.machine import HERE
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

FRESH_PC = Script(name="test-fresh-pc", text=(HERE / "fresh_pc.ps1").read_text())
PASSWORD = "grün '$x\" 7"
ANSWERS = ["y", PASSWORD, PASSWORD]
ADMINISTRATOR = {"password": PASSWORD, "member": ["S-1-5-32-544"]}


@pytest.fixture(scope="module")
def stick(tmp_path_factory):
    """The script as ``>`` saves it in Windows PowerShell."""
    file = tmp_path_factory.mktemp("stick") / "prepare-windows.ps1"
    file.write_text(preflight(file.parent, "help", file.name).out, "utf-16", newline="\r\n")
    return file


@pytest.fixture
def prepare(shared_target, machine, stick):
    machine["users"] = {"anna": {"password": "", "member": ["S-1-5-32-544"]}}
    machine["pc"] = {"microsoft": ["anna"]}

    async def run(answers, *, code=0, password="", **options):
        machine["pc"] |= {"answers": answers}
        params = {"file": str(stick), "options": json.dumps(options), "password": password}
        result = await shared_target.call(FRESH_PC, params)
        assert (result["code"], machine["pc"]["answers"]) == (code, []), result["output"]
        assert PASSWORD not in result["output"]
        return result["output"]

    return run


def settings(machine):
    return [machine[name] for name in ("users", "power", "rules", "services", "policies")]


def entry_in(output):
    (host,) = yaml.safe_load(output.split("\n\n")[2])["inventory"]["hosts"]
    return host


@pytest.mark.parametrize(
    ("transport", "service", "port"), [("winrm", "WinRM", 5985), ("ssh", "sshd", 22)]
)
async def test_prepares_a_pc_and_can_run_again(prepare, machine, transport, service, port):
    owner = machine["users"]
    output = await prepare(ANSWERS, Transport=transport)
    assert machine["users"] == owner | {"preflight": ADMINISTRATOR}
    assert machine["power"]["standby-timeout-ac"] == 0
    assert machine["services"] == {service: {"status": "Running", "startup": "Automatic"}}
    assert ("LocalAccountTokenFilterPolicy" in machine["policies"]) == (transport == "winrm")
    subnet = {"RemoteAddress": ["LocalSubnet"]}
    assert [*machine["rules"].values()] == [subnet | {"LocalPort": port, "Profile": "Any"}, subnet]
    assert entry_in(output) == {
        "name": "kasse-1",
        "address": "192.0.2.21",
        "transport": transport,
        "username": "preflight",
        "password": "secret:windows-login",
    }

    before = settings(machine)
    machine["pc"] |= {"offline": True}
    await prepare(["y", ""], Transport=transport)
    assert settings(machine) == before


@pytest.mark.parametrize(
    ("answers", "options", "message"),
    [
        (["n"], {}, "create the local administrator preflight"),
        ([], {"Account": "Anna"}, "is a Microsoft account"),
        ([], {"Account": "anna@example.org"}, "a local account's name"),
        ([], {"Account": "kasse-1"}, "the name of this PC"),
        ([], {"From": "LocalSubnet,"}, "-From has an empty entry"),
        ([], {"Yes": True}, "PREFLIGHT_PASSWORD"),
        (["y", "", "a", "A", ""], {}, "The two passwords differ"),
    ],
)
async def test_refusal_changes_nothing(prepare, machine, answers, options, message):
    before = settings(machine)
    assert message in await prepare(answers, code=3, **options)
    assert settings(machine) == before


async def test_address_after_a_space_is_not_taken_for_the_account(stick):
    pwsh = require_lab("pwsh") / "powershell/pwsh"
    env = {**os.environ, **QUICK_PWSH, "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT": "1"}
    command = [pwsh, "-NoProfile", "-File", stick, "-From", "LocalSubnet,", "192.0.2.7"]
    result = subprocess.run(command, env=env, capture_output=True, text=True, check=False)
    assert result.returncode == 1
    assert "A positional parameter cannot be found" in result.stderr


async def test_repairs_an_account_without_questions(prepare, machine):
    machine["users"] = {"ci": {"password": "old", "member": [], "disabled": True, "expires": True}}
    machine["pc"] = {"domain": True}
    networks = ["LocalSubnet", "192.0.2.0/24"]
    output = await prepare([], password=PASSWORD, Yes=True, Account="ci", From=",".join(networks))
    assert machine["users"] == {"ci": ADMINISTRATOR}
    assert [rule["RemoteAddress"] for rule in machine["rules"].values()] == [networks] * 2
    assert entry_in(output)["username"] == r"KASSE-1\ci"


async def test_failed_step_names_its_cause(prepare, machine):
    machine["pc"] = {"offline": True}
    output = await prepare(ANSWERS, code=1, Transport="ssh")
    assert "Starting the server failed: OpenSSH needs Windows Update" in output
    assert "is ready" not in output


async def test_only_from_changes_who_may_connect(prepare, machine):
    assert "reserve it" in await prepare(["j", *ANSWERS], From="LocalSubnet,192.0.2.0/24")
    before = machine["rules"]
    await prepare(ANSWERS)
    assert machine["rules"] == before
    assert "replaces LocalSubnet,192.0.2.0/24" in await prepare(ANSWERS, From="192.0.2.7")
    assert machine["rules"]["preflight-winrm"]["RemoteAddress"] == ["192.0.2.7"]
