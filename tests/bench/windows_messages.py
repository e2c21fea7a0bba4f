"""Count the messages that an apply sends to the simulated Windows PC, over WinRM.

Usage: ``python -m tests.bench.windows_messages [--trace] [JOB ...]``. It needs the pwsh lab.
Messages follow one another, so each costs a round trip. ``--trace`` prints what each contains.
"""

import argparse
import base64
import json
import tempfile
from pathlib import Path

from tests.e2e.windows.test_kiosk import prepare_new_pc, save, show_desktop, tutorial
from tests.support import command
from tests.support.windows.targets import write_project
from tests.support.wsman.server import wsman


def prepare_tutorial(folder, server):
    prepare_new_pc(server.machine)
    show_desktop(server.machine, r"PC\kiosk", "msedge.exe --kiosk")
    write_project(folder, server)
    save(folder, tutorial())


def prepare_settings(folder, server):
    """Write 20 tasks: five times a folder, two small files and a registry value."""
    tasks = []
    for number in range(5):
        place = str(server.folder / f"exhibit-{number}")
        tasks += [
            {"directory": {"path": place}},
            {"file": {"dest": f"{place}/settings.json", "content": f'{{"screen": {number}}}'}},
            {"file": {"dest": f"{place}/title.txt", "content": f"Exhibit {number}"}},
            {"registry": {"path": rf"HKLM:\SOFTWARE\Show\{number}", "values": {"Volume": 50}}},
        ]
    write_project(folder, server, *tasks)


def sign_in(machine):
    """Load the kiosk's registry, as its sign-in does."""
    root = rf"HKEY_USERS\{machine['accounts']['kiosk']}"
    machine["registry"] |= {rf"{root}\{key}": data for key, data in machine.hive("kiosk").items()}


SIGNED_IN = "nothing to change, signed in"
# Each job has its phases, with their goals.
JOBS = {
    "tutorial": (
        prepare_tutorial,
        {"first apply": 80, "nothing to change, signed out": "none", SIGNED_IN: 20},
    ),
    "settings": (prepare_settings, {"first apply": 28, "nothing to change": 5}),
}


def describe(message):
    """Return the verbs of a message, each with the name of its script."""
    words = []
    for line in message.decode().splitlines():
        if len(fields := line.split(" ")) != 4 or not line.endswith(";"):
            words.append("…")  # a line that is spread over several messages
        elif fields[2] in ("call", "script", "exec"):
            request = json.loads(base64.b64decode(fields[3][:-1]))
            words.append(f"{fields[2]} {request.get('name', '')}")
        elif fields[2] not in ("input", "data"):
            words.append(fields[2])
    return ", ".join(words)


def measure(name, *, trace):
    prepare, goals = JOBS[name]
    with tempfile.TemporaryDirectory() as temporary, wsman(Path(temporary) / "pc") as server:
        folder = Path(temporary)
        prepare(folder, server)
        for phase, goal in goals.items():
            if phase == SIGNED_IN:
                sign_in(server.machine)
            messages = []
            server.shells.on_input = messages.append
            result = command.preflight(folder, "apply", "site.yml")
            assert result.code == 0, result.out + result.err
            kilobytes = sum(map(len, messages)) / 1000
            print(f"{name}, {phase}: {len(messages)} messages (goal: {goal}), {kilobytes:.0f} kB")
            if trace:
                print(*(f"  {describe(message)}" for message in messages), sep="\n")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("jobs", nargs="*", default=list(JOBS))
    parser.add_argument("--trace", action="store_true")
    args = parser.parse_args()
    command.TIMEOUT_S = 600  # the counts hold on a busy machine too
    for job in args.jobs:
        measure(job, trace=args.trace)
