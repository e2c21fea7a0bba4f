"""The expensive tests of ``../test_roles.py``."""

import itertools
import json
import shutil
import zipfile

import pytest

from preflight.engine.preparation import prepare
from preflight.project.playbook.discovery import find_playbooks
from preflight.project.playbook.plugin_sources import SourceLookup
from preflight.request import Request
from tests.e2e.playbooks.test_roles import bundled, copies, inventory_named_hosts, move_to_actions
from tests.e2e.playbooks.test_roles import site as site
from tests.support.command import preflight
from tests.support.git_server import git_server
from tests.support.pages import files
from tests.support.roles import ansible, ansible_inventory, renders, role, writes
from tests.support.site import Site, sh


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


def test_every_combination_of_places_and_the_guides_role_agree_with_ansible(site):
    paths = {
        "outer_defaults": "roles/outer/defaults/main.yml",
        "defaults": "roles/kiosk/defaults/main.yml",
        "group": "group_vars/all.yml",
        "host": "host_vars/here.yml",
        "outer_vars": "roles/outer/vars/main.yml",
        "vars": "roles/kiosk/vars/main.yml",
    }
    values = {place: {} for place in (*paths, "play", "extra")}
    lines = []
    for number, chosen in enumerate(itertools.product((False, True), repeat=len(values))):
        places = list(itertools.compress(values, chosen))
        for place in places:
            values[place][f"v{number}"] = place
        lines.append(f"{places} {{{{ v{number} | default('unset') }}}}")
        # The playbook's maps and -e are merged key by key, with or without a role.
        if len(places) == 2 and {"play", "extra"}.isdisjoint(places):
            for place in places:
                values[place][f"m{number}"] = {place: 1}
            lines.append(f"{places} {{{{ m{number} | join(',') }}}}")
    guides_role(site)  # it shares the run, since Ansible is slow to start
    values["host"]["signage_folder"] = str(site.folder / "signage")
    for place, path in paths.items():
        site.write(path, json.dumps(values[place]))
    site.write("roles/kiosk/templates/all.j2", "\n".join(lines) + "\n")
    template = {"template": {"src": "all.j2", "dest": str(site.folder / "theirs")}}
    site.write("roles/kiosk/tasks/main.yml", json.dumps([template]))
    site.write("roles/outer/tasks/main.yml", "[include_role: {name: kiosk}]")
    roles = ["outer", "signage"]
    play = {"hosts": "all", "gather_facts": False, "vars": values["play"], "roles": roles}
    site.write("play.yml", json.dumps([play]))
    role(site, renders(site, "all.j2"))
    role(site, {"uses": "kiosk"}, name="outer")
    site.playbook({"uses": "outer"}, {"uses": "signage"}, vars=values["play"])
    flags = [f"-e{name}={value}" for name, value in values["extra"].items()]

    ansible(site, "play.yml", "-e", json.dumps(values["extra"]))
    by_ansible = written(site.folder / "signage")
    shutil.rmtree(site.folder / "signage")
    site.apply(*flags)
    assert site.read("out").splitlines() == site.read("theirs").splitlines()
    assert written(site.folder / "signage") == by_ansible


def test_variable_file_with_a_mistake_stops_a_new_project(tmp_path):
    site = Site(tmp_path)
    (tmp_path / "preflight.yml").unlink()
    site.run("init")
    broken = "volume: 5\ntitle: Hall 2: Dinosaurs"
    role(site, writes(site, "{{ volume }}"), defaults="volume: 100", vars=broken)
    site.playbook({"uses": "kiosk"})
    assert "vars/main.yml:2" in site.run("validate", "site.yml", code=2)
    assert "vars/main.yml:2" in site.apply("-t", "local", code=2)
    assert site.read("out") is None


