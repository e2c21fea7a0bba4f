"""The expensive tests of ``../ci/test_ansible.py``."""

import re

import pytest
import yaml

from preflight.modules import BUILTINS
from preflight.project.playbook.ansible import KEYWORD_HINTS, MODULE_HINTS
from preflight.templating.ansible_names import HINTS, NAMES
from tests.support.site import Site, sh
from tests.unit.preflight.project.playbook.ci.test_ansible import NAMED_BY_ITEM


@pytest.mark.parametrize("head", ["tasks:", "- hosts: all\n  tasks:"])
def test_each_module_gets_one_hint(tmp_path, head):
    expected = {
        "ansible.builtin.apt": "use 'system_package'",
        "template": "use 'file', as in {content_template: ",
        "win_shell": "use 'powershell'",
        "ansible.windows.win_service": "use 'service'",
        "community.windows.win_nssm": "preflight/windows-app",
        "community.windows.win_pagefile": "has no equivalent",
    }
    site = Site(tmp_path)
    site.write("site.yml", head + "".join(f"\n  - {name}: {{}}" for name in expected))
    lines = site.run("validate", "site.yml", code=2).splitlines()
    for index, hint in enumerate(expected.values()):
        (line,) = (line for line in lines if f"/tasks/{index}" in line)
        assert hint in line


def snippets(hints):
    return re.findall(r"`([^`]+)`", " ".join(dict.fromkeys(hints.values())))


def test_hints_for_modules_and_keywords_give_valid_tasks(tmp_path):
    tasks = [yaml.safe_load(text) for text in snippets(MODULE_HINTS)]
    keywords = map(yaml.safe_load, snippets(KEYWORD_HINTS))
    tasks += [keys if "module" in keys else sh("true") | keys for keys in keywords]
    assert len(tasks) > 10
    site = Site(tmp_path)
    site.edit("preflight.yml", '"hosts"', '"groups": {"NAME": {}}, "hosts"')
    site.edit("preflight.yml", '"transport"', '"groups": ["NAME"], "transport"')
    for source in ("player.asc", "player.list", "base.yml", "setup.yml", "roles/NAME/README"):
        site.write(source, "")
    loops = {"videos": {"day": 1}, "folders": ["a"], "users": [{"files": ["a"]}]}
    site.playbook(*tasks, vars={**loops, "nas_password": "{{ env.NAS }}"})
    site.run("validate", "site.yml", "--strict")


def test_hint_for_with_dict_gives_keys_and_values(tmp_path):
    (loop,) = snippets({"": KEYWORD_HINTS["with_dict"]})
    task = {"debug": {"msg": "{{ item.key }} is {{ item.value }}"}, **yaml.safe_load(loop)}
    site = Site(tmp_path)
    site.playbook(task, vars={"videos": {"day": 1}})
    assert "day is 1" in site.apply()


def test_hint_for_with_subelements_gives_the_pairs(tmp_path):
    (loop,) = snippets({"": KEYWORD_HINTS["with_subelements"]})
    task = {"file": {"dest": f"{tmp_path}/{{{{ item.0.name }}}}-{{{{ item.1 }}}}", "content": ""}}
    users = [{"name": "a", "files": ["x", "y"]}, {"name": "b", "files": ["x", "Y"]}]
    site = Site(tmp_path)
    site.playbook(task | yaml.safe_load(loop), vars={"users": users})
    site.apply()
    assert {path.name for path in tmp_path.glob("?-?")} == {"a-x", "a-y", "b-x", "b-Y"}


def test_hints_for_variables_have_values(tmp_path):
    site = Site(tmp_path)
    hints = HINTS | {name: entry.hint for name, entry in NAMES.items()}
    site.playbook({"assert": {"that": [f"({it}) is defined" for it in snippets(hints)]}})
    site.apply()


