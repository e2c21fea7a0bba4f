"""The expensive tests of ``../test_running.py``."""

from pathlib import Path

import pytest

from tests.e2e.ansible.test_running import whoami
from tests.support.ansible_site import FIRST_TASK_S


def write(name, content, **keys):
    return {"name": f"Write {name}", "copy": {"dest": f"THERE/{name}", "content": content}, **keys}


def test_one_module_registers_its_result(site):
    later = {"file": {"dest": "THERE/copy", "content": "{{ echoed.data.stdout }}"}}
    arguments = {"argv": ["echo", "{{ '{{ 6*7 }}' }}"]}
    site.task(later, keys={"register": "echoed"}, module="ansible.builtin.command", args=arguments)
    site.results()
    assert site.made() == {"copy": "{{ 6*7 }}"}
    assert site.lines()[-1] == "{{ 6*7 }}"


def test_roles_share_their_facts_and_the_folder_of_the_playbook(site):
    site.write("roles/first/tasks/main.yml", [{"set_fact": {"found": "{{ name }} {{ port }}"}}])
    fetch = {"fetch": {"src": "THERE/found", "dest": "fetched", "flat": True}}
    site.write(
        "roles/second/tasks/main.yml", [write("found", "{{ found }} {{ playbook_dir }}"), fetch]
    )
    site.task(roles=["first", "second"], vars={"name": "a keyword", "port": 80})
    site.results()
    assert (site.folder / "fetched").read_text() == f"a keyword 80 {site.folder}"


def test_a_task_file_renders_its_own_loop_items_and_gathers_facts(site):
    del site.env["ANSIBLE_GATHERING"]
    content = "{{ item }} {{ word }} {{ ansible_facts.user_id }}"
    site.write("steps.yml", [write("{{ item }}", content, loop=["a", "b"])])
    site.task(tasks="steps.yml", vars={"word": "for"})
    site.results()
    assert site.made() == {"a": "a for free", "b": "b for free"}


def test_a_playbook_runs_for_the_target_with_ansibles_inventory_and_settings(site):
    site.ansible_inventory("[screens]\nlobby\nhall\n[servers]\ncms colour=red")
    site.write("group_vars/screens.yml", {"size": "large"})
    site.write(
        "ansible.cfg", "[defaults]\nroles_path=galaxy\nstdout_callback=minimal\nstrategy=free\n"
    )
    content = "{{ groups.screens | join(',') }} {{ hostvars.cms.colour }} {{ size }} {{ word }}"
    site.write("galaxy/web/tasks/main.yml", [write("{{ inventory_hostname }}", content)])
    plays = [
        {"hosts": "screens", "vars": {"word": "old"}, "roles": ["web"]},
        {"hosts": "servers", "tasks": [write("server", "wrong")]},
    ]
    site.write("old.yml", plays)
    site.task(playbook="old.yml", vars={"word": "new"})
    site.results("apply", "-t", "lobby")
    assert site.made() == {"lobby": "lobby,hall red large new"}


@pytest.mark.parametrize("command", ["check", "apply"])
def test_a_playbook_without_a_play_for_the_target_is_skipped(site, command):
    site.ansible_inventory("[screens]\nlobby\n[servers]\ncms")
    site.write("old.yml", [{"hosts": "servers", "tasks": [write("server", "wrong")]}])
    site.task(playbook="old.yml")
    (task,) = site.results(command, "-t", "lobby")
    assert task["status"] == "skipped"
    assert "the playbook has no tasks for lobby" in task["message"]


def test_become_is_the_default_of_a_roles_tasks(site):
    site.sudo_asks()
    site.role(
        whoami("root"), whoami("login", become=False), write("file", "x"), keys={"become": True}
    )
    site.results()
    assert site.made() == {"root": "root asks\n", "login": "asks \n", "file": "x"}
    assert (site.there / "file").stat().st_uid == 0


def test_ansibles_own_become_works_without_a_password_or_says_what_to_add(site):
    site.role(whoami("root", become=True))
    site.results()
    assert site.made() == {"root": "root free\n"}
    site.sudo_asks()
    assert "add `become: true` to preflight's task" in site.results(code=1)[0]["error"]


def test_local_tasks_run_on_the_controller(site):
    local = "echo $OUTSIDE > THERE/"
    site.role(
        {"shell": f"{local}delegated", "delegate_to": "localhost"},
        {"shell": f"{local}connection", "connection": "local"},
        {"shell": f"{local}itself", "delegate_to": "{{ inventory_hostname }}"},
    )
    site.results()
    here = f"{site.outside}\n"
    assert site.made() == {"delegated": here, "connection": here, "itself": "\n"}


def test_reset_connection_gives_the_login_its_new_groups(site):
    groups = {"raw": "id -Gn >> THERE/groups"}
    join = {"command": "gpasswd -a free plain", "become": True}
    leave = {"command": "gpasswd -d free plain", "become": True}
    site.role({"block": [join, groups, {"meta": "reset_connection"}, groups], "always": [leave]})
    site.results()
    assert site.made() == {"groups": "free\nfree plain\n"}


