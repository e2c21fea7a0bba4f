"""The expensive tests of ``../test_environment.py``."""

import pytest

from preflight.secrets.vault import IDENTITY_VARIABLE
from tests.powershell.test_environment import pytestmark as pytestmark
from tests.support.windows.machine import CONTROL_KEY
from tests.support.windows.scripts import script
from tests.support.windows.targets import connect
from tests.support.wsman.server import wsman


def store(machine, of_machine, of_user):
    """Change the stored environment, as an installer does. Only LITERAL is not expandable."""
    keys = rf"{CONTROL_KEY}\Session Manager\Environment", r"HKEY_CURRENT_USER\Environment"
    machine["registry"] = {
        key: {
            name: ["String" if name == "LITERAL" else "ExpandString", value]
            for name, value in values.items()
        }
        for key, values in zip(keys, (of_machine, of_user), strict=True)
    }


async def test_login_gains_the_stored_variables_that_it_lacks(tmp_path, monkeypatch):
    monkeypatch.setenv("Path", "venv;OLD;last;")
    monkeypatch.setenv("MODE", "own")
    of_machine = {"Path": "%TOOL%/bin;old", "TOOL": "tool", "MODE": "stored", "BOTH": "machine"}
    of_user = {"Path": "user", "BOTH": "user", IDENTITY_VARIABLE: "key"}
    read = script(
        "get-variables", "Send-PreflightResult ([Environment]::GetEnvironmentVariables())"
    )
    with wsman(tmp_path / "pc") as server:
        store(server.machine, of_machine, of_user)
        async with connect(server) as target:
            found = await target.call(read, {})
    assert found["Path"] == "venv;OLD;last;tool/bin;user"
    assert (found["TOOL"], found["MODE"], found["BOTH"]) == ("tool", "own", "user")
    assert IDENTITY_VARIABLE not in found


async def test_sets_and_removes_a_machine_variable(bench, machine):
    key = rf"{CONTROL_KEY}\Session Manager\Environment"
    changes = await bench.converge("environment", name="MODE", value="kiosk")
    assert changes == ["machine environment [MODE]: None -> string kiosk"]
    assert machine["registry"][key] == {"MODE": ["String", "kiosk"]}
    await bench.converge("environment", name="mode", ensure="absent")
    assert machine["registry"][key] == {}


async def test_change_refreshes_the_agents_environment(bench):
    await bench.converge("environment", name="STALE", value="old")
    await bench.target.call(script("set-stale", "$env:STALE = 'old'"), {})
    await bench.converge("environment", name="STALE", ensure="absent")
    read = script("get-stale", 'Send-PreflightResult @{ value = "$env:STALE" }')
    assert await bench.target.call(read, {}) == {"value": ""}


async def test_value_with_references_is_stored_as_expandable(bench, machine):
    key = r"HKEY_CURRENT_USER\Environment"
    machine["registry"] = {
        key: {"Path": ["String", r"%USERPROFILE%\bin"], "plain": ["ExpandString", "x"]}
    }
    await bench.converge("environment", name="Path", value=r"%USERPROFILE%\bin", scope="user")
    assert machine["registry"][key]["Path"][0] == "ExpandString"
    result = await bench.check("environment", name="PLAIN", value="x", scope="user")
    assert not result.needs_change


@pytest.mark.parametrize(
    ("args", "expected"),
    [
        pytest.param({"value": r"%Dirs%;C:\X"}, r"%Root%;C:\Old\;C:\X", id="self-reference"),
        ({"value": r"C:\X;%DIRS%"}, r"C:\X;%Root%;C:\Old\;"),
        ({"add": ["c:/old", r"C:\X", r"C:\x"]}, r"%Root%;C:\Old\;C:\X"),
        ({"add": r"C:\X", "position": "first", "remove": r"c:\old"}, r"C:\X;%Root%;"),
        ({"remove": "%root%"}, r"C:\Old\;"),
    ],
)
async def test_edits_list_entries(bench, machine, args, expected):
    key = rf"{CONTROL_KEY}\Session Manager\Environment"
    machine["registry"] = {key: {"Dirs": ["ExpandString", r"%Root%;C:\Old\;"]}}
    await bench.converge("environment", name="Dirs", **args)
    assert machine["registry"][key] == {"Dirs": ["ExpandString", expected]}


@pytest.mark.parametrize(
    ("name", "before", "in_session", "after", "expected"),
    [
        ("A", ({"A": "1"}, {}), "own", ({"A": "1", "B": "2"}, {}), "own"),
        ("A", ({"A": "x"}, {}), "own", ({"A": "X"}, {}), "X"),
        ("A", ({"A": "1"}, {"A": "u"}), "own", ({"A": "2"}, {"A": "u"}), "own"),
        ("A", ({"A": "1"}, {"A": "u"}), "u", ({"A": "1"}, {}), "1"),
        ("A", ({"A": "1"}, {}), "1", ({}, {}), None),
        ("A", ({"A": "1"}, {}), "1", ({"A": "1"}, {"A": "%a%;2"}), "1;2"),
        ("A", ({"A": "%B%", "B": "1"}, {}), "1", ({"A": "%B%", "B": "%C%", "C": "$&"}, {}), "$&"),
        ("A", ({}, {}), "", ({"A": "%PROCESSOR_ARCHITECTURE% %NO%"}, {}), "AMD64 %NO%"),
        ("LITERAL", ({}, {}), "", ({"LITERAL": "%B%", "B": "1"}, {}), "%B%"),
        (
            "Path",
            ({"Path": "old;kept"}, {"Path": "user"}),
            "venv;old;kept;user;last",
            ({"Path": "new;kept;%B%", "B": "tool"}, {"Path": "user"}),
            "venv;new;kept;tool;user;last",
        ),
    ],
)
async def test_session_gets_only_what_has_changed_in_the_stored_environment(
    bench, machine, name, before, in_session, after, expected
):
    write = script("set-variable", "[Environment]::SetEnvironmentVariable($Params.n, $Params.v)")
    read = "Send-PreflightResult @{ v = [Environment]::GetEnvironmentVariable($Params.n) }"
    store(machine, *before)
    await bench.target.call(write, {"n": name, "v": in_session})
    store(machine, *after)
    assert await bench.target.call(script("get-variable", read), {"n": name}) == {"v": expected}


async def test_program_sees_stored_variables_unless_its_task_sets_them(bench, machine):
    store(machine, {"FIRST": "stored", "SECOND": "stored"}, {})
    await bench.apply("powershell", script='"$env:FIRST $env:SECOND"', env={"SECOND": "own"})
    assert bench.output == [("out", "stored own")]


async def test_sets_a_variable_of_an_account_that_is_logged_out(bench, machine):
    machine.add_default_profile()
    args = {"name": "DATA", "value": r"%APPDATA%\Show", "scope": "user", "user": "kiosk"}
    (change,) = await bench.converge("environment", **args)
    assert change.startswith("environment of kiosk [DATA]: None -> ")
    assert machine.hive("kiosk")["Environment"] == {"DATA": ["ExpandString", r"%APPDATA%\Show"]}
    assert r"HKEY_CURRENT_USER\Environment" not in machine["registry"]
    assert machine["mounts"] == {}
