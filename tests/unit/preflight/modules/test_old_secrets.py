"""No module shows a secret that it wrote earlier, and that masking no longer knows."""

import getpass
from types import SimpleNamespace

import pytest

from preflight.events import Change
from preflight.interfaces.module import RunEnvironment, TaskContext
from preflight.modules import BUILTINS, cron
from preflight.modules.windows import registry, scheduled_task, service, shortcut
from preflight.modules.windows.support.task_xml import Task, write_task
from preflight.redaction import redact_content, redact_old_text
from tests.support.modules import workbench

OLD = "Walrus-77"
SSH_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"
KEY = r"HKLM:\SOFTWARE\Exhibit"

CRONTAB = cron.Crontab(
    text=f"FEED={OLD}\n0 3 * * * fetch {OLD} # preflight: films\n",
    account="kiosk",
    unknown_account=False,
)
SERVICE = service.ServiceState(
    name="Player", status="Running", startup="Automatic", command=f'"C:\\old.exe" {OLD}'
)
TASK = scheduled_task.TaskState(xml=write_task(Task(execute="a.exe", arguments=OLD), ""))
LINK = shortcut.Link(target="C:\\a.exe", args=OLD, icon="", working_dir="")
SHORTCUT = shortcut.ShortcutState(
    path="C:\\a.lnk",
    actual=LINK,
    desired=shortcut.Link(target="C:\\a.exe", args="plain", icon="", working_dir=""),
)


def value(data=OLD, kind="String"):
    return registry.KeyState(
        exists=True, values=[registry.ValueState(name="Feed", kind=kind, data=data)]
    )


CASES = [
    ("cron", {"name": "films", "schedule": "0 3 * * *", "job": "fetch"}, CRONTAB),
    ("cron", {"name": "films", "ensure": "absent"}, CRONTAB),
    ("cron", {"variable": "FEED", "value": "plain"}, CRONTAB),
    ("cron", {"variable": "FEED", "ensure": "absent"}, CRONTAB),
    ("environment", {"name": "Feed", "value": "plain"}, value()),
    ("environment", {"name": "Feed", "ensure": "absent"}, value(kind="ExpandString")),
    ("registry", {"path": KEY, "values": {"Feed": 1}}, value()),
    ("registry", {"path": KEY, "values": {"Feed": "plain"}}, value([OLD], "MultiString")),
    ("registry", {"path": KEY, "values": [{"name": "Feed", "ensure": "absent"}]}, value()),
    (
        "scheduled_task",
        {"name": "T", "execute": "a.exe", "arguments": "x", "trigger": "startup"},
        TASK,
    ),
    ("service", {"name": "Player", "execute": "C:/old.exe", "arguments": "plain"}, SERVICE),
    ("service", {"name": "Player", "execute": "C:/new.exe"}, SERVICE),
    ("shortcut", {"destination": "C:\\a.lnk", "target": "C:\\a.exe", "args": "plain"}, SHORTCUT),
]
# These have a test below, and one for all output formats in tests/e2e/secrets.
ON_REAL_FILES = "authorized_key file file_key file_line"
# These show only names, paths, numbers, digests and states, or have no diff.
WITHOUT_FREE_TEXT = """archive assert automatic_logon choco_package chocolatey_package debug
    directory download firewall_rule group hostname package power_plan powershell reboot
    remove_appx_packages screen shell stat symlink sync system_package timezone user wait
    windows_feature winget_package"""


def context(**fields):
    ctx = SimpleNamespace(**{"mask": str, "used_secrets": (), "run": RunEnvironment(), **fields})
    ctx.hide_replaced_secrets = lambda changes: TaskContext.hide_replaced_secrets(ctx, changes)
    return ctx


def shown(name, args, state, **fields):
    module = service.MODULE if name == "service" else BUILTINS[name].module
    params = module.bind(args)
    return str(module.redact(params, state, module.diff(params, state).changes, context(**fields)))


