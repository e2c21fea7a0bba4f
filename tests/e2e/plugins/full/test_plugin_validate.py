"""The expensive tests of ``../test_plugin_validate.py``."""

from tests.e2e.plugins.test_plugin_validate import TASK
from tests.e2e.plugins.test_plugin_validate import site as site
from tests.support.command import preflight


def test_it_gets_what_renders_offline_and_no_secret(site):
    site.plugin()
    params = {"file": "{{ item }}.yml", "more": {"a": "{{ n }}", "b": "{{ facts.hostname }}"}}
    params["word"] = "{{ password }}"
    loop = {"for_each": ["soup", "off"], "when": "item != 'off'", "become": {"user": "cook"}}
    keys = {"vars": {"n": 3}, "plugins": {"recipe": {"config": {"size": "{{ n }}"}}}}
    site.tasks({**TASK, **loop, "params": params}, **keys)
    soup = site.write("soup.yml", "")
    env = {"PATH": "/usr/bin:/bin", "HOME": str(site.folder), "WORD": "open-sesame"}
    flags = "--secret-var", "password=WORD"
    assert preflight(site.folder, "validate", "site.yml", *flags, env=env).code == 0
    (call,) = site.calls("validate")
    more = {"a": 3, "b": "{{ facts.hostname }}"}
    assert call["args"] == {"file": str(soup), "more": more, "word": "{{ password }}"}
    assert (call["unknown"], call["become"]) == (["more", "word"], "cook")
    assert call["config"] == {"size": 3}


def test_an_error_for_one_target_names_it_and_yields_to_a_condition_on_facts(site):
    site.plugin('return ValidateResult(errors=["no oven"] * (ctx.inventory.name == "b"))')
    site.hosts("a", "b")
    code, text = site.run("check", "site.yml")
    assert (code, "no oven (on b)" in text) == (2, True), text
    assert site.run("check", "site.yml", "-t", "a")[0] == 0
    site.tasks({**TASK, "when": "facts.hostname == 'kitchen'"})
    code, text = site.run("check", "site.yml")
    assert (code, "no oven (on b)" in text) == (0, True), text


def test_a_helper_named_validate_is_not_called_and_the_inventory_is_not_sent_unasked(site):
    site.plugin(needs_inventory=False, parameters="self, args, ctx")
    assert site.run("check", "site.yml", "--trace-wire", "trace")[0] == 0
    assert not site.calls("validate")
    assert '"inventory"' not in (site.folder / "trace").read_text().replace("\\", "")


def test_the_inventory_lists_the_variables_that_ansible_would_not_find(site):
    site.plugin()
    hosts = site.write("inventory/hosts", "[web]\na ansible_connection=local own=1\n")
    site.write("inventory/group_vars/web.yml", "same: 1\nweak: 1\nreplaced: 1\n")
    site.write("elsewhere/group_vars/web.yml", "unseen: 1\n")
    inventory = {"hosts_file": "inventory/hosts", "vars_dir": ["inventory", "elsewhere"]}
    site.write("preflight.yml", {"inventory": inventory, "vars": {"weak": 2, "ours": "private"}})
    site.tasks(TASK, vars={"replaced": 2})
    code, text = site.run("check", "site.yml", "-e", "extra=1")
    assert code == 0, text
    (offline,), (online,) = site.calls("validate"), site.calls("check")
    for call in (offline, online):
        assert call["variables"] == ["extra", "ours", "replaced", "unseen"]
        assert (call["name"], call["groups"], call["ansible_paths"]) == ("a", ["web"], [str(hosts)])
        assert call["playbook_folder"] == str(site.folder)
    assert (offline["login"], online["login"]) == ("", site.log.owner())
    assert "private" not in site.log.read_text()