@pytest.mark.parametrize(
    ("task", "hint"),
    [
        ("system_package: {name: mpv}", "packages: [mpv"),
        ("file: {dest: a, content: b, validate: visudo -cf %s}", 'write [visudo, -cf, "%s"]'),
        ("shell: {cmd: a, unless: a | b}", "write each argument as an entry"),
        ("user: {name: a, groups: 'video, Power Users'}", "write [video, Power Users]"),
        ("user: {name: a, password_lock: true}", 'password_hash: "!"'),
        ("user: {name: a, createhome: yes}", "only if you set 'home'"),
        ("user: {name: a, create_home: no}", "only a system account"),
        ("user: {name: a, groups: [b], groups_action: replace}", "only_groups: true"),
        ("user: {name: a, user_cannot_change_password: true}", "/passwordchg:no"),
        ("archive: {src: a, dest: b, delete_archive: true}", "later runs compare"),
        ("service: {name: a, startup_type: delayed}", "start= delayed-auto"),
        ("chocolatey_package: {packages: [a, {id: b, ensure: latest}]}", "raise the version"),
        ("debug: {msg: '{{ 1 | json_query }}'}", "write selectattr"),
        ("directory: {name: /a}", "did you mean 'path'"),
        ("shell: echo hi", "write {script: …}"),
        ("debug: msg=hi", "instead of key=value"),
        ("shell: {cmd: a}, args: {creates: /a}", "the module's own map"),
        ("debug: {msg: a}, with_nested: [a, b]", "write `for_each: [a, b]`"),
        ("debug: {msg: a}, with_first_found: [a]", "cannot search for a file"),
        ("service: {name: a, scope: user}", "without a become user"),
        ("service: {name: a}, become_user: a", "a 'service' task needs root"),
        ("sync: {src: /a, dest: /b}, delegate_to: a", "write 'remote_src'"),
        ("apt: {name: a}", "leaves out recommended packages"),
        ("system_package: {upgrade: dist}", "write `upgrade: full`"),
        ("system_package: {upgrade: safe}", "write `upgrade: true`"),
        ("system_package: {packages: [a], install_recommends: true}", "`recommends: true`"),
        ("pause: {seconds: 1}", "cmd: sleep"),
        ("meta: reset_connection", "remove it: tasks with 'become' get new groups"),
        ("ansible.builtin.meta: reset_connection", "'preflight help reset_connection'"),
        ("meta: end_host", "give the remaining tasks a 'when'"),
        ("apt_repository: {repo: a}", "/etc/apt/sources.list.d"),
        ("apt_repository: {repo: a}", "[signed-by=PATH]"),
        ("apt_key: {url: a}", "dest: /etc/apt/trusted.gpg.d/player.asc"),
        ("local_action: wait_for host=a", "'reboot' waits itself"),
        ("directory: {path: /a, recurse: true}", "chown -R"),
        ("directory: {path: /a, recurse: true}", "'unless'"),
        ("debug: {msg: \"{{ lookup('env', 'A') }}\"}", '-e NAME="$NAME"'),
        ("debug: {msg: a}, notify: b", "list the handler as a later task"),
        ("file: {path: /a, owner: a}", "for a folder, use the module 'directory'"),
        ("ufw: {state: reloaded}", "[reload]"),
        ("ufw: {state: enabled}", "args: [--force, enable]"),
        ("shell: {cmd: reboot}, async: 1", "use the module 'reboot'"),
        ("debug: {msg: \"{{ lookup('file', 'a') }}\"}", "send a file with 'src'"),
        ("debug: {msg: '{{ 60 | random }}'}", "a change in every run"),
        ("debug: {msg: '{{ 1 | password_hash }}'}", "password: secret:NAME"),
        ("debug: {msg: '{{ 1 | version(2) }}'}", "write A is version"),
        ("file: {src: a, dest: b, remote_src: true}", "move the path from src"),
        ("package: {packages: [{product_id: {AB-1}}]}", "in quotes"),
        ("package: {arguments: /S}", "args: [/S]"),
        ("timezone: {timezone: UTC}", "keep its value"),
        ("debug: {var: ansible_pkg_mgr}", "write `facts.os.package_manager`"),
        ("debug: {msg: a}, tags: [a], tags: [b]", "merge the two"),
        ("file: {dest: a, mode: u=rw,go=r}", "put a mode with commas in quotes"),
        ("modprobe: {name: a}", "has no equivalent"),
        ("ansible.posix.mount: {path: a}", "'preflight help mount'"),
        ("community.general.ini_file: {path: a}", "use 'file_key'"),
        ("shell: {cmd: a}, environment: {A: b}", "the param 'env'"),
        ("command: a, environment: {A: b}", "the param 'env'"),
        ("file: {src: a, dest: b, remote_src: yes}", "move the path from src"),
        ("archive: {src: a, dest: b, remote_src: no}", "not yes or no; remove it"),
        ("file: {src: a, dest: b, mode: preserve}", "write the source's mode"),
        ("sync: {src: a, dest: b, mode: preserve}", "a new file gets 0644"),
        ("user: {name: a, update_password: on_create}", "to set it only once"),
        ("firewall_rule: {name: a, rule: limit}", "no rate limit"),
        ("reboot: ", "as in {condition: always}"),
        ("debug: {var: play_hosts}", "or another group"),
    ],
)
def test_hint_keeps_the_meaning(tmp_path, task, hint):
    site = Site(tmp_path)
    site.write("site.yml", f"tasks: [{{{task}}}]")
    assert hint in site.run("validate", "site.yml", code=2)


