"""A technician's repair in a real terminal, on a machine with a real systemd."""

from tests.support.vm import SHARED_VM
from tests.tui.terminal import PYTHON, tmux

pytestmark = SHARED_VM

UNIT = """\
[Service]
ExecStart=/bin/sh -c 'echo "[b]started as $$$$"; exec sleep infinity'
[Install]
WantedBy=multi-user.target
"""


def test_a_service_is_read_and_restarted_and_its_machine_rebooted(vm, project):
    vm.write("/etc/systemd/system/door.service", UNIT)
    project.write({"service": {"name": "door", "state": "running", "startup_type": "automatic"}})
    project.run("apply")
    main_pid, boot_id = "systemctl show -P MainPID door", "cat /proc/sys/kernel/random/boot_id"
    first_pid, first_boot = vm.run(main_pid), vm.run(boot_id)
    try:
        with tmux(project.folder, (80, 24)) as terminal:
            terminal.start(PYTHON)
            terminal.sees("Machines (1)")
            terminal.keys("m")
            terminal.sees("Restart an app or a service", "Reboot", "Take out of service")
            terminal.keys("r")
            terminal.reads("Restart door.service on vm")
            terminal.keys("y")
            terminal.sees("waiting for door.service on vm")
            second_pid = vm.run(main_pid)
            assert second_pid != first_pid

            terminal.keys("l")
            terminal.reads("door.service on vm", "its journal")
            terminal.keys("Enter")
            terminal.sees(f"[b]started as {first_pid}", f"[b]started as {second_pid}")
            vm.run("systemctl restart door")
            terminal.sees(f"[b]started as {vm.run(main_pid)}")
            terminal.keys("Escape")
            terminal.sees("Machines (1)")
            terminal.lacks("door.service on vm")
            terminal.lacks("checking the health")

            terminal.keys("m")
            terminal.sees("Reboot")
            terminal.keys("b")
            terminal.sees("Reboot vm now")
            terminal.keys("y")
            vm.wait_for(f'[ "$({boot_id})" != {first_boot} ]')
            terminal.sees("FINISHED", "1 changed")
    finally:
        vm.run("systemctl disable --now door; rm /etc/systemd/system/door.service")
