"""The expensive tests of ``../test_forward.py``."""

import json

import pytest

from tests.e2e.ssh.test_forward import ASK, LOCAL, results, statuses, write
from tests.e2e.ssh.test_forward import service as service
from tests.support.command import preflight
from tests.support.fleet import inventory
from tests.support.windows.machine import Machine
from tests.support.windows.targets import windows_sshd


def test_workers_forward(tmp_path, servers, service):
    write(tmp_path, inventory(servers.get(), ["a", "b"]), ASK, service.port)
    assert statuses(results(tmp_path, "--processes", "2")) == ["ok", "ok"]


def test_windows_over_ssh_forwards(tmp_path, service):
    (tmp_path / "machine").mkdir()
    with windows_sshd(Machine(tmp_path / "machine")) as server:
        body = f"assert handle.info.family == 'windows'\n{ASK}"
        write(tmp_path, inventory(server, ["a"]), body, service.port)
        assert statuses(found := results(tmp_path)) == ["ok"], found


def test_bundle_forwards(tmp_path, service):
    write(tmp_path, LOCAL, ASK, service.port)
    staged = preflight(tmp_path, "stage", "site.yml")
    assert staged.code == 0, staged
    (bundle,) = tmp_path.rglob("*.zip")
    outcome = preflight(tmp_path, "apply", "--bundle", str(bundle), "-t", "a")
    assert (outcome.code, len(service.accepted)) == (0, 1), outcome


@pytest.mark.parametrize("flags", [[], ["--local"], ["-t", "a"]])
def test_verify_forwards_only_to_a_real_target(tmp_path, servers, service, flags):
    write(tmp_path, inventory(servers.get(), ["a"]), ASK)
    params = json.dumps({"port": service.port})
    outcome = preflight(tmp_path, "plugin", "verify", "client", "--params", params, *flags)
    assert outcome.code == 0, outcome.out
    assert bool(service.accepted) == bool(flags)
    assert ("no service to forward to" in " ".join(outcome.out.split())) != bool(flags)
