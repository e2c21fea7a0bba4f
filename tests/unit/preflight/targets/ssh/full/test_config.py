"""The expensive tests of ``../ci/test_config.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.targets.ssh.config import read_settings
from tests.unit.preflight.targets.ssh.ci.test_config import assert_matches_ssh, config, needs_ssh
from tests.unit.preflight.targets.ssh.ci.test_config import home as home

MAIN = """\
# comment
User=first   # behind a value
Include  conf.d/*  missing
Host web* !web9 "quoted.example"
  HostName 10.0.0.%%-%h
  Port 2201
  IdentityFile ~/%u_key
  IdentityFile "%d/a key"
Match host 10.0.0.* user first
  HostKeyAlias matched-%n
  ConnectTimeout 9
Match originalhost db,web? !user nobody
  User second
  ProxyJump gate,u@[fe80::1]:24
Match user nobody
  ProxyJump none
  IdentityFile none
Match final all
  UserKnownHostsFile ~/kh1 ~/kh2
Host *
  HostName %h.example
  StrictHostKeyChecking accept-new
  UserKnownHostsFile ~/never
  GlobalKnownHostsFile /dev/null
  IdentitiesOnly yes
  IdentityAgent ~/agent
"""
FIRST = "Host inc\n  Port 2300\n  Include deeper\nHost web1\n  Port 2301\n"
SECOND = "Port 2999\n"
DEEPER = "User deep\nHost never\n  Port 1\nHost inc\n  IdentityFile /deep\n"


@needs_ssh
@pytest.mark.parametrize("username", ["", "nobody"])
@pytest.mark.parametrize(
    "host", ["web1", "web2", "web9", "webx", "quoted.example", "db", "inc", "never", "other"]
)
def test_full_config_matches_ssh(home: Path, host: str, username: str) -> None:
    config(home, MAIN)
    (home / ".ssh" / "conf.d" / "2").write_text(SECOND.replace("Port", "Host x\n Port"))
    (home / ".ssh" / "conf.d" / "1").write_text(FIRST, encoding="utf-8")
    (home / ".ssh" / "deeper").write_text(DEEPER, encoding="utf-8")
    assert_matches_ssh(home, host, username)
    assert read_settings(host).policy == "accept-new"


LIKE_SSH = {
    "a jump before a command": "ProxyJump gate\nProxyCommand nc %h %p",
    "a command before a jump": "ProxyCommand nc %h %p\nProxyJump gate",
    "no command before a jump": "ProxyCommand none\nProxyJump gate",
    "no jump before a command": "ProxyJump none\nProxyCommand nc %h %p",
    "no jump, however written": "ProxyJump None",
    "jumps as URIs": "ProxyJump ssh://u@gate:24,ssh://inner",
    "Match with an equals sign": "Match host=web,db\n  User found",
    "Match in another case": "Match originalhost=WEB host DB,wEb\n  User found",
    "Match without a space": "Match !host=db user=ro*,nobody\n  Port 24",
    "canonical in the last round": "Match final\n  Port 24\nMatch canonical\n  User found",
    "a name that comes too late": "Match final\n  HostName other.example\n  User found",
    "a timeout after none": "ConnectTimeout none\nConnectTimeout 5",
    "single quotes": "IdentityFile '~/my key'\nUser 'found'",
    "an escaped space": "IdentityFile ~/my\\ key\nIdentityFile ~/a\\b",
    "quotes in a word": 'IdentityFile ~/my" own "key\nIdentityFile "~/\\"it\\"\'s"',
    "a hash in a word": "IdentityFile ~/key#1 # the first",
    "what %C stands for": "User me\nPort 24\nHostName web.example\nIdentityAgent ~/agent-%C",
    "addresses of one kind": "AddressFamily inet6",
    "any address": "AddressFamily any\nAddressFamily inet",
    "no known_hosts": "UserKnownHostsFile none",
    "as Windows saves it": "User found\r\nHost web\r\n  Port 24\r\n",
}


@needs_ssh
@pytest.mark.parametrize("text", LIKE_SSH.values(), ids=LIKE_SSH.keys())
def test_a_setting_is_read_as_ssh_reads_it(home: Path, text: str) -> None:
    config(home, text)
    assert_matches_ssh(home, "web")


@pytest.mark.parametrize(
    ("criteria", "matches"),
    [
        ("tagged far", True),
        ("tagged near,f*", True),
        ("tagged=near", False),
        ('tagged ""', False),
        ("!tagged near", True),
        ('command ""', False),
        ("command rsync*", False),
        ("command=exec*", True),
        ("sessiontype shell", False),
        ("sessiontype exec", True),
    ],
)
def test_match_on_tag_command_and_session_type(home: Path, criteria: str, matches: bool) -> None:
    """Source: OpenSSH 10's readconf.c."""
    config(home, f"Tag far\nMatch {criteria}\n  User found\n")
    assert read_settings("web").username == ("found" if matches else "")