def test_a_lost_connection_fails_the_task_and_the_command_is_not_sent_again(site):
    site.role({"name": "Wait", "raw": "echo x >> THERE/count; sleep 600"})
    with site.start() as run:
        site.wait_for_file("count")
        site.server.cut()
        task = run.wait_for("task_finished")
        run.finish()
    assert task["status"] == "failed"
    assert site.made() == {"count": "x\n"}


def test_wait_for_connection_outlasts_a_lost_connection(site):
    lose = {"raw": "echo > THERE/ready; sleep 600", "ignore_unreachable": True}
    site.role(lose, {"wait_for_connection": {"timeout": 60}}, write("after", "x"))
    with site.start() as run:
        site.wait_for_file("ready")
        site.server.cut()
        assert run.wait_for("task_finished")["status"] == "changed"
    assert "after" in site.made()


def test_async_works_with_a_warning(site):
    site.hidden_role({"shell": "echo > THERE/done", "async": 60, "poll": 1})
    assert "keeps running on the machine after a cancel" in site.run("apply", "site.yml")
    assert site.made() == {"done": "\n"}


def test_an_async_task_that_nobody_waits_for_outlives_the_run(site):
    script = "until [ -e THERE/go ]; do sleep 0.1; done; echo > THERE/done"
    site.role({"shell": script, "async": 120, "poll": 0})
    site.results()
    (site.there / "go").touch()
    site.wait_for_file("done")


def test_the_timeout_of_an_ansible_task_stops_its_command(site):
    site.role({"name": "Slow", "raw": "sleep 600", "timeout": 1})
    assert site.results(code=1)[0]["error"].startswith("web : Slow (roles/web/tasks/main.yml:1): ")
    assert not site.server.ops()


def test_a_file_larger_than_one_chunk_and_an_empty_one_arrive_whole(site):
    content = "0123456789" * 500_000
    site.write("roles/web/files/large", content)
    site.write("roles/web/files/empty", "")
    site.role({"copy": "src={{ item }} dest=THERE/", "loop": ["large", "empty"]})
    site.results()
    assert site.made() == {"large": content, "empty": ""}


def test_an_error_outside_any_task_has_its_place(site):
    site.hidden_role({"name": "Typo", "no_such_module": {}})
    error = site.results(code=1)[0]["error"]
    assert "no_such_module" in error.splitlines()[0]
    assert "hidden.yml" in error


def test_a_dynamic_include_of_a_missing_role_fails_the_task(site):
    site.hidden_role({"include_role": {"name": "no_such_role"}})
    assert "no_such_role" in site.results(code=1)[0]["error"]


def test_a_machine_without_python_is_named_as_the_cause(site, servers):
    programs = site.there / "bin"
    programs.mkdir()
    for folder in ("/usr/bin", "/usr/sbin"):
        for program in Path(folder).iterdir():
            if "python" not in program.name and not (programs / program.name).is_symlink():
                (programs / program.name).symlink_to(program)
    site.server = servers.isolated(f"SetEnv PATH={programs} XDG_STATE_HOME={site.there}/state")
    site.machines("lobby")
    site.env["ANSIBLE_PYTHON_INTERPRETER"] = f"{programs}/python3"
    site.task(module="ping")
    assert "ping: the machine has no Python" in site.results(code=1)[0]["error"]


def test_a_failure_has_the_cause_that_the_message_of_the_module_leaves_out(site):
    site.role({"command": "no-such-program"})
    first_line = site.results(code=1)[0]["error"].splitlines()[0]
    assert first_line.endswith("No such file or directory: b'no-such-program'")


def test_a_running_command_is_shown_with_its_module(site):
    site.role({"raw": "sleep 600", "no_log": True})
    with site.start() as run:
        shown = run.wait_for("plugin_command", within_s=FIRST_TASK_S)["command"]
    assert shown.startswith(": Ansible runs raw;")
    assert "600" not in shown


def test_a_run_leaves_its_sources_as_they_are_and_status_notices_an_edit(site):
    site.env["PYTHONPYCACHEPREFIX"] = ""  # the plugin must choose a folder by itself
    plugin = "class FilterModule:\n    def filters(self):\n        return {'NAME': str.upper}\n"
    site.write("roles/web/filter_plugins/inner.py", plugin.replace("NAME", "inner"))
    site.write("filter_plugins/outer.py", plugin.replace("NAME", "outer"))
    site.role({"raw": "echo {{ 'a' | inner }}{{ 'b' | outer }} > THERE/said"})

    def sources():
        folders = (site.folder / "roles", site.folder / "filter_plugins")
        return {path for folder in folders for path in folder.rglob("*")}

    before = sources()
    site.results()
    assert site.made() == {"said": "AB\n"}
    assert sources() == before
    assert "up to date" in site.run("status")
    site.write("roles/web/tasks/main.yml", [{"raw": "true"}])
    assert "a source file or plugin of site.yml has changed" in site.run("status")
