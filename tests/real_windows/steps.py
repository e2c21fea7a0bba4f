"""The steps of the test on real Windows, and their order.

A step takes the ``Trial``, fails by raising, and may return a text for the report. If this PC
cannot do it, it raises ``CannotRun``. A new step also goes into one of the lists of
``tests/e2e/windows/test_real_windows.py``.
"""

import filecmp
import json
import os
import re
import shutil
import sys
import time

from tests.real_windows import app_cycle, edge, restart
from tests.real_windows.trial import ADMINISTRATOR, HERE, KIOSK, CannotRun, StepFailed

# Each process starts the next, and then appends to its own file for up to ten minutes.
PROCESS_TREE = """
import subprocess, sys, time
depth = int(sys.argv[1])
if depth > 1:
    subprocess.Popen([sys.executable, __file__, str(depth - 1)])
for _ in range(6000):
    with open(f"{__file__}.{depth}.beats", "a") as beats:
        beats.write(".")
    time.sleep(0.1)
"""


def describe_windows(trial):
    return trial.preflight("version", "--version") + trial.fixture("describe-windows")


def describe_defender(trial):
    return trial.fixture("describe-defender")


def list_detections(trial):
    return trial.fixture("list-detections")


def prepare_for_winrm(trial):
    trial.prepare("winrm")


def prepare_for_openssh(trial):
    trial.prepare("ssh")


def disable_administrator(trial):
    trial.fixture("disable-administrator", account=ADMINISTRATOR)


def doctor_over_winrm(trial):
    trial.preflight("doctor-winrm", "doctor", "shop", "--modules", "--yes")


def doctor_over_openssh(trial):
    trial.preflight("doctor-openssh", "doctor", "shop-ssh")


def create_standard_account(trial):
    trial.apply("account", "account.yml")
    trial.fixture("expect-standard-account", account=KIOSK)


def apply_kiosk(trial):
    trial.apply("kiosk", "windows.yml", "--skip-tags", "restart", "--soak", "0")


def apply_kiosk_again(trial):
    record = trial.apply("kiosk-again", "windows.yml", "--skip-tags", "restart", "--soak", "0")
    trial.expect_no_change(record)
    # A call that fails in a batch is repeated on its own, so only the log shows a broken batch.
    log = trial.preflight("batch", "check", "windows.yml", "--skip-tags", "restart", "--debug")
    failures = set(re.findall(r"batch of \d+ calls, (\d+) failed", log))
    trial.expect(failures == {"0"}, f"no batch has run, or calls have failed in one: {failures}")


def failed_task_leaves_no_hive_loaded(trial):
    with trial.expecting_failure("ended with exit code 3"):
        trial.apply("hive", "hive.yml")
    trial.fixture("expect-no-hive", account=KIOSK)


def next_task_sees_the_new_path(trial):
    trial.apply("path", "path.yml", "-e", f"folder={trial.project / 'tools'}")


def apply_actions(trial):
    _expect_no_failure(trial, trial.apply("actions", "actions.yml"))


def apply_actions_again(trial):
    record = trial.apply("actions-again", "actions.yml")
    trial.expect_no_change(record)
    _expect_no_failure(trial, record)


def _expect_no_failure(trial, record):
    """The playbook ignores errors, so that one action does not hide the next. The step does not."""
    failures = [f"{task['task']}: {task.get('error')}" for task in trial.tasks(record, "ignored")]
    trial.expect(not failures, "\n".join(failures))


def apply_git_sync_twice(trial):
    git = shutil.which("git")
    if not git:
        raise CannotRun("Git is not installed.")
    # Git refuses to clone another account's folder, but not a bundle file.
    source, bundle, dest = (trial.project / name for name in ("origin", "origin.bundle", "clone"))
    source.mkdir()
    (source / "page.html").write_text("from Git")
    author = ["-c", "user.name=Trial", "-c", "user.email=trial@example.org"]
    for arguments in (
        ["init", "--initial-branch=main"],
        ["add", "."],
        [*author, "commit", "--no-gpg-sign", "--message=Add a page"],
        ["bundle", "create", bundle, "HEAD", "main"],
    ):
        trial.run("git", [git, "-C", source, *arguments], os.environ)
    variables = ["-e", f"git={git}", "-e", f"repo={bundle}", "-e", f"dest={dest}"]
    trial.apply("git-sync", "git-sync.yml", *variables)
    _expect_copy(source / "page.html", dest / "page.html")
    trial.expect_no_change(trial.apply("git-sync-again", "git-sync.yml", *variables))


def become(trial, account=KIOSK):
    trial.apply("become", "become.yml", "-e", f"account={account}")