def test_every_module_is_covered():
    covered = {name for name, _, _ in CASES}
    assert covered.union(ON_REAL_FILES.split(), WITHOUT_FREE_TEXT.split()) == set(BUILTINS), (
        f"add the new module in {__file__}: to WITHOUT_FREE_TEXT if its diff shows only names, "
        "paths, numbers and states. Otherwise override its is_free_text, and add it to CASES"
    )


@pytest.mark.parametrize(("name", "args", "state"), CASES)
def test_old_text_is_shown_only_in_a_project_without_secrets(name, args, state):
    assert OLD in shown(name, args, state)
    assert OLD not in shown(name, args, state, run=RunEnvironment(has_secrets=True))


def test_numbers_and_lists_of_folders_stay_visible():
    number = {"path": KEY, "values": {"Feed": 1}}
    assert "dword 4242" in shown(
        "registry", number, value(4242, "DWord"), run=RunEnvironment(has_secrets=True)
    )
    folders = {"name": "Feed", "remove": "C:\\old"}
    assert "old" in shown(
        "environment", folders, value("C:\\old;C:\\b"), run=RunEnvironment(has_secrets=True)
    )


def test_whatever_a_secret_replaces_is_hidden():
    args = {"path": KEY, "values": {"Feed": "Seal-88"}}
    masked = shown("registry", args, value(4242, "DWord"), mask=lambda t: t.replace("Seal", "*"))
    assert "4242" not in masked


@pytest.mark.parametrize(
    "text",
    ["password = {}", "https://u:{}@host/", "https://host/?key={}", "Bearer {}", "run --token {}"],
)
def test_text_that_looks_like_a_credential_is_hidden_in_any_project(text):
    change = Change(path="p", before=text.format(OLD), after="plain")
    assert OLD not in str(redact_old_text(change, context()))
    assert OLD not in str(redact_content(change, context(), private=False, show_diff=None))


@pytest.mark.parametrize(
    ("fields", "private", "show_diff", "is_shown"),
    [
        ({}, False, None, True),
        ({}, True, None, False),
        ({"used_secrets": ["db"]}, False, None, False),
        ({"mask": lambda text: text.replace("plain", "*")}, False, None, False),
        ({}, False, False, False),
        ({"used_secrets": ["db"]}, True, True, True),
    ],
)
def test_content_of_a_file(fields, private, show_diff, is_shown):
    change = Change(path="p", before=OLD, after="plain")
    visible = redact_content(change, context(**fields), private=private, show_diff=show_diff)
    assert (OLD in str(visible)) == is_shown


@pytest.mark.parametrize(
    ("name", "args", "mode"),
    [
        ("file", {"content": "plain"}, 0o600),
        ("file", {"content": "plain", "mode": "0600"}, 0o644),
        ("file_key", {"format": "ini", "values": {"environment": "plain"}}, 0o600),
        ("file_key", {"format": "ini", "remove": ["environment"]}, 0o644),
        ("file_line", {"line": "plain", "like": "environment*"}, 0o600),
        ("file_line", {"ensure": "absent", "like": "environment*"}, 0o644),
        ("file_line", {"line": "another line"}, 0o644),
        ("authorized_key", {"user": getpass.getuser(), "key": SSH_KEY, "ensure": "absent"}, 0o600),
    ],
)
async def test_old_text_of_a_real_file(tmp_path, name, args, mode):
    path = tmp_path / "file"
    path.write_text(f'environment="FEED={OLD}" {SSH_KEY}\n')
    path.chmod(mode)
    async with workbench(tmp_path) as bench:
        bench.change_context(run=RunEnvironment(has_secrets=True))
        check = await bench.check(name, **args, **{"dest" if name == "file" else "path": str(path)})
    assert OLD in str(check.changes)
    assert OLD not in str(bench.ctx.visible_changes(check))
