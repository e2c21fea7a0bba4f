"""An action with the folders of an Ansible role."""

import json
import platform
import shutil
import zipfile
from pathlib import Path

import pytest

from preflight.engine.preparation import prepare
from preflight.project.playbook.plugin_sources import SourceLookup
from preflight.request import Request
from tests.support.command import PLUGINS, environment, preflight
from tests.support.roles import ansible_inventory, renders, role, writes
from tests.support.site import Site, sh


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path / "project")
    site.playbook({"uses": "kiosk"})
    return site


def test_secret_and_fact_of_another_role_are_available(site):
    site.run("secret", "identity", "generate", "--out", "key.txt")
    site.write("value", "rosebud-1941")
    site.run("secret", "encrypt", "wifi", "--from-file", "value", "--identity", "key.txt")
    role(site, name="common", defaults="{key: 'secret:wifi', system: '{{ ansible_system }}'}")
    role(site, sh(f"echo {{{{ key }}}} {{{{ system }}}} | tee {site.folder}/out"))
    site.playbook({"uses": "common"}, {"uses": "kiosk"})
    assert "rosebud-1941" not in site.apply("-v")
    assert site.read("out") == f"rosebud-1941 {platform.system()}\n"


def test_password_in_defaults_is_reported_only_while_a_target_uses_it(site):
    role(site, writes(site, "x"), defaults="smtp_password: admin")
    ansible_inventory(site)
    site.write("hosts.ini", "here ansible_connection=local\nthere ansible_connection=local\n")
    site.write("host_vars/here.yml", "smtp_password: ''")
    # Not in the playbook, whose variables would replace the password of here.
    assert "secret:NAME in a file that Ansible does not read" in site.run("validate", "site.yml")
    site.write("host_vars/there.yml", "smtp_password: ''")
    site.run("validate", "site.yml", "--strict")
    site.write(
        "roles/kiosk/vars/main.yml", "smtp_password: admin"
    )  # the inventory cannot override it
    warning = site.run("validate", "site.yml", "--strict", code=2)
    assert "vars/main.yml:1" in warning
    assert "unless Ansible reads this file too" in warning


def test_mistakes_are_explained(site):
    site.write("roles/kiosk/tasks/main.yml", "[]")
    assert "write the role's tasks in " in site.apply(code=2)
    role(site, writes(site, "{{ url }} {{ pagee }}"), defaults="{page: a, url: '{{ server }}'}")
    output = site.apply(code=2)
    assert "vars.server is not defined" in output
    assert "vars.pagee is not defined; did you mean 'page'?" in output
    site.edit("roles/kiosk/defaults/main.yml", "}}'}", "}}'")
    (error,) = (line for line in site.apply(code=2).splitlines() if "is not defined" in line)
    assert "/kiosk/defaults/main.yml:" in error
    assert "the action gets no variables from this file" in error
    role(site, name="kiosk")
    role(site, writes(site, "{{ page }}"), name="other")
    site.playbook({"uses": "kiosk"}, {"uses": "other"})
    assert "vars.page is not defined, and " in site.apply(code=2)


def copies(site, name, **keys):
    return {"file": {"dest": str(site.folder / f"{Path(name).name}.out"), "src": name}, **keys}


def move_to_actions(site):
    (site.folder / "roles").rename(site.folder / "actions")


def inventory_named_hosts(site):
    site.write("hosts", "here ansible_connection=local password=rosebud\n")
    site.write("group_vars/all.yml", "key: rosebud")
    site.write("preflight.yml", "inventory: {hosts_file: hosts, vars_dir: .}  # rosebud")


def bundled(site, tmp_path):
    site.run("stage", "site.yml", "--bundle-output-dir", str(tmp_path / "stick"))
    (bundle,) = (tmp_path / "stick").glob("*.zip")
    with zipfile.ZipFile(bundle) as archive:
        own = (name for name in archive.namelist() if name.startswith("files/"))
        return bundle, b"".join(map(archive.read, own))


def test_a_playbook_in_a_subfolder_does_not_take_the_inventory_for_its_file(site):
    inventory_named_hosts(site)
    site.write("rooms/lobby.yml", json.dumps({"tasks": [copies(site, "hosts")]}))
    site.write("rooms/files/hosts", "to copy")
    assert "does not mean the inventory" in site.run("apply", "rooms/lobby.yml", code=2)
    assert site.read("hosts.out") is None


