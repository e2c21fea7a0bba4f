"""Try preflight on this Windows PC, which it turns into a kiosk. Use a spare one.

In a clone of the repository, in a terminal opened with "Run as administrator":

    uv run python -m tests.real_windows

This script has not run on Windows yet; ``tests/e2e/windows/test_real_windows.py`` runs its parts.
"""

import argparse
import ctypes
import socket
import sys
import tempfile
import time
from pathlib import Path

from tests.real_windows import report, steps
from tests.real_windows.trial import ADMINISTRATOR, Trial

CHANGES = f"""\
This test changes {{computer}}, and does not undo it. Run it only on a spare PC. It will:

  - turn on WinRM and the OpenSSH server, installing that if needed, for the local subnet
  - give local administrators their full rights over the network (LocalAccountTokenFilterPolicy)
  - create the administrator "{ADMINISTRATOR}" with a random password, and disable it at the end
  - create the account "kiosk", or replace its password, and let it log on as a batch job
  - apply docs/example/windows.yml: from the next restart, "kiosk" signs in by itself and Edge
    fills the screen
  - turn off sleep, the screen saver, Fast Startup, touch gestures and the privacy questions
  - turn off the firewall's prompts, and run an app that listens on a port
  - create and remove an account, a service and other test resources named pfdoctor-*
  - create and remove the share "preflight-share", with an account of that name
{{restart}}
The report and the logs go to {{logs}}.
"""
RESTART = """\
  - restart the PC, continue once from this clone as SYSTEM, and capture the kiosk's screen, which
    Defender may record as a detection
"""
EXIT_REFUSED = 3


def is_windows_administrator():
    return sys.platform == "win32" and bool(ctypes.windll.shell32.IsUserAnAdmin())


def ask_for_name(computer):
    if not sys.stdin.isatty():
        return ""
    try:
        return input(f"To continue, type the name of this PC ({computer}): ").strip()
    except (EOFError, KeyboardInterrupt):
        return ""


def run_trial(logs, chosen_steps, *, restart=False):
    logs.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="preflight-", ignore_cleanup_errors=True) as project:
        trial = Trial(Path(project), logs)
        try:
            passed = report.run_steps(trial, chosen_steps)
        finally:
            ended_cleanly = report.run_steps(trial, steps.FINAL_STEPS)
        is_restarting = restart and report.run_steps(trial, [steps.restart])
        if not is_restarting:
            passed = report.conclude(trial)
    print(f"The report to send is {logs / report.NAME}. It holds no password.")
    return 0 if passed and ended_cleanly else 1


def main(argv):
    parser = argparse.ArgumentParser(
        prog="python -m tests.real_windows", description=__doc__.splitlines()[0]
    )
    parser.add_argument("--confirm", metavar="NAME", help="this PC's name, instead of the question")
    parser.add_argument(
        "--restart", action="store_true", help="also restart, sign in and capture the screen"
    )
    parser.add_argument("--resume", type=Path, help=argparse.SUPPRESS)
    args = parser.parse_args(argv)
    if args.resume:
        if not (args.resume / report.NAME).is_file():
            parser.error(f"{args.resume} holds no test to continue")
        return run_trial(args.resume, steps.STEPS_AFTER_RESTART)
    computer = socket.gethostname()
    logs = Path("windows-logs", time.strftime("%Y%m%d-%H%M%S")).resolve()
    print(CHANGES.format(computer=computer, logs=logs, restart=RESTART if args.restart else ""))

    if not is_windows_administrator():
        print('Nothing was changed: this needs Windows, and "Run as administrator".')
        return EXIT_REFUSED
    if (args.confirm or ask_for_name(computer)).lower() != computer.lower():
        print(f"Nothing was changed. To agree, type the PC's name, or pass --confirm {computer}.")
        return EXIT_REFUSED
    return run_trial(logs, steps.STEPS, restart=args.restart)


if __name__ == "__main__":
    sys.stdout.reconfigure(errors="replace", line_buffering=True)
    sys.exit(main(sys.argv[1:]))
