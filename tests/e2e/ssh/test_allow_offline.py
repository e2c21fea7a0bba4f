"""``apply --allow-offline`` excuses only the targets that never answered."""

import json
from contextlib import ExitStack

import pytest

from tests.e2e.ssh.test_wait_for_targets import closed_port, write_project
from tests.support.command import RunningCommand, preflight
from tests.support.sshd import new_key, sshd

__all__ = ["closed_port"]

pytestmark = pytest.mark.tier("ci")

APPLY = "apply", "site.yml", "--allow-offline"


@pytest.mark.parametrize("flags", [[], ["--waves=1,rest", "--processes=2"]])
def test_offline_target_is_listed_and_left_to_retry(folder, closed_port, flags):
    write_project(folder, port=closed_port, password="unused")
    done = preflight(folder, *APPLY, *flags)
    assert done.code == 0, done
    assert "connection refused" in done.out
    assert "INCOMPLETE" in done.out.splitlines()[-1]
    (record,) = folder.glob(".preflight/runs/*/events.ndjson")
    end = json.loads(record.read_text().splitlines()[-1])
    assert (end["status"], end["exit_code"], end["targets"]["unreachable"]) == ("failed", 0, 1)
    assert preflight(folder, "retry").code == 1


def test_other_trouble_still_fails(folder, closed_port):
    write_project(folder, port=closed_port, password="unused")
    assert preflight(folder, "apply", "site.yml").code == 1
    assert preflight(folder, *APPLY, "-t", "late").code == 1
    (folder / "site.yml").write_text("tasks: [{shell: {cmd: 'false'}}]")
    assert preflight(folder, *APPLY).code == 1


def test_halt_for_an_offline_target_still_fails(servers, folder, closed_port):
    keys = servers.isolated()
    write_project(folder, port=closed_port, private_key=str(keys.key_file))
    config = json.loads((folder / "preflight.yml").read_text())
    config["warnings"] = {"broken_target_absent": "error"}
    (folder / "preflight.yml").write_text(json.dumps(config))
    page = f"{folder}/{{{{ target.name }}}}"
    task, check = {"dest": page, "content": "bad"}, {"cmd": "test", "args": ["!", "-e", page]}
    playbook = {"tasks": [{"file": task}], "health": [{"shell": check}]}
    (folder / "site.yml").write_text(json.dumps(playbook))
    line = *APPLY, "--waves=late,rest", "--output=json"
    with sshd(f"Port {closed_port}", f"AuthorizedKeysFile {keys.folder}/authorized_keys"):
        assert preflight(folder, *line).code == 1
    done = preflight(folder, *line)
    end = json.loads(done.out.splitlines()[-1])
    assert (done.code, end["is_halted"], end["targets"]["failed"]) == (1, True, 0)


def test_refused_login_still_fails(servers, folder):
    write_project(folder, port=servers.isolated().port, password="wrong")
    done = preflight(folder, *APPLY, "--output=json")
    assert (done.code, json.loads(done.out.splitlines()[-1])["no_login"]) == (1, 1)


@pytest.mark.parametrize("processes", ["1", "2"])
def test_target_lost_before_its_wave_still_fails(servers, folder, closed_port, processes):
    keys = servers.isolated()
    write_project(folder, port=closed_port, private_key=str(keys.key_file))
    script = f"until test -e {folder}/go; do sleep 0.05; done"
    (folder / "site.yml").write_text(json.dumps({"tasks": [{"shell": {"script": script}}]}))
    line = *APPLY, "--waves=early,rest", "--max-failed=1", "--processes", processes
    with ExitStack() as server:
        authorized = f"AuthorizedKeysFile {keys.folder}/authorized_keys"
        server.enter_context(sshd(f"Port {closed_port}", authorized))
        with RunningCommand(folder, line, events=True) as run:
            run.wait_for("rollout_planned")
            server.close()
            (folder / "go").touch()
            assert run.finish() == 1
    end = run.events[-1]
    assert (end["targets"]["unreachable"], bool(end.get("is_halted"))) == (1, False)


def test_changed_host_key_still_fails(servers, folder):
    server, known = servers.isolated(), folder / "known"
    other = new_key(folder / "other").export_public_key().decode()
    known.write_text(f"[127.0.0.1]:{server.port} {other}")
    login = {"private_key": str(server.key_file), "known_hosts_file": str(known)}
    write_project(folder, port=server.port, **login)
    done = preflight(folder, *APPLY)
    assert (done.code, "host key" in done.out) == (1, True), done
