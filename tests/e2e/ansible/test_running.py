"""What the plugin ``ansible`` runs, and what it reports about it."""

from tests.support.sshd import PASSWORD


def test_a_role_runs_once_and_triggers_on_change_only_when_it_changes(site):
    site.write("roles/web/defaults/main.yml", {"greeting": "default", "colour": "blue"})
    site.write("roles/web/vars/main.yml", {"greeting": "of the role"})
    site.write(
        "roles/web/templates/page.j2", "{{ greeting }} {{ colour }} {{ inventory_hostname }}"
    )
    site.write(
        "roles/web/tasks/main.yml", [{"name": "Page", "template": "src=page.j2 dest=THERE/page"}]
    )
    count = {"on_change": ["Bridge"], "shell": {"script": "echo x >> THERE/count"}}
    site.task({"name": "Count", **count}, roles=["web"], vars={"greeting": "{{ '{{ 6*7 }}' }}"})

    role, handler = site.results()
    assert (role["message"], handler["status"]) == ("1 changed; changed: web : Page", "changed")
    assert site.lines() == ["TASK web : Page", "  changed"]
    assert [task["status"] for task in site.results()] == ["ok", "skipped"]
    assert site.made() == {"page": "{{ 6*7 }} blue lobby", "count": "x\n"}
    assert not list(site.temporary.glob("preflight-ansible*"))


def test_a_failure_names_the_task_its_place_and_the_cause_and_the_handlers_that_did_not_run(site):
    site.write("roles/web/handlers/main.yml", [{"name": "Reload", "raw": "echo > THERE/reloaded"}])
    rescued = {"block": [{"fail": {"msg": "expected"}}], "rescue": [{"debug": {"msg": "rescued"}}]}
    site.role(
        rescued,
        {"fail": {"msg": "ignored"}, "ignore_errors": True},
        {"raw": "true", "notify": "Reload", "changed_when": True},
        {"name": "Test the site", "shell": "echo 'no such site' >&2; exit 3"},
    )
    lines = (site.folder / "roles/web/tasks/main.yml").read_text().splitlines()
    line = lines.index("- name: Test the site") + 1

    (task,) = site.results(code=1)

    expected = f"web : Test the site (roles/web/tasks/main.yml:{line}): no such site (exit code 3)"
    assert task["error"].splitlines()[0] == expected
    assert "These notified handlers did not run: " in task["error"]
    assert "Reload. A later apply" in task["error"]
    assert site.made() == {}
    assert "  rescued" in site.lines()


def whoami(name, **keys):
    return {"shell": f'echo "$(id -un) $SUDO_USER" > THERE/{name}', **keys}


def test_each_task_of_a_playbook_runs_as_the_account_that_ansible_would_choose(site):
    site.sudo_asks()
    tasks = [
        whoami("login"),
        whoami("root", become=True),
        whoami("other", become=True, become_user="plain"),
        whoami("su", become=True, become_user="plain", become_method="su"),
    ]
    site.write("old.yml", [{"hosts": "all", "tasks": tasks}])
    site.task(keys={"become": True}, playbook="old.yml")
    site.results()
    made = site.made()
    assert made.pop("su").startswith("plain ")
    assert made == {"login": "asks \n", "root": "root asks\n", "other": "plain asks\n"}
    assert PASSWORD not in str(site.events)
