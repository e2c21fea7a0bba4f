"""The expensive tests of ``../test_ansible_hints.py``."""

import hashlib
import json
import re

import pytest

from preflight.interfaces.target import ExecResult
from preflight.modules import BUILTINS
from preflight.project.playbook.ansible import module_hint
from preflight.project.playbook.ansible_windows import WINDOWS_HINTS
from tests.powershell.test_ansible_hints import examples, tasks_in
from tests.powershell.test_ansible_hints import pytestmark as pytestmark
from tests.powershell.test_chocolatey_package import CHOCO
from tests.powershell.test_package import GUID, MSI, UNINSTALL
from tests.support.content import FILM, write_archive
from tests.support.content import web as web
from tests.support.site import Site

INI = r"C:\Exhibit\player.ini"
HOSTS = r"C:\Windows\System32\drivers\etc\hosts"


async def follow(bench, name, *replacements):
    for module, params in examples(name, [(r"\\nas\builds", r"C:\Share"), *replacements]):
        await bench.apply(module, **params)


def files(machine):
    found = (path for path in machine.drive.rglob("*") if path.is_file())
    return {path.relative_to(machine.drive).as_posix(): path.read_text() for path in found}


async def test_examples_validate(tmp_path):
    site = Site(tmp_path)
    host = {"name": "pc", "address": "127.0.0.1", "transport": "winrm", "username": "a"}
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": [host | {"password": "b"}]}}))
    for source in ("player.ini", "player.j2", "videos/a"):
        site.write(source, "")
    tasks = [task for hint in WINDOWS_HINTS.values() for task in tasks_in(hint)]
    site.playbook(*tasks, vars={"guide_password": "a"})
    site.run("validate", "site.yml")


async def test_copy_reads_the_controller_and_robocopy_the_target(bench, machine, tmp_path):
    site = Site(tmp_path)
    site.write("player.ini", "ini")
    site.write("videos/day", "film")
    machine.write(r"C:\Share\a.ini", b"shared")
    machine.write(r"C:\Share\bin\b", b"deep")
    expected = files(machine)
    await follow(bench, "win_copy")
    expected |= {
        "Exhibit/player.ini": "ini",
        "Exhibit/Videos/day": "film",
        "Exhibit/a.ini": "shared",
    }
    assert files(machine) == expected
    await follow(bench, "win_robocopy")
    assert files(machine) == expected | {"Exhibit/bin/b": "deep"}


async def test_powershell_runs_the_command(bench, machine):
    machine.install("Clear-DnsClientCache", "echo cleared")
    await follow(bench, "win_powershell")
    assert bench.output == [("out", "cleared")]


async def test_file_creates_a_folder_and_removes_with_contents(bench, machine):
    machine.write(INI)
    machine.write(r"C:\Exhibit\Cache\old")
    await follow(bench, "win_file")
    assert [path.name for path in machine.path(r"C:\Exhibit").iterdir()] == ["Logs"]


async def test_get_url_and_unzip_work_on_the_target(bench, machine, web):
    await follow(bench, "win_get_url", ("https://example.org/a.mp4", web.url))
    assert machine.path(r"C:\Exhibit\a.mp4").read_bytes() == FILM
    write_archive(machine.path(r"C:\Exhibit\player.zip"), {"a.exe": b"build"})
    await follow(bench, "win_unzip")
    assert machine.path(r"C:\Player\a.exe").read_bytes() == b"build"


async def test_hosts_replaces_the_address_of_that_name_only(bench, machine):
    others = b"# 127.0.0.8 films\r\n127.0.0.7 films-2\r\n::1 films\r\n"
    machine.write(HOSTS, b"127.0.0.9\tFilms # old\r\n" + others)
    await follow(bench, "win_hosts")
    assert machine.path(HOSTS).read_bytes() == b"192.0.2.10 films\r\n" + others


async def test_template_lineinfile_stat_and_slurp(bench, machine, tmp_path):
    (tmp_path / "player.j2").write_text("port=1\nname=NAME\n")
    bench._context["render"] = lambda text, *_, **__: text.replace("NAME", "größe")
    await follow(bench, "win_template")
    await follow(bench, "win_lineinfile")
    expected = "port=80\nname=größe\n"
    assert machine.path(INI).read_text() == expected
    ((module, params),) = examples("win_stat")
    found = (await bench.check(module, **params)).state["stat"]
    assert found["checksum"] == hashlib.sha256(expected.encode()).hexdigest()
    _, (module, params) = examples("slurp", [(INI, str(machine.path(INI)))])
    await bench.apply(module, **params)
    assert [line for _, line in bench.output] == expected.splitlines()


