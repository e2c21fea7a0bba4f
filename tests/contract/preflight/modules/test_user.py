"""The ``user`` module with the real account tools and temporary accounts."""

from __future__ import annotations

import grp
import pwd
import subprocess
from collections.abc import Generator
from pathlib import Path

import pytest

from preflight.errors import ModuleError, Reason
from preflight.interfaces.effects import CHANGES_ANYTHING
from preflight.interfaces.target import ExecResult
from tests.support.accounts import (
    TemporaryNames,
    accounts_skip_reason,
    exists,
    make_account,
    shadow_of,
    temporary_names,
)
from tests.support.modules import Workbench

pytestmark = pytest.mark.xdist_group("accounts")  # the tools lock the same files

PASSWORD = 'it\'s a "$HOME" \\ pässword: 秘密\\'
HASHES = (
    f"$6$rounds=5000$salt${'a' * 86}",
    f"!$1$salt${'a' * 22}\n",
    f"$y$j9T$salt${'a' * 43}",
    f"$2b$12${'a' * 53}",
)


@pytest.fixture
def names() -> Generator[TemporaryNames]:
    if accounts_skip_reason():
        pytest.skip(accounts_skip_reason())
    with temporary_names() as names:
        yield names


async def test_check_costs_one_exec_and_changes_nothing(
    bench: Workbench, names: TemporaryNames
) -> None:
    name = names.new()
    result = await bench.check("user", name=name, password=PASSWORD, shell="/bin/sh")
    assert (result.needs_change, bench.target.exec_count) == (True, 1)
    assert not exists(name)


async def test_system_account_has_low_uid_and_no_home(
    bench: Workbench, names: TemporaryNames
) -> None:
    name = names.new()
    await bench.converge("user", name=name, system=True)
    entry = pwd.getpwnam(name)
    assert entry.pw_uid < 1000
    assert not Path(entry.pw_dir).exists()


async def test_resets_a_drifted_password(bench: Workbench, names: TemporaryNames) -> None:
    name = names.new()
    await bench.converge("user", name=name, password=PASSWORD)
    kept = shadow_of(name)
    assert kept.startswith("$")
    drifted = await bench.converge("user", name=name, password="another one")
    (change,) = drifted.changes
    assert change.path == f"{name} (password)"
    assert "another one" not in (change.after or "")
    assert shadow_of(name) != kept


async def test_password_appears_in_no_script_or_change(
    bench: Workbench, names: TemporaryNames
) -> None:
    name = names.new()
    result = await bench.converge("user", name=name, password=PASSWORD)
    assert PASSWORD not in repr(result)
    assert not [script for script in bench.target.scripts if "pässword" in script]


async def test_compares_with_openssl_without_perl(
    bench: Workbench, names: TemporaryNames, monkeypatch: pytest.MonkeyPatch
) -> None:
    known, unknown = names.new(), names.new()
    await bench.apply("user", name=unknown, password="s3cret")
    make_account(known)
    hashed = hash_of("s3cret", "abc")
    await bench.apply("user", name=known, password_hash=hashed)
    for tool in ("sh", "getent", "id", "cut", "openssl"):
        (bench.folder / tool).symlink_to(f"/usr/bin/{tool}")
    monkeypatch.setenv("PATH", str(bench.folder))
    assert not (await bench.check("user", name=known, password="s3cret")).needs_change
    assert (await bench.check("user", name=known, password="s3cre")).needs_change
    result = await bench.check("user", name=unknown, password="other")
    assert result.needs_change
    if shadow_of(unknown).startswith("$y$"):
        assert result.changes[0].before == "unknown"
        assert "cannot be compared" in bench.lines[-1][1]
        (bench.folder / "sync").symlink_to("/usr/bin/sync")
        await bench.apply("user", name=unknown, password="other")


def hash_of(password: str, salt: str) -> str:
    command = ["openssl", "passwd", "-6", "-salt", salt, "-stdin"]
    done = subprocess.run(command, input=password.encode(), capture_output=True, check=True)
    return done.stdout.decode().strip()


@pytest.mark.parametrize("state", ["!", "*"])
async def test_replaces_a_locked_password(
    bench: Workbench, names: TemporaryNames, state: str
) -> None:
    name = names.new()
    make_account(name)
    subprocess.run(["usermod", "-p", state, name], check=True)
    await bench.converge("user", name=name, password=PASSWORD)
    assert shadow_of(name).startswith("$")


async def test_missing_group_fails_before_any_change(
    bench: Workbench, names: TemporaryNames
) -> None:
    name, missing = names.new(), names.new()
    for phase in (bench.check, bench.apply):
        with pytest.raises(ModuleError, match=f"cannot add {name} to {missing}: no such group"):
            await phase("user", name=name, groups=[missing])
    bench.change_context(unapplied=(CHANGES_ANYTHING,))
    assert (await bench.check("user", name=name, groups=[missing])).needs_change
    assert not exists(name)