@pytest.mark.parametrize(
    ("task", "hint"),
    [
        ("file: {path: /a, state: directory, recurse: true}", "use the module 'directory'"),
        ("file: {src: /a, path: /b, state: link, force: true}", "use the module 'symlink'"),
        ("local_action: stat path=/a", "use another playbook"),
        ("package: {name: a, state: present}", "leaves out recommended packages"),
        ("make: {chdir: /a}", "unknown key 'make': no built-in module has this name"),
    ],
)
def test_wrong_module_is_one_error(tmp_path, task, hint):
    site = Site(tmp_path)
    site.write("site.yml", f"tasks: [{{{task}}}]")
    output = site.run("validate", "site.yml", code=2)
    assert hint in output
    assert output.count("site.yml:1:") == 1


@pytest.mark.parametrize(
    ("params", "ending"),
    [
        ({"src": "files/sound.conf"}, ", as in {}/sound.conf"),
        ({"content_template": "motd.j2"}, ", as in {}/motd "),
        ({"content": "a"}, ""),
        ({"mode": "0755"}, ", or use the 'directory' module for the folder's permissions"),
    ],
)
def test_folder_as_dest_asks_for_the_name(tmp_path, params, ending):
    site = Site(tmp_path)
    site.write("files/sound.conf", "a")
    site.write("motd.j2", "a")
    site.playbook({"file": {"dest": str(tmp_path), **params}})
    output = " ".join(site.apply(code=1).split())
    assert f"add the file's name to dest{ending.format(tmp_path)}" in output
    assert "remove" not in output


def test_hint_for_the_date_keeps_a_template_working(tmp_path):
    site = Site(tmp_path)
    variable = HINTS["ansible_date_time"].partition("the variable ")[2]
    today = sh("echo 2030-01-02") | {"read_only": True, "register": "today"}
    site.write("motd.j2", "{{ ansible_date_time.date }}")
    motd = {"file": {"content_template": "motd.j2", "dest": str(tmp_path / "motd")}}
    site.playbook(today, motd, vars=yaml.safe_load(variable))
    site.apply()
    assert (tmp_path / "motd").read_text().strip() == "2030-01-02"


def test_omit_is_reported_before_the_run(tmp_path):
    site = Site(tmp_path)
    site.playbook(sh("true", creates="{{ marker | default(omit) }}"))
    assert "omit is only defined in Ansible: write `none`" in site.run(
        "validate", "site.yml", "--strict", code=2
    )
    site.playbook(sh("true", creates="{{ marker | default(none) }}"))
    site.apply()


def test_field_of_an_ansible_result_is_reported(tmp_path):
    site = Site(tmp_path)
    first = {"directory": {"path": "/a"}, "register": "made"}
    site.playbook(first, sh("true") | {"when": "made.reboot_required | default(false)"})
    assert "condition: if_needed" in site.run("validate", "site.yml", "--strict", code=2)
    site.edit("site.yml", "reboot_required", "changed")
    site.run("validate", "site.yml", "--strict")


