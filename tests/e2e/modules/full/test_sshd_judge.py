"""The expensive tests of ``../test_sshd_judge.py``."""

import functools
import http.server
import signal
import sys
import tarfile
import threading

import pytest

from tests.e2e.modules.test_sshd_judge import NO_PASSWORDS, TYPO, apply
from tests.e2e.modules.test_sshd_judge import pytestmark as pytestmark
from tests.e2e.modules.test_sshd_judge import site as site
from tests.e2e.modules.test_sshd_judge import sshd as sshd
from tests.support.command import PLUGINS, RunningCommand
from tests.support.site import sh
from tests.support.sshd_config import run_with_sshd
from tests.support.waiting import wait_until

# sshd rejects the first of these lines without the second.
PAIR = ["AuthenticationMethods keyboard-interactive", "KbdInteractiveAuthentication yes"]

PLUGIN = f"""\
#!{sys.executable}
import sys
sys.path.insert(0, {str(PLUGINS)!r})
from preflight_sdk import ApplyResult, CheckResult, serve

class Writer:
    name, version = "writer", "1"

    def check(self, ctx, args, handle):
        return CheckResult(handle.get_optional_file(args["to"]) != args["text"].encode())

    def apply(self, ctx, args, handle):
        handle.put_file(args["to"], args["text"].encode())
        return ApplyResult()

serve(Writer)
"""


@pytest.fixture
def url(site):
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=site.folder)
    with http.server.HTTPServer(("127.0.0.1", 0), handler) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
        thread.join()


@pytest.mark.parametrize(
    "way",
    ["file", "file_line", "download", "sync", "archive", "symlink", "plugin", "plugin_loop"],
)
def test_rejected_files_are_restored(sshd, site, url, way):
    old, new = str(sshd.drop_ins / "old.conf"), str(sshd.drop_ins / "new.conf")
    source = site.write("ssh/sshd_config.d/new.conf", f"{TYPO}\n")
    with tarfile.open(site.folder / "drop-ins.tar", "w") as archive:
        archive.add(source, "new.conf")
    if way.startswith("plugin"):
        site.write("plugins/preflight-plugin-writer", PLUGIN).chmod(0o755)
    tasks = {
        "file": {"file": {"dest": old, "content": TYPO, "mode": "0600"}},
        "file_line": sshd.edit(TYPO),
        "download": {"download": {"url": f"{url}/ssh/sshd_config.d/new.conf", "dest": new}},
        "sync": {"sync": {"src": "ssh/", "dest": str(sshd.path.parent)}},
        "archive": {"archive": {"src": "drop-ins.tar", "dest": str(sshd.drop_ins)}},
        "symlink": {"symlink": {"path": new, "to": str(source)}},
        "plugin": {"module": "writer", "params": {"to": old, "text": TYPO}},
        "plugin_loop": {
            "module": "writer",
            "params": {"to": "{{ item }}", "text": TYPO},
            "for_each": [old, new],
        },
    }
    before = sshd.files()
    site.playbook({"name": "Edit", **tasks[way]}, {**sh("touch restarted"), "on_change": "Edit"})
    output = apply(site, code=1)
    for text in ('unsupported option "maybe"', "are restored", "[sshd_config_rejected]"):
        assert text in output
    assert (sshd.files(), site.read("restarted")) == (before, None)


def test_file_behind_a_link_is_restored(sshd, site):
    real = sshd.path.rename(sshd.path.with_name("real"))
    sshd.path.symlink_to(real)
    before = sshd.files()
    site.playbook(sshd.edit(TYPO))
    apply(site, code=1)
    assert sshd.files() == before


def test_lines_that_need_each_other_work_in_one_task(sshd, site):
    site.playbook(*map(sshd.edit, PAIR))
    assert "into one task" in apply(site, code=1)
    site.playbook({**sshd.edit("{{ item }}"), "for_each": PAIR})
    apply(site)
    assert sshd.uses("authenticationmethods") == ["keyboard-interactive"]


