"""Reading ``ssh_config`` the way OpenSSH does."""

from __future__ import annotations

import getpass
import os
from pathlib import Path

import pytest

from preflight.errors import TargetUnreachable
from preflight.project.inventory.hosts import Jump
from preflight.targets.ssh import config as ssh_config
from preflight.targets.ssh.config import Settings, read_settings
from preflight.targets.ssh.hostkeys import DEFAULT_FILES
from tests.support.openssh import resolved, ssh_skip_reason

needs_ssh = pytest.mark.skipif(bool(ssh_skip_reason()), reason=ssh_skip_reason() or "-")


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(ssh_config, "FILES", ["~/.ssh/config"])
    (tmp_path / ".ssh" / "conf.d").mkdir(parents=True)
    return tmp_path


def config(home: Path, text: str) -> None:
    (home / ".ssh" / "config").write_text(text, encoding="utf-8")


def assert_matches_ssh(home: Path, host: str, username: str = "") -> None:
    """Compare every setting that we use with ``ssh -G``."""
    openssh = resolved(home, *(["-l", username] if username else []), host)
    ours = read_settings(host, username=username)
    assert [ours.address or host] == openssh["hostname"]
    assert [str(ours.port or 22)] == openssh["port"]
    assert [ours.username or getpass.getuser()] == openssh["user"]
    if ours.identity_files is not None:
        # ssh prints IdentityFile without expanding its tokens.
        shown = [value.replace("%u", getpass.getuser()) for value in openssh["identityfile"]]
        shown = [value.replace("%d", str(home)) for value in shown]
        assert list(ours.identity_files) == [value for value in shown if value != "none"]
    assert [format_jump(value) for value in ours.jumps or ()] == [
        value.removeprefix("ssh://")
        for value in openssh.get("proxyjump", [""])[0].split(",")
        if value
    ]
    assert bool(ours.command) == ("proxycommand" in openssh)
    files = [os.path.expanduser(value) for value in ours.known_hosts_files or DEFAULT_FILES]
    shown = [openssh["userknownhostsfile"][0], openssh["globalknownhostsfile"][0]]
    assert " ".join(files) == " ".join(shown).replace("none", os.devnull, 1)
    assert [ours.host_key_alias] == openssh.get("hostkeyalias", [""])
    assert openssh["connecttimeout"] == [
        f"{ours.connect_timeout:g}" if ours.connect_timeout else "none"
    ]
    assert [ours.family or "any"] == openssh["addressfamily"]
    assert [ours.identities_only] == [value == "yes" for value in openssh["identitiesonly"]]
    assert (ours.agent or "none") == openssh.get("identityagent", ["none"])[0]


def format_jump(jump: Jump) -> str:
    address = f"[{jump.address}]" if ":" in jump.address else jump.address
    user = f"{jump.username}@" if jump.username else ""
    return f"{user}{address}{f':{jump.port}' if jump.port else ''}"


@needs_ssh
def test_hidden_files_are_not_included(home: Path) -> None:
    config(home, "Include conf.d/*\n")
    (home / ".ssh" / "conf.d" / ".web.swp").write_bytes(b'b0VIM 9.0\0\0\0\nPort "\n')
    (home / ".ssh" / "conf.d" / "web").write_text("User found\n", encoding="utf-8")
    assert_matches_ssh(home, "web")
    assert read_settings("web").username == "found"


@needs_ssh
def test_system_config_has_lower_precedence(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    config(home, "Host web\n  User mine\n")
    system = home / "ssh_config"
    system.write_text("User openssh\nPort 24\nMatch final user mine\n  ConnectTimeout 9\n")
    monkeypatch.setattr(ssh_config, "FILES", ["~/.ssh/config", str(system)])
    for host in ("web", "db"):
        assert_matches_ssh(home, host)
    assert read_settings("web").connect_timeout == 9
    (home / ".ssh" / "config").unlink()
    assert_matches_ssh(home, "web")


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("90", 90), ("1m30", 90), ("5S", 5), ("1h2m", 3720), ("0", 0), ("none", 0)],
)
def test_time_formats(home: Path, text: str, seconds: int) -> None:
    config(home, f"ConnectTimeout {text}\n")
    assert read_settings("web").connect_timeout == seconds


def test_missing_file_gives_empty_settings() -> None:
    assert read_settings("web") == Settings()


def test_a_file_that_changed_is_read_again(home: Path) -> None:
    config(home, "Include more\n")
    more = home / ".ssh" / "more"
    more.write_text("User one\n")
    assert read_settings("web").username == "one"
    more.write_text("User another\n")
    assert read_settings("web").username == "another"


