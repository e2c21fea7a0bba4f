"""A low limit on open files slows a run down, but fails no target."""

import json
import subprocess
import sys

import pytest

from tests.support.command import environment
from tests.support.ssh_fixtures import host_of
from tests.support.waiting import TIMEOUT_S


@pytest.mark.parametrize(
    ("limit", "flags", "count", "at_once"),
    [
        ("-n 32", [], 30, 4),
        ("-n 32", ["--processes", "8"], 8, 4),
        ("-n 96", ["--processes", "2"], 2, 32),
        ("-Sn 32", [], 1, 32),
    ],
)
def test_run_fits_the_limit(servers, tmp_path, limit, flags, count, at_once):
    host = host_of(servers.get())
    names = "address", "port", "username", "private_key", "known_hosts_file"
    fields = {name: getattr(host, name) for name in names}
    hosts = [{"name": f"pc{number}", **fields} for number in range(count)]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (tmp_path / "site.yml").write_text("tasks: [{name: Root, directory: {path: /}}]")
    limited = ["bash", "-c", f'exec 99</dev/null; ulimit {limit}; exec "$@"', "bash"]
    check = ["--no-ui", "check", "site.yml", "-t", "all", "--output", "json", *flags]

    done = subprocess.run(
        [*limited, sys.executable, "-m", "preflight_tui", *check],
        cwd=tmp_path,
        env=environment(tmp_path),
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
    )

    assert (done.returncode, done.stderr) == (0, "")
    assert json.loads(done.stdout.splitlines()[0])["concurrency"] == at_once