def test_hint_for_async_overlaps_tasks_and_limits_their_time(tmp_path):
    background, limit = snippets({"": KEYWORD_HINTS["async"]})
    site = Site(tmp_path)
    waiting = sh("until rm next; do sleep 0.05; done")
    site.playbook(waiting | yaml.safe_load(background) | {"timeout": "30s"}, sh("touch next"))
    site.apply()
    site.playbook(waiting | yaml.safe_load(limit.replace("10m", "100ms")))
    assert "timeout" in site.apply(code=1)


@pytest.mark.parametrize(
    ("module", "text"),
    [
        ("sysctl", "sysctl -w"),
        ("locale_gen", "locale-gen"),
        ("mount", "fstab"),
        ("apt", "recommends: true"),
        ("include_vars", "kiosk_browsers"),
    ],
)
def test_hint_leads_to_its_recipe(tmp_path, module, text):
    (topic,) = re.findall(r"'preflight help ([\w ]+)'", MODULE_HINTS[module])
    assert text in Site(tmp_path).run("help", *topic.split())


@pytest.mark.parametrize("name", ["acl", "ansible.posix.acl"])
def test_linux_acl_gets_no_recipe_for_windows(tmp_path, name):
    site = Site(tmp_path)
    site.playbook({name: {"path": "/srv/films", "entity": "anna", "etype": "user"}})
    output = site.run("validate", "site.yml", code=2)
    assert f"module: ansible, params: {{module: {name}," in output
    assert "C:" not in output


@pytest.mark.parametrize(
    ("name", "is_typo"), [("kiosk_browser_command", False), ("kiosk_browser_chorme_bn", True)]
)
def test_common_prefix_is_not_enough_for_a_suggestion(tmp_path, name, is_typo):
    site = Site(tmp_path)
    site.playbook({"debug": {"var": name}}, vars={"kiosk_browser_chrome_bin": "a"})
    assert ("did you mean" in site.run("validate", "site.yml", code=2)) == is_typo


def test_hint_for_ini_file_edits_only_its_section(tmp_path):
    site = Site(tmp_path)
    params = yaml.safe_load(BUILTINS["file_key"].ansible["ini_file"])
    site.playbook({"file_key": params | {"path": "app.ini"}})
    for old in ("", "width=1\n"):
        site.write("app.ini", f"[icon]\nwidth=2\n[screen]\n{old}[logo]\nwidth=3\n")
        site.apply()
        assert site.read("app.ini") == "[icon]\nwidth=2\n[screen]\nwidth=800\n[logo]\nwidth=3\n"


@pytest.mark.parametrize(
    ("task", "is_told"),
    [
        ("ansible.builtin.user: {name: pi, groups: pi}", True),
        ("user: name=pi groups=pi", True),
        ("user: {name: pi, groups: pi}", True),
        ("user: {name: pi, groups: [pi], state: present}", True),
        ("user: name=pi groups=pi append=yes", False),
        ("user: {name: pi, groups: pi, only_groups: true}", False),
        ("user: {name: pi, state: present}", False),
        ("ansible.builtin.user: {name: pi, shell: /bin/bash}", False),
        ("ansible.builtin.user: {name: pi, groups: pi, append: yes}", False),
        ("ansible.builtin.user: {name: pi, groups: pi, append: '{{ keep }}'}", False),
        ("ansible.builtin.user: {name: pi, groups: pi, append: no}", True),
        ("ansible.builtin.user: name=pi groups=pi append=false", True),
        ("ansible.builtin.user: {name: pi, groups: null}", False),
        ("win_user: {name: pi}", False),
        ("win_user: {name: pi, groups: [Users]}", True),
        ("win_user: {name: pi, groups: [Users], groups_action: replace}", True),
        ("win_user: {name: pi, groups: [Users], groups_action: add}", False),
    ],
)
def test_advice_for_groups_without_append_names_the_other_groups(tmp_path, task, is_told):
    site = Site(tmp_path)
    for playbook in (f"tasks: [{{{task}}}]", f"- tasks: [{{{task}}}]"):
        site.write("site.yml", playbook)
        output = site.run("validate", "site.yml", code=2)
        if playbook.startswith("tasks") or not task.startswith("user"):
            assert ("from its other groups" in output) == is_told
            assert ("only_groups" in output) == is_told


