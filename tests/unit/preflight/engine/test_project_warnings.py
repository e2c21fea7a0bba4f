"""Headings of a spreadsheet that only seem to set a login."""

import pytest

from preflight.engine.project_warnings import project_warnings
from preflight.project.inventory.loader import find_project
from preflight.targets.ssh import config


@pytest.mark.parametrize(
    ("header", "cells", "ssh_config", "field"),
    [
        *((name, "127.0.0.1", "", "address") for name in ("IP", "IP-Address", "Host name", "IPv4")),
        *((name, "signs", "", "username") for name in ("User", "User Name", "ssh_user", "Login")),
        ("IP,Address", "127.0.0.1,", "", "address"),
        ("IP,Address", "127.0.0.1,127.0.0.1", "", ""),
        ("Printer IP", "127.0.0.1", "", ""),
        ("Hostname", "LOBBY", "", ""),
        ("User,Transport", "signs,local", "", ""),
        ("IP", "127.0.0.1", "HostName 127.0.0.1", ""),
        ("IP", "127.0.0.1", "User signs", "address"),
        ("User", "signs", "User signs", ""),
        ("User,ssh_config", "signs,false", "User signs", "username"),
        ("User,Transport", "signs,winrm", "User signs", "username"),
    ],
)
def test_heading_warns_unless_the_login_is_set(
    tmp_path, monkeypatch, header, cells, ssh_config, field
):
    (tmp_path / "config").write_text(f"Host lobby\n{ssh_config}\n")
    monkeypatch.setattr(config, "FILES", [str(tmp_path / "config")])
    (tmp_path / "preflight.yml").write_text(
        "inventory: {hosts_file: a.csv}\n"
        "warnings: {misread_value: error, ansible_setting_lost: error}"
    )
    (tmp_path / "a.csv").write_text(f"Name,{header}\nlobby,{cells}\n")
    project = find_project(tmp_path)
    warnings = project.warning_policy.sift(project_warnings(project))
    assert [each.text.split()[-1] for each in warnings] == ([repr(field)] if field else [])
    assert header.split(",")[0] in project.hosts[0].vars