def test_a_file_is_read_once_for_many_targets(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    config(home, "User one\n")
    assert read_settings("first").username == "one"
    monkeypatch.setattr(Path, "read_text", None)
    assert read_settings("second").username == "one"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("Port many", "config:1: 'many' is not a valid port"),
        ("\nPort 70000", "config:2: '70000' is not a valid port"),
        ("ConnectTimeout soon", "config:1: 'soon' is not a valid connecttimeout"),
        ("User", "config:1: User has no value"),
        ("IdentityFile %q", "config:1: can't expand '%q'"),
        ("IdentityFile ${NO_SUCH_VARIABLE}", r"can't expand '\${NO_SUCH_VARIABLE}'"),
        ('User "me', "config:1: unterminated quote"),
        ("=x", "config:1: '=x' is not a valid option"),
        ("Match host", "config:1: Match host has no value"),
        ("Match exec 'true %q'\n User x", "exec can't be run: can't expand '%q'"),
        ("Match localnetwork 10.0.0.0/8", "config:1: Match localnetwork is not supported"),
        ("Include config", "nested more than 16 levels deep"),
    ],
)
def test_invalid_config_is_reported_with_its_location(home: Path, text: str, message: str) -> None:
    config(home, text + "\n")
    with pytest.raises(TargetUnreachable, match=message) as caught:
        read_settings("web")
    assert caught.value.message.endswith("; fix it, or set ssh_config: false")


def test_blocks_for_other_hosts_are_not_evaluated(home: Path) -> None:
    config(
        home,
        "Match host other exec false\n  User a\nHost other\n  ProxyCommand x\n  Port many\n"
        "Match !host web exec false\n  User b\nHost *\n  ProxyCommand none\n",
    )
    assert read_settings("web").username == ""


@pytest.mark.parametrize(
    ("text", "agent"),
    [
        ("", None),
        ("IdentityAgent SSH_AUTH_SOCK", None),
        ("IdentityAgent none", ""),
        ("IdentityAgent $SOCK", "/run/sock"),
        ("IdentityAgent ${SOCK}.2", "/run/sock.2"),
        ("IdentityAgent /run/%n", "/run/web"),
    ],
)
def test_identity_agent_values(
    home: Path, monkeypatch: pytest.MonkeyPatch, text: str, agent: str | None
) -> None:
    monkeypatch.setenv("SOCK", "/run/sock")
    config(home, text + "\n")
    assert read_settings("web").agent == agent


def test_proxy_jump_expands_tokens(home: Path) -> None:
    config(home, "User me\nPort 24\nHostName %h.example\nProxyJump %r@gate.%n,%h%%:25\n")
    assert read_settings("web").jumps == (
        Jump(address="gate.web", username="me"),
        Jump(address="web.example%", port=25),
    )


@pytest.mark.parametrize(
    ("text", "files", "agent"),
    [
        ("IdentityFile none", (), None),
        ("PubkeyAuthentication no\nIdentityFile /key", (), ""),
        ("PreferredAuthentications password,keyboard-interactive", (), ""),
        ("PreferredAuthentications password,publickey\nIdentityFile /key", ("/key",), None),
    ],
)
def test_public_keys_can_be_disabled(
    home: Path, text: str, files: tuple[str], agent: str | None
) -> None:
    config(home, f"{text}\n")
    settings = read_settings("web")
    assert (settings.identity_files, settings.agent) == (files, agent)


@pytest.mark.parametrize(
    ("message", "policy"),
    [("yes", "strict"), ("accept-new", "accept-new"), ("ask", ""), ("no", ""), ("off", "")],
)
def test_config_never_makes_the_policy_insecure(home: Path, message: str, policy: str) -> None:
    config(home, f"StrictHostKeyChecking {message}\n")
    assert read_settings("web").policy == policy


def test_config_that_is_a_directory_is_an_error(home: Path) -> None:
    os.mkdir(home / ".ssh" / "config")
    with pytest.raises(TargetUnreachable, match="Is a directory"):
        read_settings("web")


def test_removing_an_included_file_keeps_the_other_settings(home: Path) -> None:
    config(home, "Include more\nStrictHostKeyChecking yes\n")
    (home / ".ssh" / "more").write_text("User one\n")
    assert read_settings("web") == Settings(username="one", policy="strict")
    (home / ".ssh" / "more").unlink()
    assert read_settings("web") == Settings(policy="strict")
