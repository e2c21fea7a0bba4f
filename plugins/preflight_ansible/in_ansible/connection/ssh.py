"""The connection that reaches the target through preflight. It replaces Ansible's own ``ssh``."""

from __future__ import annotations

from typing import Any

import preflight_hooks
from ansible.errors import AnsibleConnectionFailure, AnsibleError
from ansible.plugins.connection import ConnectionBase
from preflight_link import ask

DOCUMENTATION = """
name: ssh
short_description: reach the target through preflight
description: Sends commands and files to the preflight plugin that has started Ansible.
author: preflight
options:
  remote_user:
    description: The account that preflight logs in as.
    vars: [{name: ansible_user}, {name: ansible_ssh_user}]
    keyword: [{name: remote_user}]
    cli: [{name: user}]
  pipelining:
    description: Sends a module on the standard input of Python.
    type: boolean
    default: true
"""


class Connection(ConnectionBase):
    transport = "ssh"
    has_pipelining = True
    is_preflight = True

    _become_user = ""  # the account of the command that Ansible is building
    _needs_switch = False  # whether that command has Ansible's own sudo or su

    def _connect(self) -> Connection:
        self._connected = True
        return self

    def close(self) -> None:
        self._connected = False

    def reset(self) -> None:
        self._request("reconnect")

    def set_become_plugin(self, plugin: Any) -> None:
        """Leave the switch of accounts to preflight if it can, because it has sudo's password."""
        super().set_become_plugin(plugin)
        build = plugin.build_become_command

        def build_command(command: str, shell: Any) -> str:
            self._become_user = plugin.get_option("become_user") or "root"
            is_plain_sudo = (
                plugin.name == "sudo" and plugin.get_option("become_flags") == "-H -S -n"
            )
            self._needs_switch = not (is_plain_sudo and preflight_hooks.job["has_sudo"])
            if not self._needs_switch:
                return command
            plugin.set_option("become_pass", None)  # nobody would answer the prompt
            return build(command, shell)

        plugin.build_become_command = build_command

    def exec_command(
        self, cmd: str, in_data: bytes | None = None, sudoable: bool = True
    ) -> tuple[int, bytes, bytes]:
        account, self._become_user = self._become_user, ""
        reply, output = self._request(
            "command",
            in_data or b"",
            command=cmd,
            account=account,
            switches_account=bool(account) and self._needs_switch,
        )
        size = reply["stdout_size"]
        return reply["exit_code"], output[:size], output[size:]

    def put_file(self, in_path: str, out_path: str) -> None:
        self._request("upload", source=in_path, destination=out_path)

    def fetch_file(self, in_path: str, out_path: str) -> None:
        self._request("download", source=in_path, destination=out_path)

    def _request(
        self, kind: str, payload: bytes = b"", **fields: object
    ) -> tuple[dict[str, Any], bytes]:
        reply, output = ask(kind, payload, **fields)
        if "unreachable" in reply:
            raise AnsibleConnectionFailure(reply["unreachable"])
        if "error" in reply:
            raise AnsibleError(reply["error"])
        return reply, output
