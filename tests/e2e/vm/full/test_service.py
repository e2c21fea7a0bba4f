"""The ``service`` module against real systemd. Each test uses units of its own."""

import asyncio

import pytest

from preflight.doctor import modules
from preflight.doctor.operations import Operations
from preflight.doctor.report import Report
from preflight.errors import ModuleError
from preflight.interfaces.target import Become
from preflight.modules import BUILTINS, service
from preflight.project.inventory.hosts import Host
from tests.support.doctor import steps
from tests.support.vm import SHARED_VM

pytestmark = SHARED_VM

ETC, LIB = "/etc/systemd/system", "/usr/lib/systemd/system"
# Under emulation, even /bin/false can outlast the second that the module waits.
SLEEP_UNTIL_EXIT = """
sleep() {
  while systemctl is-active --quiet "$unit" &&
    [ "$(systemctl show -p InvocationID "$unit")" = "$invocation" ]; do :; done
}
"""


@pytest.fixture(scope="module", autouse=True)
def mask_generators(vm):
    """Skip systemd's generators until the next boot, because every reload would run them all."""
    vm.run("""
        mkdir -p /run/systemd/system-generators; cd /run/systemd/system-generators
        touch $(ls /usr/lib/systemd/system-generators)
    """)


DAEMON = "[Install]\nWantedBy=multi-user.target\n[Service]\nType=exec\nExecStart=/bin/sleep 1d\n"
OVERRIDE = "[Service]\nExecStart=\nExecStart=/bin/sleep 2d\n"


def state(vm, unit):
    return vm.run(f"set +e; echo $(systemctl is-active {unit}; systemctl is-enabled {unit})")


def command_line(vm, unit):
    return vm.run(f"ps -o args= $(systemctl show -P MainPID {unit})")


async def test_state_transitions(vm, bench):
    vm.write(f"{LIB}/web.service", DAEMON)
    for setup, params, expected in [
        ("enable --runtime", {"startup_type": "manual"}, "inactive disabled"),
        ("mask --runtime", {"startup_type": "manual"}, "inactive disabled"),
        ("enable --runtime", {"startup_type": "automatic"}, "inactive enabled"),
        ("start", {"state": "disabled"}, "inactive masked"),
        ("", {"state": "running", "startup_type": "automatic"}, "active enabled"),
        ("", {"startup_type": "disabled"}, "active masked"),
        ("", {"state": "stopped"}, "inactive masked"),
    ]:
        if setup:
            vm.run(f"systemctl --no-reload {setup} web")
        await bench.converge("service", name="web", **params)
        assert state(vm, "web") == expected, params


async def test_alias_refers_to_its_unit_and_wait_sees_it_start(vm, bench):
    vm.write(f"{LIB}/real.service", DAEMON)
    vm.run(f"ln -s real.service {LIB}/nickname.service")
    condition = {"condition": "service_running", "target": "real"}
    assert (await bench.check("wait", **condition)).needs_change
    await asyncio.gather(
        bench.apply("wait", **condition, timeout="15m"),
        bench.converge("service", name="nickname", state="running", startup_type="automatic"),
    )
    assert state(vm, "real") == "active enabled"


async def test_linked_unit_stays_linked_when_disabled(vm, bench):
    vm.write("/opt/linked.service", DAEMON)
    vm.run("systemctl enable --no-reload /opt/linked.service")
    await bench.converge("service", name="linked", startup_type="manual")
    assert state(vm, "linked") == "inactive linked"


async def test_own_unit_is_disabled_and_unreachable_states_are_refused(vm, bench):
    vm.write(f"{ETC}/local.service", DAEMON)
    vm.write(f"{ETC}/local.timer", "[Timer]\nOnActiveSec=1d\n")
    vm.write(f"{LIB}/job.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n")
    vm.run("systemctl --no-reload enable local; systemctl start local")
    for params, message in [
        ({"name": "job", "state": "running"}, "oneshot unit and cannot stay running"),
        ({"name": "job", "startup_type": "automatic"}, "no .Install. section"),
        ({"name": "nope", "state": "running"}, r"cannot load unit nope \(not-found\).*not found"),
    ]:
        for phase in (bench.check, bench.apply):
            with pytest.raises(ModuleError, match=message):
                await phase("service", **params)

    warnings = []
    bench.change_context(on_warning=lambda warning: warnings.append(str(warning)))
    await bench.converge("service", name="local", state="disabled")
    assert (state(vm, "local"), warnings) == ("inactive disabled", [])
    vm.run("systemctl start local.timer")
    result = await bench.check("service", name="local", state="disabled")
    assert "up to date: inactive, disabled; your own unit cannot be masked" in result.message
    assert warnings == ["local.timer still starts local: disable that first"]

    assert not (await bench.check("service", name="nope", state="disabled")).needs_change
    vm.write(f"{ETC}/local.service", "[Service]\nExecStart=bin/player\n")
    for phase in (bench.apply, bench.check):  # before and after the reload
        with pytest.raises(ModuleError, match=r"local\.service:2: .*bin/player"):
            await phase("service", name="local", state="restarted")


