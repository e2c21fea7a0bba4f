"""An action with the folders of an Ansible role."""

import json
import platform
import shutil
import zipfile
from pathlib import Path

import pytest

from preflight.engine.preparation import prepare
from preflight.project.playbook.discovery import find_playbooks
from preflight.project.playbook.plugin_sources import SourceLookup
from preflight.request import Request
from tests.support.command import PLUGINS, environment, preflight
from tests.support.git_server import git_server
from tests.support.pages import files
from tests.support.roles import ansible, ansible_inventory, renders, role, writes
from tests.support.site import Site, sh


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path / "project")
    site.playbook({"uses": "kiosk"})
    return site


def apply_strictly(site, *flags):
    assert "warning" not in site.run("validate", "site.yml", "--strict", *flags)
    assert "warning" not in site.apply(*flags)


def guides_role(site):
    for name, text in files("docs/start/ansible.md"):
        site.write(name, text)
    ansible_inventory(site)
    site.write("host_vars/here.yml", f"{{signage_page: shop, signage_folder: {site.folder}/out}}")


def written(folder):
    return {file.name: (file.read_text(), file.stat().st_mode) for file in folder.iterdir()}


def test_role_of_the_guide_is_applied(site):
    guides_role(site)
    site.run("validate", "signage.yml", "--strict")
    assert "tasks 4 changed" in site.run("apply", "signage.yml")
    assert site.read("out/signage.conf") == "screen=here\nurl=https://example.org/shop\n"
    assert set(written(site.folder / "out")) == {"signage.conf", "logo.svg", "reload"}
    assert "tasks 3 ok, 1 skipped" in site.run("apply", "signage.yml")
    assert [path.name for path in find_playbooks(site.folder)] == ["signage.yml", "site.yml"]
    assert "ok; tasks 4" in site.run("validate", "roles/signage/action.yml")


@pytest.mark.parametrize(
    "texts",
    [
        {"main.yaml": "a: 1\nb: yes"},
        {"main.json": '{"a": 1, "b": true}'},
        {"main/1.yml": "a: 0\nb: on", "main/more/2.yaml": "a: 1", "main/empty.yml": "---\n# no\n"},
        {"main.yml": "---\na: 0\nb: true\na: 1\n", "other.yml": "a: 2"},
    ],
)
def test_defaults_are_read_as_in_ansible(site, texts):
    role(site, writes(site, "{{ a }} {{ b }}"), vars="---\n# vars file for kiosk\n")
    for name, text in texts.items():
        site.write(f"roles/kiosk/defaults/{name}", text)
    apply_strictly(site)
    assert site.read("out") == "1 true"


def test_variables_refer_to_each_other_and_to_facts_inputs_and_results(site):
    defaults = """
base: /srv
system: "{{ facts.os.family == ansible_system | lower }}"
greeting: "{{ word }} {{ said.stdout }}"
kind: "{% if wanted %}{{ from_play }}{% else %}no{% endif %}"
wanted: true
raw: !unsafe "{% if %}{{ x }}"
"""
    role(
        site,
        sh("printf you") | {"register": "said", "read_only": True},
        writes(
            site, "{{ [url, system, greeting, kind, raw] | join(' ') }}", when="wanted and base"
        ),
        defaults=defaults,
        inputs={"word": {"default": "hello"}},
    )
    call = {"uses": "kiosk", "with": {"base": "{{ base | default('/opt') }}/x"}}
    site.playbook(call, vars={"url": "{{ base }}/page", "from_play": "yes!"})
    apply_strictly(site)
    assert site.read("out") == "/opt/x/page true hello you yes! {% if %}{{ x }}"


def test_vars_beat_the_playbook_which_beats_the_defaults(site):
    task = writes(site, "{{ both }} {{ everywhere }} {{ preset }}")
    defaults = "{both: defaults, everywhere: defaults, preset: defaults}"
    role(site, task, defaults=defaults, vars="{both: vars, everywhere: vars}")
    site.playbook({"uses": "kiosk"}, vars={"everywhere": "play", "preset": "play"})
    site.apply()
    assert site.read("out") == "vars vars play"


