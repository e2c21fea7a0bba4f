"""The expensive tests of ``../test_plan_on_terminal.py``."""

import pytest

from tests.e2e.cli.test_plan_on_terminal import plan as plan

KIOSK = {"name": "Kiosk", "uses": "preflight/linux-kiosk", "with": {"media_folder": "films"}}


def test_kiosk_is_one_task_with_its_inputs(plan):
    assert plan(KIOSK, "--skip-tags", "packages")[:4] == [
        "here (local)",
        "1 preflight/linux-kiosk Kiosk (partly skipped by tags)",
        "media_folder: films",
        "health:",
    ]


def test_verbose_and_a_pipe_show_all_steps(plan):
    lines = plan(KIOSK, "-v")
    assert any("Copy media_folder" in line for line in lines)
    assert lines == plan(KIOSK, is_terminal=False)


@pytest.mark.parametrize(
    ("action", "inputs"),
    [
        ("linux-kiosk", {"url": "https://hidden:hidden/ hidden@shown.test"}),
        ("linux-kiosk", {"url": "hidden:hidden@shown.test/?key=hidden"}),
        ("linux-kiosk", {"next_urls": ["http://hidden@shown.test", "hidden:hidden@b.test"]}),
        ("linux-app", {"name": "shown", "args": ["--token", "hidden"]}),
        ("linux-app", {"name": "shown", "environment": {"API_KEY": "hidden"}}),
        ("autologin", {"username": "shown", "password": "hidden"}),
        ("git-sync", {"repo": "shown", "dest": "C:/a", "ssh_private_key": "hidden"}),
    ],
)
def test_no_login_is_shown(plan, action, inputs):
    text = "\n".join(plan({"uses": f"preflight/{action}", "with": inputs}))
    assert ("shown" in text, "hidden" in text) == (True, False), text