def test_bundle_takes_no_inventory_for_a_plugins_param(site, tmp_path):
    inventory_named_hosts(site)
    plugin = "preflight-plugin-marker_file"
    site.write(f"plugins/{plugin}", (PLUGINS / plugin).read_text()).chmod(0o755)
    task = {"module": "marker_file", "params": {"path": "/marker", "content": "hosts"}}
    role(site, task | {"ignore_warnings": ["plugin_path_undeclared"]})
    site.write("roles/kiosk/files/hosts", "the role's own")
    _, content = bundled(site, tmp_path)
    assert b"the role's own" in content
    assert b"rosebud" not in content


def test_src_does_not_copy_a_template(site):
    hint = "write content_template instead of src, or `src: templates/smb.j2` to copy it as it is"
    site.write("roles/kiosk/templates/smb.j2", "{{ share }}")
    site.write("smb.j2.out", "works")
    role(site, copies(site, "smb.j2"))
    assert hint in site.run("validate", "site.yml", code=2)
    role(site, copies(site, "smb.j2", when="facts.hostname != ''"))
    assert hint in site.run("validate", "site.yml")
    assert hint in site.run("stage", "site.yml")
    assert hint in site.apply(code=1)
    assert site.read("smb.j2.out") == "works"


def test_mistakes_about_a_template_are_found_by_validate(site):
    template = site.write("roles/kiosk/templates/autostart", "{{ kiosk_ulr }}")
    role(site, renders(site, "autostrat"), renders(site, "autostart", "b"), defaults="kiosk_url: a")
    output = site.run("validate", "site.yml", code=2)
    assert f"looked for {template.parent / 'autostrat'}" in output
    assert "autostart:1: vars.kiosk_ulr is not defined; did you mean 'kiosk_url'?" in output


def test_plugin_searches_files_in_the_same_order(site, tmp_path):
    def find(name):
        task = prepare(Request(playbook=site.folder / "site.yml")).playbook.tasks[0]
        return SourceLookup(task.folders(site.folder / "site.yml"), tmp_path).find(name)

    role(site, sh("true"))
    in_role = site.write("roles/kiosk/files/a", "")
    site.write("roles/kiosk/templates/b", "")
    (tmp_path / "a").touch()
    assert find("a") == in_role
    assert not find("b").exists()
    move_to_actions(site)
    assert find("a") == tmp_path / "a"  # where the plugin runs
    (tmp_path / "a").unlink()
    assert find("a") == site.folder / "actions/kiosk/files/a"


def test_bundle_has_what_the_role_uses_and_masks_its_secret(site, tmp_path):
    site.run("secret", "identity", "generate", "--out", "key.txt")
    site.write("value", "rosebud-1941")
    site.run("secret", "encrypt", "wifi", "--from-file", "value", "--identity", "key.txt")
    defaults = "{key: 'secret:wifi', url: '{{ server }}/{{ page }}', page: a, unused: never-told}"
    task = renders(site, "page.j2")
    task["file"]["mode"] = "0600"
    role(site, task, sh(f"cat {site.folder}/out"), defaults=defaults, vars="{one: 1, two: 1}")
    site.write("roles/kiosk/templates/page.j2", "{{ url }} {{ key }} {{ one }}{{ two }}")
    site.playbook({"uses": "kiosk"}, vars={"server": "cms"})
    assert "rosebud-1941" not in site.apply("-v")

    site.run("stage", "site.yml", "-e", "one=2", "--bundle-output-dir", str(tmp_path / "stick"))
    (bundle,) = (tmp_path / "stick").glob("*.zip")
    with zipfile.ZipFile(bundle) as archive:
        assert b"never-told" not in archive.read("plan.json")
    shutil.rmtree(site.folder / "roles")
    flags = "--bundle", str(bundle), "-t", "here", "-e", "two=3", "-v"
    env = environment(site.folder, PREFLIGHT_AGE_IDENTITY=site.read("key.txt"))
    applied = preflight(site.folder, "apply", *flags, env=env)
    assert applied.code == 0, applied.err
    assert "rosebud-1941" not in applied.out
    assert site.read("out") == "cms/a rosebud-1941 23"