async def test_restarted_runs_a_oneshot_unit_and_reports_its_result(vm, bench):
    job = "[Service]\nType=oneshot\nExecStart=/bin/mkdir /var/reindexed\n"
    vm.write(f"{ETC}/reindex.service", DAEMON)
    vm.run("systemctl start reindex")
    vm.write(f"{ETC}/reindex.service", job)  # systemd still knows it as a daemon
    await bench.apply("service", name="reindex", state="restarted")
    vm.run("rmdir /var/reindexed")
    result = await bench.apply("service", name="reindex", state="restarted")
    assert result.message == "reindex: inactive → run once"
    with pytest.raises(ModuleError, match=r"Job for reindex\.service failed"):
        await bench.apply("service", name="reindex", state="restarted")
    assert any("File exists" in line for _, line in bench.lines)


async def test_user_unit_waits_for_a_manager_that_is_starting(vm, bench, monkeypatch):
    # The manager cannot start until the module has begun to wait.
    vm.write(
        f"{ETC}/user@4100.service.d/late.conf",
        "[Service]\nExecStartPre=+/bin/sh -c 'until [ -e /run/asked ]; do sleep 1; done'\n",
    )
    vm.write("/etc/systemd/user/idle.service", "[Service]\nExecStart=/bin/sleep infinity\n")
    hook = 'sleep() { touch /run/asked; command sleep "$@"; }'
    monkeypatch.setattr(service, "_AS_USER", hook + service._AS_USER)
    await bench.apply("user", name="panel", uid=4100)
    is_active = {"script": "systemctl --user is-active idle"}
    bench.change_context(become=Become(user="panel"))
    with pytest.raises(ModuleError, match=r"no session of panel.*enable-linger panel"):
        await bench.apply("shell", **is_active)
    bench.change_context(become=None)
    vm.run("loginctl enable-linger panel")
    vm.write("/etc/systemd/user/empty.service", "[Service]\nType=simple\n")
    with pytest.raises(ModuleError, match="has no ExecStart"):
        await bench.apply("service", name="empty", user="panel", state="running")
    await bench.converge("service", name="idle", user="panel", state="running")
    bench.change_context(become=Become(user="panel"))
    assert (await bench.apply("shell", **is_active)).message == "active"
    vm.run("pgrep -u panel -x sleep; loginctl disable-linger panel")


async def test_restart_uses_a_drop_in_from_a_new_directory(vm, bench):
    vm.write(f"{LIB}/player.service", DAEMON)
    vm.run("systemctl start player")
    vm.write(f"{ETC}/player.service.d/new.conf", OVERRIDE)
    await bench.apply("service", name="player", state="restarted")
    assert command_line(vm, "player") == "/bin/sleep 2d"


async def test_new_unit_files_are_loaded_without_a_restart(vm, bench):
    name = r"hall-screen@a\x2db.service"
    vm.write(f"{LIB}/hall-screen@.service", DAEMON)
    vm.run(f"systemctl start '{name}'")
    for path in (
        f"{LIB}/hall-screen@.service.d/a b.conf",
        f"{ETC}/{name}.d/a b.conf",
        f"{ETC}/hall-.service.d/c.conf",
        f"{ETC}/{name}",
    ):
        vm.write(path, OVERRIDE)
        await bench.converge("service", name=name, state="running")
    assert command_line(vm, f"'{name}'") == "/bin/sleep 1d"


async def test_fixed_service_starts_after_a_crash_loop(vm, bench):
    limit = "[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=1\n"
    vm.write(f"{ETC}/fixed.service", f"{limit}[Service]\nExecStart=/bin/false\nRestart=always\n")
    vm.run("systemctl start fixed")
    vm.wait_for("systemctl is-failed fixed")
    vm.write(f"{ETC}/fixed.service", limit + DAEMON)
    await bench.converge("service", name="fixed", state="running")
    assert command_line(vm, "fixed") == "/bin/sleep 1d"


def write_job(vm, name, command):
    vm.write(f"{ETC}/{name}.service", f"[Service]\nType=oneshot\nExecStart={command}\n")


async def test_timer_starts_the_edited_command(vm, bench):
    write_job(vm, "playlist", "/bin/true")
    vm.write(f"{ETC}/playlist.timer", "[Timer]\nOnCalendar=*:*:0/5\nAccuracySec=1s\n")
    vm.run("systemctl start playlist.timer")
    write_job(vm, "playlist", "/bin/touch /run/playlist")
    await bench.converge("service", name="playlist.timer", state="running")
    vm.wait_for("[ -e /run/playlist ]")
    vm.run("systemctl stop playlist.timer")