def test_inputs_keep_their_rules(site):
    inputs = {"given": {}, "preset": {"default": "input"}, "open": {}, "unset": {}, "set": {}}
    task = writes(site, "{{ [given, preset, open, unset, mirror, set] | tojson }}")
    role(
        site, task, defaults="{open: default, preset: x}", vars="{given: x, set: x}", inputs=inputs
    )
    variables = {"mirror": "{{ unset | default('outside') }}", "set": "play"}
    site.playbook({"uses": "kiosk", "with": {"given": "with"}}, vars=variables)
    site.apply("-e", "given=flag")
    assert json.loads(site.read("out")) == ["with", "input", "default", None, "outside", "play"]


def test_override_keeps_the_type_and_the_other_keys_of_a_default(site):
    task = writes(site, "{{ port + 1 }} {{ player.volume + 1 }} {{ player.loop }}")
    role(site, task, defaults="{port: 80, player: {volume: 1, loop: true}}")
    site.edit("site.yml", '{"tasks"', '{"vars": {"ports": 1}, "tasks"')
    apply_strictly(site, "-e", "port=90", "-e", "player.volume=5")
    assert site.read("out") == "91 6 true"


def test_each_role_has_its_own_variables(site):
    role(site, writes(site, "{{ page }}", "one"), {"uses": "kiosk/part"}, defaults="page: a")
    role(site, renders(site, "page.j2", "part"), name="kiosk/part")
    site.write("roles/kiosk/templates/page.j2", "{{ page }}")
    role(site, writes(site, "{{ page }}", "two"), name="other", defaults="page: b")
    site.playbook({"uses": "kiosk"}, {"uses": "other"})
    apply_strictly(site)
    assert [site.read(name) for name in ("one", "part", "two")] == ["a", "a", "b"]
    site.playbook({"uses": "kiosk"}, writes(site, "{{ page }}"))
    assert "only the tasks of kiosk and the roles of its playbook see it" in site.apply(code=2)


def test_a_role_reads_the_variables_of_the_other_roles_of_its_playbook(site, tmp_path):
    role(site, name="common", defaults="{turn: 90, url: '{{ server }}/{{ page }}', page: a}")
    role(site, name="later", vars="server: cms")
    role(site, renders(site, "page.j2"), defaults="page: own")
    site.write("roles/kiosk/templates/page.j2", "{{ turn | default(0) }} {{ url }} {{ of_play }}")
    tasks = {"uses": "common"}, {"uses": "kiosk"}, {"uses": "later", "when": False}
    site.playbook(*tasks, vars={"of_play": "={{ turn }}"})
    apply_strictly(site)
    assert site.read("out") == "90 cms/own =90"

    site.run("stage", "site.yml", "--bundle-output-dir", str(tmp_path / "stick"))
    site.run("check", "site.yml", "--save", "seen.json")
    site.write("roles/later/vars/main.yml", "{server: cms, unread: 1}")
    assert "playbooks: 1 up to date" in site.run("status")
    site.edit("roles/common/defaults/main.yml", "90", "180")
    assert "playbooks: 1 to check" in site.run("status")
    assert preflight(site.folder, "apply", "--reviewed", "seen.json").code != 0
    site.apply("--processes", "2")
    assert site.read("out") == "180 cms/own =180"
    (bundle,) = (tmp_path / "stick").glob("*.zip")
    site.run("apply", "--bundle", str(bundle), "-t", "here")
    assert site.read("out") == "90 cms/own =90"


def test_other_roles_change_no_name_that_has_a_value(site):
    names = "of_play", "own", "open", "ansible_managed", "flag"
    role(site, name="other", vars=json.dumps(dict.fromkeys([*names, "free"], "other")))
    text = "{{ [" + ", ".join(names) + "] | tojson }}"
    called = {"uses": "plain"}
    role(
        site,
        writes(site, text),
        called,
        defaults="{own: own, via: '{{ free }}'}",
        inputs={"open": {}},
    )
    plain = writes(site, "{{ free | default('unset') }} {{ via }}", "plain")
    site.write("actions/plain/action.yml", json.dumps({"tasks": [plain]}))
    outside = writes(site, "{{ free | default('unset') }}", "outside")
    site.playbook({"uses": "other"}, {"uses": "kiosk"}, outside, vars={"of_play": "play"})
    site.apply("-e", "flag=e")
    assert json.loads(site.read("out")) == ["play", "own", None, "Ansible managed", "e"]
    assert (site.read("plain"), site.read("outside")) == ("unset other", "unset")