@pytest.mark.parametrize(
    ("task", "harm"),
    [
        ("user: {name: a, append: false}", "only_groups"),
        ("user: {name: a, groups_action: replace}", "only_groups"),
        ("user: {name: a, remove: false}", "remove_home"),
        ("user: {name: a, password_lock: no}", "password_hash"),
        ("cron: {name: a, job: b, schedule: '@daily', disabled: false}", "absent"),
        ("service: {name: a, masked: false}", "stopped"),
        ("directory: {path: /a, recurse: false}", "chmod"),
        ("file_line: {path: /a, line: b, firstmatch: false}", "match: first"),
    ],
)
def test_advice_for_a_switch_does_not_turn_it_on(tmp_path, task, harm):
    site = Site(tmp_path)
    site.write("site.yml", f"tasks: [{{{task}}}]")
    output = site.run("validate", "site.yml", code=2)
    assert "remove it" in output
    assert harm not in output


def test_advice_for_lineinfile_keeps_a_missing_file_missing(tmp_path):
    site = Site(tmp_path)
    for module in ("lineinfile", "blockinfile", "win_lineinfile"):
        site.write("site.yml", f"tasks: [{module}: {{path: a}}]")
        assert "add 'create: false'" in site.run("validate", "site.yml", code=2)
    site.playbook({"file_line": {"path": "a", "line": "b", "create": False}})
    site.apply(code=1)
    assert site.read("a") is None


def test_field_of_an_ansible_result_in_a_param_is_reported(tmp_path):
    site = Site(tmp_path)
    first = {"directory": {"path": "a"}, "register": "made"}
    site.playbook(first, {"debug": {"msg": "{{ made.path }}"}})
    assert "made has no field path" in site.run("validate", "site.yml")
    assert "the result has only changed, failed, skipped" in " ".join(site.apply(code=1).split())
    guarded = "{{ made.path | default('') }} {{ made.path if made.path is defined else '' }}"
    site.playbook(first, {"debug": {"msg": guarded + " {{ made.changed }}"}})
    site.run("validate", "site.yml", "--strict")


def test_hint_for_with_items_loops_over_a_variable(tmp_path):
    _, loop = snippets({"": KEYWORD_HINTS["with_items"]})
    site = Site(tmp_path)
    task = {"debug": {"msg": "<{{ item }}>"}, **yaml.safe_load(loop)}
    site.playbook(task, vars={"folders": ["a", "b"]})
    assert "<b>" in site.apply()


def test_hint_for_insertafter_adds_the_line_after_the_last_match(tmp_path):
    (anchor,) = snippets({"": BUILTINS["file_line"].param_hints["insertafter"]})
    site = Site(tmp_path)
    site.write("sudoers", "Defaults a\nDefaults b\nroot\n")
    params = {"path": "sudoers", "line": "new"}
    site.playbook({"file_line": params | {"after": "Defaults"}})
    assert "must match a whole line" in " ".join(site.apply(code=1).split())
    site.playbook({"file_line": params | yaml.safe_load(anchor)})
    site.apply()
    assert site.read("sudoers") == "Defaults a\nDefaults b\nnew\nroot\n"


@pytest.mark.parametrize("condition", [{}, {"when": "dirs is defined"}, {"when": False}])
def test_loop_var_in_a_name_is_refused_before_the_run(tmp_path, condition):
    site = Site(tmp_path)
    site.playbook(NAMED_BY_ITEM | condition, vars={"dirs": ["a"]})
    for output in (site.run("validate", "site.yml", code=2), site.apply(code=2)):
        assert "d is not available here" in output
        assert "add it to vars" not in output
