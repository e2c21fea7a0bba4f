"""The app of docs/guides/desktop.md, from the first deploy to going back."""

import yaml
from PIL import Image

from tests.support.command import RunningCommand
from tests.support.desktop_guide import move_to_desktops
from tests.support.example import copy_example
from tests.support.git_server import git
from tests.support.labs import require_lab
from tests.support.qemu import TIMEOUT_S, VirtualMachine
from tests.support.vm import DESKTOP_VM, connection
from tests.support.waiting import wait_until

pytestmark = DESKTOP_VM

NAVY = bytes((0, 0, 128))
LOG = "/home/kiosk/.local/state/preflight/crystal.log"


def only_copy(machine, dump):
    """Wait until the app covers the monitor, with no panel or title bar. Return its PID."""

    def is_shown():
        machine.screenshot(dump)
        with Image.open(dump) as screen:
            top = screen.convert("RGB").crop((0, 0, screen.width, 20))
            return top.tobytes().count(NAVY) > top.width * top.height * 0.9

    machine.wait_for("pgrep -x ico")
    wait_until(is_shown, lambda: f"the monitor still shows {dump}", TIMEOUT_S, poll_s=3)
    (pid,) = machine.run("pgrep -x ico").split()
    return pid


def test_app_survives_a_restart_a_kill_and_a_bad_build(tmp_path):
    museum = tmp_path / "museum"

    def run(*arguments, code=0):
        with RunningCommand(museum, arguments) as process:
            outcome = process.end()
        print(outcome.out, outcome.err)
        assert outcome.code == code
        return outcome.out

    def apply(*flags):
        output = run("apply", "exhibits.yml", "-t", "minerals", "--soak", "0", *flags)
        assert "health: healthy" in output
        return output

    def edit(name, old, new):
        text = (museum / name).read_text()
        assert old in text
        (museum / name).write_text(text.replace(old, new))

    with VirtualMachine(require_lab("vm-desktop"), tmp_path) as machine:
        machine.set_clock('TZ="Europe/Berlin" tomorrow 12:00')
        copy_example(museum, {"minerals": connection(machine)})
        move_to_desktops(museum)
        # A second name for the machine, which a rollout must not reach.
        project = yaml.safe_load((museum / "preflight.yml").read_text())
        second = {"name": "second", "groups": ["exhibits"], **connection(machine)}
        project["inventory"]["hosts"].append(second)
        (museum / "preflight.yml").write_text(yaml.safe_dump(project))
        # Under emulation, the desktop needs minutes to start, and drawing is expensive.
        edit("exhibits.yml", "{condition: always}", f"{{condition: always, timeout: {TIMEOUT_S}}}")
        edit("exhibits.yml", "Crystal app, retries: 6,", "Crystal app, retries: 1,")
        edit("exhibits.yml", "Motion,", f"Motion, when: look is defined, timeout: {TIMEOUT_S}s,")
        edit("builds/crystal/settings.conf", "0.04", "2")
        edit("builds/crystal/start.sh", "-lw 6", "-lw 6 &")  # a stub that exits
        git(museum, "init", "-q")
        git(museum, "add", "builds")
        git(museum, "commit", "-qm", "Open the exhibit")

        boot_id = machine.run("cat /proc/sys/kernel/random/boot_id")
        apply()
        assert machine.run("cat /proc/sys/kernel/random/boot_id") != boot_id
        first = only_copy(machine, tmp_path / "first.png")

        # A crash in the first minute after the sign-in would be forgiven.
        machine.wait_for(f"[ $(ps -o etimes= -p {first}) -gt 60 ]")
        machine.run(f"kill -KILL {first}; echo '# mine' >>/opt/crystal/settings.conf")
        machine.wait_for(f"[ ! -e /proc/{first} ]")
        assert only_copy(machine, tmp_path / "killed.png") != first
        assert "crystal has crashed in its first hour" in machine.run(
            "! preflight-app health crystal 2>&1"
        )
        status = run("exec", "-t", "minerals", "--become", "--", "preflight-app", "status")
        assert "crystal  unhealthy" in status

        edit("builds/crystal/start.sh", "navy", "nvay")
        edit("builds/crystal/start.sh", "-lw 6 &", "-lw 6")
        (museum / "builds/crystal/plugin").touch()
        git(museum, "add", "builds")
        git(museum, "commit", "-qm", "Break the app")
        output = run(
            "apply", "exhibits.yml", "--tags", "app", "--waves", "1,rest", "--soak", "0", code=1
        )
        assert "crystal has crashed" in output
        assert "last output: " in output
        assert "HALTED in wave 1" in output
        assert "wave 2 starts" not in output
        run("fetch", "-t", "minerals", "--become", LOG)
        assert "nvay" in (museum / f"fetched/minerals{LOG}").read_text()

        git(museum, "revert", "--no-edit", "HEAD")
        apply("--tags", "app")
        restored = only_copy(machine, tmp_path / "restored.png")
        assert machine.run("ls -A /opt/crystal").split() == ["settings.conf", "start.sh"]
        assert "# mine" in machine.run("cat /opt/crystal/settings.conf")

        assert "changed" not in apply().splitlines()[-1]
        assert only_copy(machine, tmp_path / "unchanged.png") == restored

        # Without a launcher, as for a new app, root starts one in the running desktop.
        machine.run("pkill -KILL -u kiosk -xf '/bin/sh .*preflight-app supervise crystal'")
        machine.wait_for("flock -n ~kiosk/.local/state/preflight/crystal.lock true")
        run("exec", "-t", "minerals", "--become", "--", "preflight-app", "restart", "crystal")
        assert only_copy(machine, tmp_path / "joined.png") != restored
        run("health", "exhibits.yml", "-t", "minerals", "-e", "look=true")