def test_roles_of_an_imported_playbook_are_those_of_another_play(site):
    role(site, name="other", defaults="turn: 90")
    role(site, writes(site, "{{ turn | default(0) }}"))
    site.write("hall.yml", "tasks: [{uses: other}]")
    site.playbook({"uses": "kiosk"}, **{"import": ["hall.yml"]})
    site.apply()
    assert site.read("out") == "0"


def test_secret_and_fact_of_another_role_are_available(site):
    site.run("secret", "identity", "generate", "--out", "key.txt")
    site.write("value", "rosebud-1941")
    site.run("secret", "encrypt", "wifi", "--from-file", "value", "--identity", "key.txt")
    role(site, name="common", defaults="{key: 'secret:wifi', system: '{{ ansible_system }}'}")
    role(site, sh(f"echo {{{{ key }}}} {{{{ system }}}} | tee {site.folder}/out"))
    site.playbook({"uses": "common"}, {"uses": "kiosk"})
    assert "rosebud-1941" not in site.apply("-v")
    assert site.read("out") == f"rosebud-1941 {platform.system()}\n"


def test_a_roles_variable_sees_the_results_of_a_part(site):
    def said(word):
        return sh(f"printf {word}") | {"register": "said", "read_only": True}

    call = {"uses": "kiosk/boot", "with": {"given": "{{ said.stdout }}"}}
    variables = "{line: '{{ said.stdout }}!', given: ''}"
    role(site, said("role"), call, writes(site, "{{ line }}", "after"), vars=variables)
    tasks = said("part"), writes(site, "{{ line }} {{ given }}"), {"uses": "kiosk/boot/inner"}
    role(site, *tasks, name="kiosk/boot", inputs={"given": {}})
    role(site, said("inner"), writes(site, "{{ line }}", "inner"), name="kiosk/boot/inner")
    apply_strictly(site)
    assert [site.read(name) for name in ("out", "inner", "after")] == [
        "part! role",
        "inner!",
        "role!",
    ]


def test_backslashes_keep_their_meaning_outside_roles(site):
    role(site, writes(site, "{{ path }}"), defaults=r"""path: '{{ "C:\\temp" }}'""")
    site.apply()
    assert site.read("out") == r"C:\\temp"
    move_to_actions(site)
    site.apply()
    assert site.read("out") == r"C:\temp"


def test_backslashes_of_a_role_are_literal_only_in_an_expression(site):
    value = r"""{% set path = "C:\\temp" %}{{ path }} {{ ["a", "b"] | join("\n") }}"""
    role(site, writes(site, "{{ paths[0] }}"), vars=f"paths:\n  - '{value}'")
    apply_strictly(site)
    assert site.read("out") == r"C:\temp a\nb"


def test_newline_in_double_quotes_of_yaml_is_a_newline(site):
    role(site, writes(site, "{{ films }}"), defaults=r"""films: "{{ ['a', 'b'] | join('\n') }}" """)
    apply_strictly(site)
    assert site.read("out") == "a\nb"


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


def test_advice_for_blockinfile_takes_over_the_block_of_ansible(site):
    site.playbook({"blockinfile": {"path": "/x", "block": "x"}})
    advice = " ".join(site.run("validate", "site.yml", code=2).split())
    marker = advice.partition("marker: '")[2].partition("'")[0]
    block = "# BEGIN ANSIBLE MANAGED BLOCK\n{}\n# END ANSIBLE MANAGED BLOCK\n"
    site.write("config.txt", block.format("cec=1"))
    edit = {"path": str(site.folder / "config.txt"), "block": "cec=0", "marker": marker}
    site.playbook({"file_line": edit})
    site.apply()
    assert site.read("config.txt") == block.format("cec=0")


@pytest.mark.full_for("preflight-vars")
@pytest.mark.parametrize("place", ["playbook", "preflight-vars"])
def test_secret_that_only_preflight_reads_leaves_ansible_its_password(site, place):
    task = renders(site, "wifi.j2")
    role(site, task, defaults="wifi_password: changeme")
    site.write("roles/kiosk/templates/wifi.j2", "psk={{ wifi_password }}")
    template = {"src": "wifi.j2", "dest": task["file"]["dest"]}
    site.write("roles/kiosk/tasks/main.yml", json.dumps([{"template": template}]))
    site.write("play.yml", "[{hosts: all, gather_facts: false, roles: [kiosk]}]")
    site.write("host_vars/here.yml", "wifi_password: for-ansible")
    ansible_inventory(site)
    if place == "playbook":
        site.playbook({"uses": "kiosk"}, vars={"wifi_password": "secret:wifi"})
    else:
        site.edit("preflight.yml", "vars_dir: .", "vars_dir: [., preflight-vars]")
        site.write("preflight-vars/host_vars/here.yml", "wifi_password: secret:wifi")
    site.write("value.txt", "for-preflight")
    site.run("secret", "identity", "generate", "--out", "key.txt")
    site.run("secret", "encrypt", "wifi", "--identity", "key.txt", "--from-file", "value.txt")

    assert "defaults/main.yml" not in site.run("validate", "site.yml")
    site.apply()
    assert site.read("out") == "psk=for-preflight"
    ansible(site, "play.yml")
    assert site.read("out") == "psk=for-ansible"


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


