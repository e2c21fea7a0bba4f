"""The README's job asks a kiosk each question once, and still warns, upgrades and halts."""

import json

import pytest

from tests.bench.kiosk import PLAYBOOK
from tests.support.command import RunningCommand
from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.folders import write_tree
from tests.support.releases import Release

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

PAGE = b'<body style="background: green"><h1>Welcome to the museum</h1>'
SITE = "/var/lib/preflight-kiosk/site"
SECOND_LOOKS = {"Look again", "Look for the command", "Look for a copy that was started by hand"}
# The lab's stand-in for systemctl cannot show a unit.
ADD_AUTO_LOGIN = """
file=/etc/systemd/system/getty@tty2.service.d/pi.conf
echo 'ExecStart=-/sbin/agetty --autologin pi %I' | install -D /dev/stdin $file
sed -i "/^case/a 'cat getty@tty2.service') echo '# $file'; cat $file ;;" /usr/bin/systemctl
"""
START_OUTSIDER = f"cd {SITE}; LD_PRELOAD=libxcb.so.1 exec tail -f /dev/null"


def run(folder, *args):
    with RunningCommand(folder, args) as command:
        command.finish(within_s=2 * TIMEOUT_S)
        return command.end()


def write_project(folder, **machines):
    for machine in machines.values():
        machine.stand_in_for_systemd()
    write_inventory(folder, **machines)
    write_tree(folder, {"site.yml": PLAYBOOK.encode(), "site/index.html": PAGE})


def test_unchanged_kiosk_gives_each_warning_once_without_a_second_look(tmp_path):
    def second_looks_and_warnings(verb):
        outcome = run(tmp_path, verb, "site.yml", "--output", "json")
        assert outcome.code == 0, outcome
        events = [json.loads(line) for line in outcome.out.splitlines()]
        names = {e.get("name", "") for e in events if e.get("status") == "ok"}
        looks = {look for look in SECOND_LOOKS if any(name.endswith(look) for name in names)}
        warnings = (e["code"] for e in events if e.get("level") == "warning" and "task" in e)
        return looks, sorted(warnings)

    with Debian13(tmp_path / "first") as machine:
        write_project(tmp_path, first=machine)
        assert second_looks_and_warnings("apply") == (SECOND_LOOKS, [])

        machine.run(ADD_AUTO_LOGIN)
        machine.start(START_OUTSIDER)
        machine.wait_for("pgrep -xf 'tail -f /dev/null'")
        for verb in ("check", "apply"):
            warnings = ["app_other_copy", "console_signed_in"]
            assert second_looks_and_warnings(verb) == (set(), warnings)


def test_kiosks_of_0_18_are_upgraded_and_a_blank_page_halts_at_the_first(
    tmp_path, tmp_path_factory
):
    apply = ("apply", "site.yml", "--soak", "0")
    old = Release("0.18.0", tmp_path_factory.mktemp("release"))
    with Debian13(tmp_path / "a") as first, Debian13(tmp_path / "b") as second:
        write_project(tmp_path, first=first, second=second)
        outcome = old.preflight(tmp_path, *apply, "--waves", "rest")
        assert outcome.code == 0, outcome

        for command in (apply, ("check", "site.yml", "--exit-code")):
            outcome = run(tmp_path, *command)
            assert outcome.code == 0, outcome
        outcome = old.preflight(tmp_path, "check", "site.yml")  # a colleague has not upgraded
        assert outcome.code == 0, outcome

        (tmp_path / "site/index.html").write_text("<!--")
        rollout = run(tmp_path, *apply)
        assert rollout.code == 1, rollout
        assert "untouched: second" in rollout.out
        assert first.run(f"cat {SITE}/index.html") == "<!--"
        assert second.run(f"cat {SITE}/index.html") == PAGE.decode()
        second.run("preflight-app health")