def test_loop_that_fails_half_way_is_restored(sshd, site):
    before = sshd.files()
    items = [{"line": PAIR[0], "after": "HostKey *"}, {"line": "A b", "after": "no such line"}]
    site.playbook({**sshd.edit("{{ item.line }}", after="{{ item.after }}"), "for_each": items})
    output = apply(site, code=1)
    assert "no such line" in output
    assert "are restored" in output
    assert sshd.files() == before


@pytest.mark.parametrize("signals", [1, 2])
def test_loop_that_is_cancelled_half_way_is_restored(sshd, site, signals):
    before, reached = sshd.files(), site.folder / "reached"
    holds_second = f'grep -q "{PAIR[1]}" "$0" || exit 0; touch {reached}; exec tail -f /dev/null'
    task = sshd.edit("{{ item }}", validate=["sh", "-c", holds_second, "%s"])
    site.playbook({**task, "for_each": PAIR})
    with RunningCommand(site.folder, ["apply", "site.yml"]) as command:
        wait_until(reached.exists)
        assert PAIR[0] in sshd.path.read_text()
        for number in (signal.SIGINT, signal.SIGTERM)[:signals]:
            command.send(number)
        outcome = command.end()
    assert outcome.code > 1
    assert "are restored" in " ".join((outcome.out + outcome.err).split())
    assert sshd.files() == before


def test_configuration_that_was_broken_can_be_repaired_in_steps(sshd, site):
    sshd.path.write_text(f"{TYPO}\nX11Forwarding maybe\nHostKey {sshd.key}\n")
    site.playbook(sshd.edit(NO_PASSWORDS), sshd.edit("X11Forwarding no"))
    apply(site)
    assert sshd.uses("passwordauthentication") == ["no"]


def test_restore_keeps_the_work_of_a_background_task(sshd, site):
    bad, good = (sshd.drop_ins / name for name in ("bad.conf", "good.conf"))
    site.playbook(
        {**sshd.edit(NO_PASSWORDS, good), "background": True},
        {**sshd.edit(TYPO, bad), "background": True},
    )
    apply(site, code=1)
    assert (good.exists(), bad.exists()) == (True, False)


@pytest.mark.parametrize(
    "command", [["apply"], ["check"], ["apply", "--waves", "1"]], ids=["apply", "check", "waves"]
)
def test_drop_in_that_sshd_never_reads_fails_even_without_a_change(sshd, site, command):
    (unread := sshd.drop_ins / "keys.txt").write_text(f"{NO_PASSWORDS}\n")
    site.playbook(sshd.edit(NO_PASSWORDS, unread))
    code, output = run_with_sshd(site, *command, "site.yml")
    assert code != 0
    assert "make sure that an Include" in output


def test_dry_run_with_pending_changes_cannot_tell(sshd, site):
    (sshd.drop_ins / "50-cloud.conf").write_text("PasswordAuthentication yes\n")
    site.playbook(sshd.edit(NO_PASSWORDS))
    code, output = run_with_sshd(site, "check", "site.yml")
    assert code == 0
    assert "known only after the apply" in output


def test_block_is_judged_line_by_line_up_to_its_match(sshd, site):
    block = "X11Forwarding yes\nMaxSessions 3\nMatch User kiosk\n  PasswordAuthentication no"
    site.playbook({"file_line": {"path": str(sshd.path), "block": block}})
    output = apply(site, code=1)
    assert "ignores this MaxSessions" in output
    assert "ignores this X11" not in output
    assert "ignores this Password" not in output


def test_later_task_may_override_an_earlier_one(sshd, site):
    site.playbook(
        sshd.edit("MaxAuthTries 4"), sshd.edit("MaxAuthTries 2", sshd.drop_ins / "a.conf")
    )
    apply(site)


def test_loop_that_gives_one_keyword_two_values_is_refused(sshd, site):
    site.playbook({**sshd.edit("SetEnv {{ item }}"), "for_each": ["A=1", "B=2"]})
    assert "put all values into one line" in apply(site, code=1)