def test_a_file_beside_an_action_outside_roles_comes_first(site):
    role(site, renders(site, "page"), copies(site, "page"))
    for folder in ("", "templates/", "files/", "roles/kiosk/templates/", "roles/kiosk/files/"):
        site.write(f"{folder}page", "other")
    site.write("roles/kiosk/page", "beside")
    move_to_actions(site)
    apply_strictly(site)
    assert (site.read("out"), site.read("page.out")) == ("beside", "beside")


def inventory_named_hosts(site):
    site.write("hosts", "here ansible_connection=local password=rosebud\n")
    site.write("group_vars/all.yml", "key: rosebud")
    site.write("preflight.yml", "inventory: {hosts_file: hosts, vars_dir: .}  # rosebud")


@pytest.mark.parametrize(("place", "name"), [("actions", "hosts"), ("roles", "staging")])
def test_src_that_means_a_template_does_not_copy_an_inventory(site, place, name):
    inventory_named_hosts(site)
    site.write("staging", "an inventory that only Ansible reads")
    role(site, copies(site, name))
    site.write(f"roles/kiosk/templates/{name}", "own")
    if place == "actions":
        move_to_actions(site)
    for command in ("validate", "apply", "stage"):
        assert "write content_template instead of src" in site.run(command, "site.yml", code=2)
    playbook = prepare(Request(playbook=site.folder / "site.yml")).playbook
    of_plugin = SourceLookup(playbook.tasks[0].folders(playbook.path), site.folder)
    assert not of_plugin.find(name).exists()


@pytest.mark.full_for("copies-./hosts", "copies-{{ 'ho' ~ 'sts' }}", "renders-./hosts")
@pytest.mark.parametrize("name", ["hosts", "./hosts", "{{ 'ho' ~ 'sts' }}"])
@pytest.mark.parametrize("task", [copies, renders])
def test_a_role_that_lacks_its_file_does_not_send_the_inventory(site, task, name):
    inventory_named_hosts(site)
    step = task(site, name)
    step["file"]["dest"] = str(site.folder / "out")
    role(site, step)
    outcome = preflight(site.folder, "apply", "site.yml")
    assert outcome.code != 0
    assert site.read("out") is None
    if name == "hosts":
        assert "not mean the inventory: if you mean that, write ../../hosts" in outcome.err
    site.write(f"{'files' if task is copies else 'templates'}/hosts", "of the playbook")
    site.apply()
    assert site.read("out") == "of the playbook"
    role(site, task(site, "../../hosts"))
    site.apply()
    assert site.read("hosts.out" if task is copies else "out") == site.read("hosts")


def bundled(site, tmp_path):
    site.run("stage", "site.yml", "--bundle-output-dir", str(tmp_path / "stick"))
    (bundle,) = (tmp_path / "stick").glob("*.zip")
    with zipfile.ZipFile(bundle) as archive:
        own = (name for name in archive.namelist() if name.startswith("files/"))
        return bundle, b"".join(map(archive.read, own))


def test_a_playbooks_own_file_wins_over_the_inventory(site, tmp_path):
    inventory_named_hosts(site)
    site.playbook(copies(site, "hosts"))
    site.write("templates/hosts", "to render")
    assert "if you mean that, write ./hosts" in site.apply(code=2)
    site.write("files/hosts", "to copy")
    site.playbook(copies(site, "hosts"), renders(site, "hosts"))
    apply_strictly(site)
    assert (site.read("hosts.out"), site.read("out")) == ("to copy", "to render")
    bundle, content = bundled(site, tmp_path)
    assert b"rosebud" not in content
    site.write("hosts.out", "drifted")
    site.run("apply", "--bundle", str(bundle), "-t", "here")
    assert site.read("hosts.out") == "to copy"
    site.playbook(copies(site, "./hosts"))
    site.apply()
    assert site.read("hosts.out") == site.read("hosts")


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