def apply_bundle(trial):
    # The bundle's run leaves its record beside it, and so among the logs.
    stick, result = trial.logs / "bundle", trial.project / "from-bundle.txt"
    trial.preflight("stage", "stage", "bundle.yml", "--bundle-output-dir", stick)
    trial.preflight("bundle", "apply", "--bundle", stick, "-t", "shop", "-e", f"dest={result}")
    if (text := result.read_text("utf-8")) != "shop on windows":
        raise StepFailed(f"the bundle wrote {text!r}")


def apply_large_file_over_winrm(trial):
    return _send_large_file(trial, "shop")


def apply_large_file_over_openssh(trial):
    return _send_large_file(trial, "shop-ssh")


def _send_large_file(trial, host):
    source, dest = trial.project / "large.bin", trial.project / f"large-{host}.bin"
    with source.open("wb") as file:
        for _ in range(trial.large_mb):
            file.write(os.urandom(1_000_000))
    start = time.monotonic()
    trial.apply(f"large-{host}", "large.yml", "-t", host, "-e", f"dest={dest}")
    elapsed_s = time.monotonic() - start
    _expect_copy(source, dest)

    # An update that cannot patch or unpack still succeeds, so only its size shows the fault.
    with source.open("ab") as file:
        file.write(b"this compresses " * 200_000)
    record = trial.apply(f"update-{host}", "large.yml", "-t", host, "-e", f"dest={dest}")
    _expect_copy(source, dest)
    if " kB sent" not in record.read_text("utf-8"):
        raise StepFailed(f"a small update sent a megabyte or more: see {record.name}")
    dest.unlink()
    return f"{trial.large_mb} MB in {elapsed_s:.0f} s, including the login"


def cancel_process_tree(trial):
    """A task's timeout cancels three nested processes, which must end before the connection."""
    program = trial.project / "tree.py"
    program.write_text(PROCESS_TREE)
    variables = {"python": sys.executable, "program": str(program)}
    playbook = (HERE / "cancel.yml").read_text("utf-8") + f"\nvars: {json.dumps(variables)}\n"
    (trial.project / "cancel.yml").write_text(playbook, "utf-8")
    trial.apply("cancel", "cancel.yml")


def copy_from_share(trial):
    source, dest = trial.project / "shared", trial.project / "from-share"
    source.mkdir()
    (source / "build.bin").write_bytes(os.urandom(100_000))
    try:
        trial.fixture("create-share", folder=source, password=trial.passwords["share"])
        for run in ("share", "share-again"):  # a connection that was left open breaks the next
            trial.apply(run, "share.yml", "-e", f"source={source}", "-e", f"dest={dest}")
    finally:
        trial.fixture("remove-share")
    _expect_copy(source / "build.bin", dest / "build.bin")


def fetch_over_winrm(trial):
    _fetch_open_log(trial, "shop")


def fetch_over_openssh(trial):
    _fetch_open_log(trial, "shop-ssh")


def _fetch_open_log(trial, host):
    log = trial.project / "player.log"
    with log.open("wb", buffering=0) as file:
        file.write(os.urandom(1_000_000))
        trial.preflight(f"fetch-{host}", "fetch", "-t", host, log)
    (copy,) = (trial.project / "fetched" / host).rglob(log.name)
    _expect_copy(log, copy)


def _expect_copy(source, copy):
    if not filecmp.cmp(source, copy, shallow=False):
        raise StepFailed(f"the copy of {source.name} differs")


STEPS = [
    describe_windows,
    describe_defender,
    prepare_for_winrm,
    doctor_over_winrm,
    create_standard_account,
    apply_kiosk,
    apply_kiosk_again,
    failed_task_leaves_no_hive_loaded,  # before become, which signs the account in
    next_task_sees_the_new_path,
    become,
    apply_bundle,
    cancel_process_tree,
    copy_from_share,
    fetch_over_winrm,
    apply_large_file_over_winrm,
    prepare_for_openssh,  # needs Windows Update, which one of the actions turns off
    doctor_over_openssh,
    fetch_over_openssh,
    apply_large_file_over_openssh,
    apply_actions,
    apply_actions_again,
    apply_git_sync_twice,
    edge.edge_plays_sound_as_standard_account,
    edge.idle_edge_starts_afresh_without_a_crash,
    *app_cycle.STEPS,
]
RESTART = restart.restart_with_reboot_module
# No password is kept across the restart, so the preparation gives the account a new one.
STEPS_AFTER_RESTART = [
    restart.clean_up_after_restart,
    prepare_for_winrm,
    restart.pc_is_back_from_reboot_module,
    restart.kiosk_is_signed_in_and_runs_edge,
    restart.app_has_started_at_sign_in,
    restart.capture_screen,
]
FINAL_STEPS = [disable_administrator, list_detections]
