"""The expensive tests of ``../test_journal.py``."""

import json

from tests.e2e.ssh.test_journal import OWN_HOME
from tests.e2e.ssh.test_journal import pytestmark as pytestmark
from tests.support.bench_run import Usage
from tests.support.journals import assert_journal_is_bounded
from tests.support.releases import Release
from tests.support.ssh_fixtures import host_of, ssh_target
from tests.support.sshd import sshd

COUNT_SCRIPTS = """
import sys
from preflight.run.task import check_batching
from preflight.targets.ssh.shell import RemoteShell
from preflight_tui.command.main import run

check_batching._TIMEOUT_S = check_batching._PREPARE_S = None
scripts, run_script = [], RemoteShell.run
RemoteShell.run = lambda *args, **keys: scripts.append(1) or run_script(*args, **keys)
assert run([sys.stdin.read(), "site.yml", "--no-ui"]) == 0
print(len(scripts))
"""


def test_only_a_change_costs_more_than_in_0_18_and_one_round_trip(folder, tmp_path_factory):
    old = Release("0.18.0", tmp_path_factory.mktemp("release"))
    new = Release.__new__(Release)
    new.path = ""  # the installed code
    fields = "address", "port", "username", "private_key", "known_hosts_file", "ssh_config"
    costs = []
    with sshd(OWN_HOME) as server:
        for name, release in ("old", old), ("new", new):
            site, host = tmp_path_factory.mktemp(name), host_of(server, "plain")
            hosts = [{"name": name} | {field: getattr(host, field) for field in fields}]
            (site / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
            tasks = [{"file": {"dest": f"{folder}/{name}{n}", "content": "x"}} for n in range(3)]
            (site / "site.yml").write_text(json.dumps({"tasks": tasks}))
            for command in "apply", "apply", "check":
                before = Usage.of(server)
                scripts = int(release.python(site, COUNT_SCRIPTS, command).split()[-1])
                costs.append((scripts, Usage.of(server).since(before).processes))
    print(costs)
    assert costs[3][0] <= costs[0][0] + 1
    for earlier, now in zip(costs[1:3], costs[4:], strict=True):
        assert now[0] <= earlier[0]
        assert now[1] <= earlier[1]


async def test_a_journal_is_bounded(servers):
    async with ssh_target(servers.isolated(OWN_HOME), "free", name="bounded") as target:
        await assert_journal_is_bounded(target)