def primary_group_of(name):
    return grp.getgrgid(pwd.getpwnam(name).pw_gid).gr_name


async def test_only_a_new_accounts_own_primary_group_is_created(bench, names):
    name, missing = names.new(), names.new()
    with pytest.raises(ModuleError, match=f"cannot add {name} to {missing}: no such group"):
        await bench.apply("user", name=name, group=missing)
    assert not exists(name)
    await bench.converge("user", name=name, group=name)
    assert primary_group_of(name) == name
    bench.change_context(unapplied=(CHANGES_ANYTHING,))
    assert (await bench.check("user", name=name, group=missing)).needs_change


async def test_account_in_use_gives_the_cause_and_the_fix(bench, names):
    name = names.new()
    make_account(name)
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, user=name) as program:
        message = f"is logged in .* used by process {program.pid}.*: log it out"
        for params in ({"ensure": "absent"}, {"uid": 47124}):
            with pytest.raises(ModuleError, match=message):
                await bench.apply("user", name=name, **params)
    await bench.converge("user", name=name, ensure="absent")


async def test_never_removes_a_system_directory(bench: Workbench, names: TemporaryNames) -> None:
    name = names.new()
    make_account(name)
    # The home is one that does not exist, so that even a broken guard would remove nothing.
    subprocess.run(["usermod", "-d", f"/usr/{name}", name], check=True)
    for phase in (bench.check, bench.apply):
        with pytest.raises(ModuleError, match="never removed"):
            await phase("user", name=name, ensure="absent", remove_home=True)
    assert exists(name)


@pytest.mark.parametrize(
    ("args", "warning"),
    [
        ({"password_hash": "open sesame"}, "is not a hash"),
        ({"shell": "/bin/no-such-shell"}, "cannot log in until the shell"),
        ({"password_hash": "!\n", "shell": "/no/such/nologin"}, ""),
        ({"password_hash": "!", "shell": "/no/such/nologin"}, ""),
        ({"password": "$6$dollars!", "shell": "/bin/sh"}, ""),
    ],
)
async def test_warns_of_params_that_prevent_a_login(bench, names, args, warning):
    await bench.check("user", name=names.new(), **args)
    error = bench.ctx.run.warning_gate.remaining_error(bench.target.name)
    messages = [error.message] if error else [line for _, line in bench.lines]
    assert [warning in message for message in messages] == [True] * bool(warning)
    assert bool(error) == (warning == "is not a hash")


async def test_reports_useradd_errors(bench: Workbench, names: TemporaryNames) -> None:
    name = names.new()
    with pytest.raises(ModuleError, match="invalid user name") as caught:
        await bench.apply("user", name=name * 3)
    assert caught.value.reason is Reason.MODULE_ERROR


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({}, "'name' is missing"),
        ({"name": "-x"}, "must be an account name"),
        ({"name": "1000"}, "must be an account name"),
        ({"name": "a b"}, "must be an account name"),
        ({"name": "a`id`"}, "must be an account name"),
        ({"name": "a", "groups": ["$(id)"]}, "must be a group name"),
        ({"name": "x", "password": "a\nb"}, "line break"),
        ({"name": "x", "password": ""}, "empty"),
        ({"name": "x", "password": "a", "password_hash": "$6$a$b"}, "mutually exclusive"),
        ({"name": "x", "password_hash": "a:b"}, "not a hash"),
        *(
            ({"name": "x", "password": marker}, "lock marker.*password_hash")
            for marker in ("!", "*", "!!", "!*", "*LK*", "*************")
        ),
        *(({"name": "x", "password": text}, "this hash.*password_hash") for text in HASHES),
        ({"name": "x", "home": "here"}, "must be absolute"),
        ({"name": "x", "shell": "~/sh"}, "which are not expanded"),
        ({"name": "root", "ensure": "absent"}, "root is never removed"),
    ],
)
async def test_rejects_invalid_params(
    bench: Workbench, args: dict[str, object], message: str
) -> None:
    bench.target.forbidden = True
    with pytest.raises(ModuleError, match=message) as caught:
        await bench.check("user", **args)
    assert caught.value.reason is Reason.INVALID_PARAMS


async def test_truncated_password_creates_no_account(
    bench: Workbench, names: TemporaryNames, monkeypatch: pytest.MonkeyPatch
) -> None:
    name, real_exec = names.new(), bench.target.exec

    async def truncate_stdin(script: str, *, stdin: bytes = b"", **options: object) -> ExecResult:
        stdin = stdin[:-3] if "chpasswd" in script else stdin
        return await real_exec(script, stdin=stdin, **options)

    monkeypatch.setattr(bench.target, "exec", truncate_stdin)
    with pytest.raises(ModuleError, match="input was truncated"):
        await bench.apply("user", name=name, password=PASSWORD)
    assert not exists(name)


async def test_remove_home_waits_for_ensure_absent(bench):
    assert not (await bench.check("user", name="root", remove_home=True)).needs_change
