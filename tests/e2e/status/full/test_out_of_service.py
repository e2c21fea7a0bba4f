"""The expensive tests of ``../test_out_of_service.py``."""

import getpass
import socket

import pytest

from tests.e2e.status.test_out_of_service import PAGE, REASON, configure, pages, repair, status_of
from tests.e2e.status.test_out_of_service import site as site
from tests.support.site import sh


@pytest.mark.parametrize("flags", [[], ["-t", "hall"], ["-t", "[abc]"], ["--waves", "1,rest"]])
def test_a_run_leaves_a_marked_host_out_and_says_so_once(site, flags):
    output = site.apply(*flags)
    assert pages(site) == ["a", "b"]
    assert f"left out, as out of service: c ({REASON})" in output


@pytest.mark.parametrize("selector", ["c", "host:c", "hall,c"])
def test_the_exact_name_selects_a_marked_host(site, selector):
    assert "out of service" not in site.apply("-t", selector)
    assert "c" in pages(site)


def test_a_marked_canary_does_not_stop_the_rollout(site):
    site.apply("--waves", "c,rest")
    assert pages(site) == ["a", "b"]


@pytest.mark.parametrize(
    "command",
    [
        "apply site.yml --waves 1,rest",
        "apply site.yml --allow-offline",
        "check site.yml --exit-code",
        "check site.yml --output markdown",
        "check site.yml --save review.json",
        "exec -t hall -- touch page-x",
        "plan site.yml",
        "stage site.yml",
        "facts",
        "doctor",
        "screenshot",
        "wake -t hall",
        "fetch -t hall /etc/hostname",
    ],
)
def test_a_command_for_marked_hosts_only_says_so_and_succeeds(site, command):
    configure(site, *"abc")
    assert "every selected target is out of service" in site.run(*command.split())
    assert pages(site) == []


def test_a_mark_is_no_mistake_and_changes_nothing_on_other_hosts(site):
    configure(site)
    content = "{{ groups.hall }} {{ hostvars.c.inventory_hostname }}"
    site.playbook({"file": {"dest": "page-{{ target.name }}", "content": content}})
    site.apply()
    configure(site, "c")
    site.run("validate", "site.yml", "--strict")
    site.run("status", "--exit-code", "a", "b", "c")
    site.run("check", "site.yml", "--exit-code")


def test_marking_the_host_that_halted_a_rollout_lets_the_others_go_on(site):
    configure(site)
    check = sh("test ! -e page-a")
    site.playbook(PAGE, health=[{**check, "when": "target.name == 'a'", "retries": 0}, sh("true")])
    site.apply("--waves", "1,rest", "--soak", "0", code=1)
    assert pages(site) == ["a"]
    configure(site, "a")
    site.apply("--waves", "1,rest", "--soak", "0")
    assert pages(site) == ["a", "b", "c"]


def test_status_shows_and_counts_a_marked_host_without_failing(site):
    site.apply()
    text = site.run("status", "--exit-code")
    assert REASON in text
    assert "health: 2 online, 1 out of service" in text
    assert "playbooks: 2 up to date, 1 left out" in text
    site.run("status", "--exit-code", "c", code=1)
    status = status_of(site, "c")
    assert (status["state"], status["out_of_service"]) == ("out_of_service", REASON)
    page = site.run("status", "--output", "html")
    assert '<span class="quiet"><b>1</b> out of service</span>' in page
    assert "at the workshop &lt;ticket 12&gt;" in page.partition("<h2>Out of service</h2>")[2]
    assert 'preflight_target_open{target="c"} 0' in site.run("status", "--output", "prometheus")


def test_marking_a_host_closes_its_alerts(site):
    site.apply()
    alerts = {"team": {"command": ["tee", "-a", "alerts.json"]}}
    configure(site, watch={"alert_after": 1, "alerts": alerts})
    site.run("watch", code=4)
    assert '"alert"' in site.read("alerts.json")
    configure(site, "c", watch={"alert_after": 1, "alerts": alerts})
    assert "1 out of service" in site.run("watch")
    assert '"unwatched"' in site.read("alerts.json")


def test_check_takes_its_exit_code_from_the_targets_that_answered(site):
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        login = {"port": unused.getsockname()[1], "username": getpass.getuser(), "password": "x"}
        configure(site, more=[{"name": "off", "address": "127.0.0.1", **login}])
        check = ["check", "site.yml", "--exit-code"]
        assert "INCOMPLETE" in site.run(*check, "--allow-offline", code=4)
        site.apply("--allow-offline")
        site.run(*check, "--allow-offline")
        site.run(*check, "--allow-offline", "-t", "off", code=1)
        site.run(*check, code=1)


def test_a_repair_is_expected_of_no_machine(site):
    site.apply()
    task = {"file": {"dest": "fixed-{{ target.name }}", "content": "yes"}}
    repair(site, task, targets=["all"], health=[sh("test -e fixed-a")])
    site.run("apply", "repair.yml", "-t", "a")
    (site.folder / "fixed-a").unlink()
    site.run("status", "--exit-code")
    site.run("watch")
    assert status_of(site, "a")["health"] is None
    repair(site, task, targets=["a-host-that-is-gone"])
    site.run("status", "--exit-code")


def test_a_failed_repair_shows_until_it_succeeds(site):
    site.apply()
    repair(site, {"name": "Mend", **sh("false")})
    site.run("apply", "repair.yml", "-t", "a", code=1)
    site.run("check", "site.yml")
    repair(site, {"name": "Mend", **sh("true")})
    assert status_of(site, "a")["configuration"] == "failed"
    site.run("apply", "repair.yml", "-t", "a")
    site.run("check", "site.yml")
    site.run("status", "--exit-code")


def test_the_pending_restart_of_a_repair_shows(site):
    site.apply()
    edit = {"id": "edit", "file": {"dest": "fixed", "content": "yes"}}
    repair(site, edit, sh("false"), {"name": "Restart", "on_change": "edit", **sh("true")})
    site.run("apply", "repair.yml", "-t", "a", code=1)
    assert list(status_of(site, "a")["playbooks"]["repair.yml"]["pending"].values()) == ["Restart"]


def test_importing_a_repair_does_not_hide_the_importer(site):
    repair(site, PAGE)
    site.playbook(targets=["all"], **{"import": ["repair.yml"]})
    site.run("check", "site.yml")
    site.run("status", "--exit-code", code=4)
