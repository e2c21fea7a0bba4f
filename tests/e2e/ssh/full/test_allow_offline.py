"""The expensive tests of ``../test_allow_offline.py``."""

import json
from contextlib import ExitStack

import pytest

from tests.e2e.ssh.test_allow_offline import APPLY, DYING_SESSION, login_of
from tests.e2e.ssh.test_wait_for_targets import closed_port as closed_port
from tests.e2e.ssh.test_wait_for_targets import write_project
from tests.support.command import RunningCommand, environment, preflight
from tests.support.sshd import new_key, sshd
from tests.support.wsman.server import PASSWORD, USER, wsman
from tests.support.wsman.tls import Authority


def verdict(folder, *flags, env=None):
    """Return the exit code, and the true flags of the one target that counts as offline."""
    done = preflight(folder, *APPLY, "--output=json", *flags, env=env)
    events = [json.loads(line) for line in done.out.splitlines()]
    (lost,) = (event for event in events if event["type"] == "target_unreachable")
    assert [event["no_contact"] for event in events if event.get("no_contact")] == ["offline"], lost
    return done.code, [name for name, value in lost.items() if value is True]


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
    line = *APPLY, "--waves=late,rest", "--soak=0", "--output=json"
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


@pytest.mark.parametrize("flags", [[], ["--processes=2"]])
def test_session_that_dies_after_the_login_fails(servers, folder, flags):
    server = servers.isolated(DYING_SESSION)
    write_project(folder, port=server.port, **login_of(server))
    assert verdict(folder, *flags) == (1, ["was_connected"])


def test_only_the_login_behind_a_jump_host_counts(servers, folder, closed_port):
    gate, dying = servers.isolated(), servers.isolated(DYING_SESSION)
    jump = {**login_of(gate), "port": gate.port}
    write_project(folder, port=closed_port, jump=jump, **login_of(gate))
    assert verdict(folder) == (0, [])
    write_project(folder, port=dying.port, jump=jump, **login_of(dying))
    assert verdict(folder) == (1, ["was_connected"])


@pytest.mark.parametrize(
    ("command", "flags", "expected"),
    [
        ("./missing", [], (1, ["proxy_not_run"])),
        ("./site.yml", ["--processes=2"], (1, ["proxy_not_run"])),
        ("./missing", ["--wait-for-targets=1s"], (1, ["proxy_not_run"])),
        ("sh -c 'exit 255'", ["--processes=2"], (0, [])),  # as ssh -W for a machine that is off
        ("sh -c 'echo SSH-2.0-drops; read line'", [], (0, [])),  # a drop before the login
    ],
    ids=["127", "126", "waiting", "off", "drop"],
)
def test_proxy_command_fails_if_it_cannot_be_run(folder, closed_port, command, flags, expected):
    write_project(folder, port=closed_port, password="unused")
    (folder / "home/.ssh").mkdir(parents=True)
    (folder / "home/.ssh/config").write_text(f"ProxyCommand {command}\n")
    env = {**environment(folder), "HOME": str(folder / "home"), "SHELL": "/bin/sh"}
    assert verdict(folder, *flags, env=env) == expected


@pytest.mark.parametrize(
    ("https", "verb", "expected"),
    [
        (False, "Create", (1, ["was_connected"])),
        (True, "Create", (0, [])),  # this request is the login, and it gets no answer
        (True, "Command", (1, ["was_connected"])),
    ],
    ids=["http", "https-first", "https-later"],
)
def test_winrm_line_that_drops_fails_only_after_the_login(folder, https, verb, expected):
    tls = Authority(folder).context("127.0.0.1") if https else None
    with wsman(folder / "machine", fake_agent=True, tls=tls) as server:
        server.inject(verb, "drop", times=100)
        login = {"username": USER, "password": PASSWORD, "https": https}
        if https:
            login["host_key_policy"] = "insecure"
        write_project(folder, transport="winrm", port=server.port, **login)
        assert verdict(folder) == expected
