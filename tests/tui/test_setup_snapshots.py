"""Snapshots of the dialogs that follow a contact with a machine."""

from pathlib import PurePosixPath

import pytest

from preflight.doctor.report import Report
from preflight.new_machine import NewMachine
from preflight.project.inventory.hosts import Host
from preflight_tui.console.home.add_machine import (
    WideChoiceDialog,
    confirmation,
    host_key_lines,
    key_offer,
    report_lines,
)
from preflight_tui.console.screens.dialogs import Answer
from screenshots.shots import Shot, capture, create_app
from tests.tui.test_snapshots import pytestmark as pytestmark

BACK = "Back to the details"


def host_key(_home):
    fingerprint = "SHA256:uNiVztksCsDhcc0u9e8BujQXVUpKZIDTMczCvj3tD2s"
    file = PurePosixPath("/home/kim/.ssh/known_hosts")
    lines = host_key_lines("192.0.2.43:22", "ssh-ed25519", fingerprint, file)
    return WideChoiceDialog(
        "New host key", lines, Answer("dialog.yes", "Trust this key"), decline=BACK
    )


def diagnosis(_home):
    report = Report(Host(name="shop-03"))
    for step in ("settings", "name", "port", "host key"):
        report.add(step, "ok")
    report.add("login", "failed", "192.0.2.43:22 refused the login of admin")
    answer = Answer("add.confirm", "Add it anyway")
    lines = report_lines(report.results)
    return WideChoiceDialog("shop-03 failed the test", lines, answer, decline=BACK)


def ssh_key(home):
    host, machine = Host(name="shop-03"), NewMachine(address="shop-03", password="typed")
    report = Report(host)
    for step in ("settings", "name", "port", "host key", "login"):
        report.add(step, "ok")
    offer = key_offer(None, is_windows=False)
    lines, answers = confirmation(home.overview.project, machine, host, offer, has_passed=True)
    lines = [*report_lines(report.results), *lines]
    return WideChoiceDialog("shop-03 is ready", lines, *answers, decline=BACK, recommended=True)


@pytest.mark.parametrize("dialog", [host_key, diagnosis, ssh_key])
def test_dialog_matches_snapshot(dialog, snap_compare):
    shot = Shot("museum")

    async def before(pilot):
        await pilot.app.push_screen(dialog(pilot.app.home))
        await capture(pilot, shot)

    assert snap_compare(create_app(shot), terminal_size=shot.size, run_before=before)