@pytest.mark.parametrize("wanted", ["running", "restarted"])
async def test_moved_timers_wait_for_their_next_time(vm, bench, wanted):
    """The reload for one timer also moves the other one."""
    names = [f"named-{wanted}", f"other-{wanted}"]
    timers = " ".join(f"{name}.timer" for name in names)
    for name in names:
        write_job(vm, name, f"/bin/touch /run/fired-{name}")
        vm.write(f"{ETC}/{name}.timer", "[Timer]\nOnCalendar=2099-01-01\n")
    vm.run(f"systemctl start {timers}")
    passed = vm.run("date -d '+1 second' '+%T'; sleep 2")
    for name in names:
        vm.write(f"{ETC}/{name}.timer", f"[Timer]\nOnCalendar={passed}\nAccuracySec=1s\n")
    await bench.apply("service", name=f"{names[0]}.timer", state=wanted)
    assert not (await bench.check("service", name=f"{names[0]}.timer")).needs_change
    tomorrow = vm.run("date -d tomorrow +%F")
    schedule = vm.run(f"systemctl show -P NextElapseUSecRealtime {timers}")
    assert schedule.count(f"{tomorrow} {passed}") == 2
    assert f"fired-{names[0]}" not in vm.run("ls /run")
    assert f"fired-{names[1]}" not in vm.run("ls /run")
    vm.run(f"systemctl stop {timers}; systemctl start {names[0]}; rm /run/fired-{names[0]}")


async def test_edited_socket_listens_on_its_new_port(vm, bench):
    vm.write(f"{ETC}/door.service", DAEMON)
    vm.write(f"{ETC}/door.socket", "[Socket]\nListenStream=127.0.0.1:7001\n")
    vm.run("systemctl start door.socket")
    for port, meanwhile in [
        (7002, "true"),
        (7003, "systemctl start door; systemctl daemon-reload"),
    ]:
        addresses = f"ListenStream=127.0.0.1:{port}\nListenDatagram={port}\nListenStream=/run/door"
        vm.write(f"{ETC}/door.socket", f"[Socket]\n{addresses}\n")
        vm.run(meanwhile)
        await bench.converge("service", name="door.socket", state="running")
        assert vm.run("ss -Hltn | grep -o ':700[0-9]'") == f":{port}"
    assert vm.run("systemctl is-active door") == "active"


async def test_restarted_socket_keeps_the_connections_that_it_has_accepted(vm, bench):
    vm.write(f"{ETC}/gate@.service", "[Service]\nExecStart=/bin/sleep 900\nStandardInput=socket\n")
    vm.write(f"{ETC}/gate.socket", "[Socket]\nListenStream=127.0.0.1:7101\nAccept=yes\n")
    vm.run("systemctl start gate.socket; bash -c ': >/dev/tcp/127.0.0.1/7101'")
    show_pid = "systemctl show -P MainPID 'gate@*'"
    pid = vm.run(f"until {show_pid} | grep '^[1-9]'; do sleep 0.2; done")
    vm.write(f"{ETC}/gate.socket", "[Socket]\nListenStream=127.0.0.1:7102\nAccept=yes\n")
    await bench.converge("service", name="gate.socket", state="running")
    assert (vm.run("ss -Hltn | grep -o ':710[0-9]'"), vm.run(show_pid)) == (":7102", pid)


async def test_enabled_unit_that_nothing_starts_causes_a_warning(vm, bench):
    warnings = []
    bench.change_context(on_warning=lambda warning: warnings.append(str(warning)))
    vm.write(f"{ETC}/typo.service", DAEMON.replace("multi-user", "multiuser"))
    await bench.converge("service", name="typo", startup_type="automatic")
    assert warnings
    assert all("wanted by multiuser.target, which does not exist" in text for text in warnings)

    vm.write(f"{ETC}/typo.service", DAEMON)
    await bench.converge("service", name="typo", startup_type="automatic")
    assert "typo.service" in vm.run("systemctl show -P Wants multi-user.target").split()
    warnings.clear()
    await bench.check("service", name="typo", startup_type="automatic")
    assert warnings == []

    vm.write(f"{ETC}/typo.service", DAEMON.replace("multi-user", "basic"))
    await bench.check("service", name="typo", startup_type="automatic")
    assert "not enabled for basic.target" in warnings[0]


