"""The expensive tests of ``../ci/test_scan.py``."""

from tests.unit.preflight_ansible.ci.test_scan import ONCE
from tests.unit.preflight_ansible.ci.test_scan import project as project
from tests.unit.preflight_ansible.ci.test_scan import root as root


def test_sources_follow_ansible_cfg_but_never_cover_the_whole_project(project):
    project.write(
        dict.fromkeys(["hosts", "group_vars/all", "site/a.html", "notes.txt", "extra.yml"], "")
        | {
            "../shared/unused/a": "",
            "../home/.ansible/collections/a": "",
            "here/tasks/main.yml": "",
        }
        | {
            "../shared/web/tasks/main.yml": ONCE,
            "ansible.cfg": "[defaults]\nroles_path=.:../shared",
        }
        | {
            "play.yml": "- {hosts: all, roles: [web, here], tasks: "
            "[{copy: src=site, when: a}, {include_tasks: 'ex{{ a }}.yml'}]}"
        }
    )
    assert project.errors()[0].startswith("../shared/web/tasks/main.yml:1: run_once")
    assert project.sources() == {
        *("../shared", "../home/.ansible/collections", "ansible.cfg", "hosts", "group_vars"),
        *("play.yml", "here", "site", "extra.yml"),
    }