@pytest.mark.parametrize("place", ["roles", "actions"])
def test_order_of_the_search_is_the_same_in_a_run_and_in_a_bundle(site, tmp_path, place):
    folder = {"sync": {"src": "films", "dest": str(site.folder / "copy")}}
    tasks = renders(site, "both"), copies(site, "both"), copies(site, "templates/raw"), folder
    role(site, *tasks, copies(site, "old"), {"uses": "kiosk/part"})
    role(site, renders(site, "hosts", "hosts.out"), name="kiosk/part")
    names = "files/both templates/both templates/raw files/films/a files/old templates/hosts"
    for name in names.split():
        site.write(f"roles/kiosk/{name}", name)
    site.write("old", "project")
    site.write("hosts", "project")
    call = {"uses": "kiosk", "ignore_warnings": ["action_file_hidden"] * (place == "actions")}
    site.playbook(call, copies(site, "./hosts") | {"when": "facts.hostname == ''"})
    expected = {"out": "templates/both", "both.out": "files/both", "raw.out": "templates/raw"}
    expected |= {"copy/a": "files/films/a", "old.out": "files/old", "hosts.out": "templates/hosts"}
    if place == "actions":
        move_to_actions(site)
        expected |= {"old.out": "project", "hosts.out": "project"}
    apply_strictly(site)
    assert {name: site.read(name) for name in expected} == expected

    site.run("stage", "site.yml", "--bundle-output-dir", str(tmp_path / "stick"))
    (bundle,) = (tmp_path / "stick").glob("*.zip")
    with zipfile.ZipFile(bundle) as archive:
        assert (b"in_roles" in archive.read("plan.json")) == (place == "roles")
    for name in expected:
        site.write(name, "drifted")
    site.run("apply", "--bundle", str(bundle), "-t", "here")
    assert {name: site.read(name) for name in expected} == expected


def test_a_role_finds_each_file_where_ansible_does(site):
    ansible_inventory(site)
    names, ours, theirs = [], [], []
    for module, folder, task in (("copy", "files", copies), ("template", "templates", renders)):
        places = [f"roles/kiosk/{folder}", "roles/kiosk", f"roles/outer/{folder}", folder, "."]
        for first in range(len(places)):
            names.append(name := f"{module}{first}")
            for place in places[first:]:
                site.write(f"{place}/{name}", place)
            ours.append(
                copies(site, name) if task is copies else renders(site, name, f"{name}.out")
            )
            theirs.append({module: {"src": name, "dest": str(site.folder / f"{name}.theirs")}})
    role(site, *ours)
    role(site, {"uses": "kiosk"}, name="outer")
    site.write("roles/kiosk/tasks/main.yml", json.dumps(theirs))
    site.write("roles/outer/meta/main.yml", "dependencies: [kiosk]")
    site.write("play.yml", "[{hosts: all, gather_facts: false, roles: [outer]}]")
    site.playbook({"uses": "outer"})
    apply_strictly(site)
    ansible(site, "play.yml")
    assert {name: site.read(f"{name}.out") for name in names} == {
        name: site.read(f"{name}.theirs") for name in names
    }


def test_an_actions_own_file_wins_over_the_inventory(site, tmp_path):
    inventory_named_hosts(site)
    folder = {"sync": {"src": "group_vars", "dest": str(site.folder / "copy")}}
    first = sh("echo read") | {"register": "first", "read_only": True}
    explicit = {"file": {"src": "../../hosts", "dest": str(site.folder / "explicit")}}
    tasks = first, renders(site, "hosts"), copies(site, "preflight.yml"), folder, explicit
    role(site, *tasks)
    site.write("roles/kiosk/templates/hosts", "own {{ first.stdout }}")
    site.write("roles/kiosk/files/preflight.yml", "own")
    site.write("roles/kiosk/files/group_vars/all.yml", "own")
    move_to_actions(site)
    site.write("actions/backup/action.yml", json.dumps({"tasks": [copies(site, "hosts")]}))
    site.playbook({"uses": "kiosk"}, {"uses": "backup"})  # so the bundle has both files
    expected = {"out": "own read", "preflight.yml.out": "own", "copy/all.yml": "own"}
    expected |= dict.fromkeys(("hosts.out", "explicit"), site.read("hosts"))
    site.run("check", "site.yml", "--save", "seen.json")
    site.run("apply", "--reviewed", "seen.json")
    assert {name: site.read(name) for name in expected} == expected
    assert '"edited"' not in site.run("status", "--output", "json")
    site.edit("actions/kiosk/files/preflight.yml", "own", "later")
    assert '"edited"' in site.run("status", "--output", "json")
    expected["preflight.yml.out"] = "later"

    site.run("stage", "site.yml", "--bundle-output-dir", str(tmp_path / "stick"))
    (bundle,) = (tmp_path / "stick").glob("*.zip")
    for name in expected:
        site.write(name, "drifted")
    site.run("apply", "--bundle", str(bundle), "-t", "here")
    assert {name: site.read(name) for name in expected} == expected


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


def test_a_file_beside_an_action_outside_roles_comes_first(site):
    role(site, renders(site, "page"), copies(site, "page"))
    for folder in ("", "templates/", "files/", "roles/kiosk/templates/", "roles/kiosk/files/"):
        site.write(f"{folder}page", "other")
    site.write("roles/kiosk/page", "beside")
    move_to_actions(site)
    apply_strictly(site)
    assert (site.read("out"), site.read("page.out")) == ("beside", "beside")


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