def test_unrelated_folders_change_nothing(site):
    role(site, writes(site, "{{ page }}", when="page"))
    site.playbook({"uses": "kiosk"}, vars={"page": "a"})
    site.apply()
    site.run("check", "site.yml", "--save", "seen.json")
    site.write("roles/kiosk/defaults/main.yml", "{page: b, unused: '{{ lookup(1'}")
    site.write("roles/kiosk/vars/main.yml", "- a list for another program")
    assert "playbooks: 1 up to date" in site.run("status")
    assert "must be a map of variables" in site.run("apply", "--reviewed", "seen.json")
    assert site.read("out") == "a"


@pytest.mark.full_for("vars/main.yml")
@pytest.mark.parametrize(
    "name", ["defaults/main.yml", "vars/main.yml", "templates/page.j2", "files/logo"]
)
def test_review_and_status_notice_an_edit(site, name):
    logo = {"file": {"dest": str(site.folder / "copy"), "src": "logo"}, "when": "shown"}
    role(site, renders(site, "page.j2"), logo, defaults="page: old", vars="shown: old")
    site.write("roles/kiosk/templates/page.j2", "old {{ page }}")
    site.write("roles/kiosk/files/logo", "old")
    for namesake in ("page.j2", "logo"):
        site.write(namesake, "not the role's")
    site.apply()
    site.edit(f"roles/kiosk/{name}", "old", "reviewed")
    assert "playbooks: 1 to check" in site.run("status")
    site.write("copy", "drifted")
    site.run("check", "site.yml", "--save", "seen.json")
    site.edit(f"roles/kiosk/{name}", "reviewed", "later")
    refused = preflight(site.folder, "apply", "--reviewed", "seen.json")
    assert refused.code != 0
    assert "review" in refused.out + refused.err
    assert (site.read("out"), site.read("copy")) == ("old old", "drifted")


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


def test_only_a_roles_template_files_render_as_in_ansible(site, tmp_path):
    page = "{{ option }} {{ of_play }} {{ given }}\n{% if word %}{{ [flag] }}{% endif %}\n"
    inline = writes(site, "{{ option }}", "inline")
    tasks = renders(site, "page.j2"), inline, {"uses": "plain"}
    role(site, *tasks, defaults="{flag: yes, option: 'debug={{ flag }}', given: ''}")
    site.write("roles/kiosk/templates/page.j2", page)
    site.write("actions/plain/action.yml", json.dumps({"tasks": [renders(site, "page.j2", "b")]}))
    call = {"uses": "kiosk", "with": {"given": "={{ false }}"}}
    site.playbook(call, vars={"of_play": "={{ flag }}", "word": "no"})
    expected = ["debug=True =True =False\n[True]\n", "debug=true", "debug=true =true =false\n"]

    site.run("check", "site.yml", "--save", "seen.json")
    site.run("apply", "--reviewed", "seen.json")
    assert [site.read(name) for name in ("out", "inline", "b")] == expected

    site.run("stage", "site.yml", "--bundle-output-dir", str(tmp_path / "stick"))
    (bundle,) = (tmp_path / "stick").glob("*.zip")
    site.write("out", "drifted")
    site.run("apply", "--bundle", str(bundle), "-t", "here")
    assert [site.read(name) for name in ("out", "inline", "b")] == expected


def test_role_from_git_is_applied_and_bundled(site, tmp_path):
    contents = {
        "action.yml": json.dumps({"tasks": [renders(site, "page.j2")]}),
        "defaults/main.yml": "page: welcome",
        "templates/page.j2": "{{ page }}",
    }
    with git_server(tmp_path / "repositories") as server:
        server.configure(site.folder / "home")
        server.commit("org/kiosk", contents, "v1")
        site.playbook({"uses": f"{server.host}/org/kiosk@v1"})
        site.run("stage", "site.yml", "--bundle-output-dir", str(tmp_path / "stick"))
    site.apply()
    assert site.read("out") == "welcome"
    (bundle,) = (tmp_path / "stick").glob("*.zip")
    site.run("apply", "--bundle", str(bundle), "-t", "here", "-e", "page=shop")
    assert site.read("out") == "shop"