def test_linux_updates_reschedules_running_timers_and_keeps_to_its_hours(vm, project):
    timers = "apt-daily.timer apt-daily-upgrade.timer"
    for job in ("apt-daily", "apt-daily-upgrade"):  # a real job would hold the dpkg lock
        write_job(vm, job, f"/bin/touch /run/ran-{job}")
    vm.run(f"date -s 'tomorrow 18:00'; systemctl enable --now {timers}")
    project.write({"uses": "preflight/linux-updates", "with": {"start": 23, "end": 4}})
    project.run("check", "--save", "review.json")
    project.run("apply", "--reviewed", "review.json")
    schedule = vm.run(f"systemctl show -p TimersCalendar,RandomizedDelayUSec {timers}")
    for expected in ("OnCalendar=*-*-* 23:00:00", "OnCalendar=*-*-* 23:15:00", "=2h 15min"):
        assert expected in schedule
    vm.wait_for("systemctl show -P NextElapseUSecRealtime apt-daily.timer | grep ' 23:'")
    project.run("check", "--exit-code")
    config = vm.run("apt-config dump")
    assert 'APT::Periodic::Unattended-Upgrade "1";' in config
    assert 'Unattended-Upgrade::Automatic-Reboot "true";' in config
    assert 'Unattended-Upgrade::Automatic-Reboot-Time "04:00";' in config
    assert 'Origins-Pattern:: "origin=Raspberry Pi Foundation,' in config
    assert 'Origins-Pattern:: "origin=Debian,' in config

    # The clock jumps past both timers, as after the boot of a machine without a hardware clock.
    for timer in timers.split():
        vm.write(f"{ETC}/{timer}.d/without-delay.conf", "[Timer]\nRandomizedDelaySec=0\n")
    vm.run("systemctl daemon-reload; rm -f /run/ran-apt-*; date -s 'tomorrow 09:30'")
    vm.wait_for(f"[ $(systemctl show -P LastTriggerUSec {timers} | grep -c ' 09:') = 2 ]")
    vm.wait_for(f"[ $(systemctl show -P SubState {timers} | grep -c waiting) = 2 ]")
    assert "ran-apt" not in vm.run("ls /run")
    vm.run("date -s 'tomorrow 03:00'")
    vm.wait_for("ls /run/ran-apt-daily /run/ran-apt-daily-upgrade")


async def test_doctor_tries_a_throwaway_unit(vm, bench, monkeypatch):
    machine, report = Operations(bench.ctx.target), Report(Host(name="vm"))
    needed = {"service": service.BUILTIN, "file": BUILTINS["file"]._replace(trial=None)}
    monkeypatch.setattr(modules, "BUILTINS", needed)  # the other trials need no VM
    await machine.test_elevation("")
    await modules.try_modules(machine, report, 300)
    assert steps(report, "ok") == ["module service"], report.results
    assert "pfdoctor" not in vm.run("ls /run/systemd/system; systemctl list-units -t service")


async def test_unit_that_its_condition_skips_fails_with_that_reason(vm, bench):
    condition = "[Unit]\nConditionPathExists=/dev/projector\n"
    once = "[Service]\nType=oneshot\nExecStart=/bin/true\n"
    units = {"picky": DAEMON, "picky-setup": once + "RemainAfterExit=yes\n", "picky-job": once}
    for name, text in units.items():
        vm.write(f"{ETC}/{name}.service", condition + text)
    for name in ("picky", "picky-setup"):
        with pytest.raises(ModuleError, match="not met: ConditionPathExists=/dev/projector"):
            await bench.apply("service", name=name, state="running")
    await bench.apply("service", name="picky-job", state="restarted")


async def test_instance_of_an_own_template_is_disabled_and_not_masked(vm, bench):
    vm.write(f"{ETC}/mine@.service", DAEMON)
    vm.run("systemctl --no-reload enable mine@left")
    await bench.converge("service", name="mine@left", startup_type="disabled")
    assert state(vm, "mine@left") == "inactive disabled"


@pytest.mark.parametrize(
    ("name", "settings", "message"),
    [
        ("exits", "", "did not stay running and is now failed"),
        ("loops", "Restart=always", "did not stay running"),
        ("forks", "Type=forking", "Job for forks.service failed"),
    ],
)
async def test_crashing_service_fails_and_shows_its_journal(
    vm, bench, monkeypatch, name, settings, message
):
    monkeypatch.setattr(service, "_CONFIRM_RUNNING", SLEEP_UNTIL_EXIT + service._CONFIRM_RUNNING)
    vm.write(f"{ETC}/{name}.service", f"[Service]\nExecStart=/bin/false\n{settings}\n")
    with pytest.raises(ModuleError, match=message):
        await bench.apply("service", name=name, state="running")
    vm.run(f"systemctl stop {name}")
    assert any(f"systemd[1]: {name}.service: Failed with" in line for _, line in bench.lines)