async def test_command_runs_the_program(bench, machine):
    machine.install("ipconfig.exe", 'echo "got $*"')
    await follow(bench, "win_command")
    assert bench.output == [("out", "got /flushdns")]


async def test_user_replaces_groups_and_membership_adds_one(bench, machine):
    machine["accounts"] = {"guide": "S-1-5-21-1-2-3-1002"}
    machine["users"] = {"guide": {"password": "old", "member": ["S-1-5-32-544"]}}
    await follow(bench, "win_group_membership")
    assert machine["users"]["guide"]["member"] == ["S-1-5-32-544", "S-1-5-32-545"]
    await follow(bench, "win_user", ("{{ guide_password }}", "new"))
    assert machine["users"]["guide"]["member"] == ["S-1-5-32-544", "S-1-5-32-545"]
    assert "'only_groups: true'" in module_hint("win_user", BUILTINS, {"groups": ["Users"]})
    await follow(bench, "win_user", ("{{ guide_password }}", "new"), ("]", "], only_groups: true"))
    assert machine["users"]["guide"] == {"password": "new", "member": ["S-1-5-32-545"]}


@pytest.mark.parametrize(
    ("name", "subject", "expected"),
    [
        ("win_acl", "acl", f"['S-1-5-32-545', 'Allow', {0x1301BF}, 3]"),
        ("win_auto_logon", "lsa", "'DefaultPassword': 'PASSWORD'"),
        ("win_environment", "registry", "'EXHIBIT': ['String', 'lobby']"),
        ("win_feature", "features", "'EnablePending'"),
        ("win_firewall_rule", "firewall", "'LocalPorts': '80'"),
        ("win_group", "groups", "'media'"),
        ("win_hostname", "registry", "['String', 'FOYER']"),
        ("win_optional_feature", "features", "'EnablePending'"),
        ("win_path", "registry", r"C:\\Exhibit']"),
        ("win_power_plan", "registry", "High performance"),
        ("win_regedit", "registry", "'Fullscreen': ['DWord', 1]"),
        ("win_scheduled_task", "tasks", "<Command>clean.exe</Command>"),
        ("win_service", "services", "'status': 'Running', 'startup': 'Automatic'"),
        ("win_timezone", "timezone", "Tokyo Standard Time"),
    ],
)
async def test_setting_is_made(bench, machine, name, subject, expected):
    machine.write(INI)
    machine["features"] = {"TelnetClient": "Disabled"}
    machine["services"] = {"player": {"status": "Stopped", "startup": "Manual"}}
    await follow(bench, name)
    assert expected in str(machine[subject])


async def test_shortcut_leads_to_the_program(bench, machine):
    await follow(bench, "win_shortcut", ("C:\\Exhibit\\", "%PUBLIC%/"))  # for .NET on Linux
    assert json.loads(files(machine)["Users/Public/Player.lnk"])["TargetPath"] == r"C:\player.exe"


async def test_package_and_chocolatey_run_their_installers(bench, machine, tmp_path):
    def install(request):
        if re.match(r'/i ".*player\.msi"', request["line"]):
            machine["registry"] |= {rf"{UNINSTALL}\{GUID}": MSI}
        elif request["line"].startswith("install vlc"):
            machine.write("C:/installed", b"vlc|3.0.0\n")
        return ExecResult()

    machine.write("C:/installed")
    machine.install("choco.exe", f"version=2.4.1{CHOCO}")
    bench.target.program = install
    for build in ("first", "the second"):
        (tmp_path / "player.msi").write_text(build)
        await follow(bench, "win_package", ("{PRODUCT-CODE}", GUID))
    await follow(bench, "win_chocolatey")
    assert len(bench.target.programs) == 3


async def test_reboot_always_or_after_a_new_name(bench, machine):
    (module, always), (_, if_needed) = examples("win_reboot")
    await bench.apply(module, **always)
    assert machine["boot"]["minute"] == 5
    assert not (await bench.check(module, **if_needed)).needs_change
    await follow(bench, "win_hostname")
    assert (await bench.check(module, **if_needed)).needs_change
