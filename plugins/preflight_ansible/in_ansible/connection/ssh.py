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

# sudo and su read the password from the first line of the input, but only if they need it. The
# command therefore drops all lines up to a mark. It has no dollar sign, which sudo -i would expand.
_MARK = "PREFLIGHT-END-OF-PASSWORD"
_SKIP_PASSWORD = (
    f"""while read -r line && eval "`printf '[ "\\044line" != {_MARK} ]'`"; do :; done; """
    f"echo {_MARK} >&2"
)


def _is_plain_sudo(plugin: Any) -> bool:
    if plugin.name != "sudo" or plugin.get_option("become_exe") != "sudo":
        return False
    has_folder = plugin.has_option("sudo_chdir") and plugin.get_option("sudo_chdir")
    return plugin.get_option("become_flags") == "-H -S -n" and not has_folder


class Connection(ConnectionBase):
    transport = "ssh"
    has_pipelining = True
    is_preflight = True

    _switch: dict[str, object] | None = None  # the account of the command that Ansible is building
    _password_lines = b""  # which that command reads before its own input

    def _connect(self) -> Connection:
        self._connected = True
        return self

    def close(self) -> None:
        self._connected = False

    def reset(self) -> None:
        self._request("reconnect")

    def set_become_plugin(self, plugin: Any) -> None:
        """Leave the switch of accounts to preflight if it can, because a cancel then works."""
        super().set_become_plugin(plugin)
        build = plugin.build_become_command

        def build_command(command: str, shell: Any) -> str:
            account = plugin.get_option("become_user") or "root"
            password = str(plugin.get_option("become_pass") or "")
            if password:
                ask("mask", texts=[password])
            if _is_plain_sudo(plugin) and preflight_hooks.job["has_sudo"]:
                self._switch = {"account": account, "password": password}
                return command
            if not password or plugin.name not in ("sudo", "su"):
                plugin.set_option("become_pass", None)  # other programs read it from a terminal
                self._switch = {"account": account, "switches_account": True}
                return build(command, shell)

            flags = plugin.get_option("become_flags") or ""
            if plugin.name == "sudo" and "-S" not in flags.split():
                plugin.set_option("become_flags", f"-S {flags}")
            line = f"{password}\n".encode(errors="surrogateescape")
            # Alone first, because sudo would take what follows a wrong one for more attempts.
            test = build("true", shell)
            self._request("try_password", line, command=test, account=account, method=plugin.name)
            self._password_lines = line + f"{_MARK}\n".encode()
            return build(f"{_SKIP_PASSWORD}; {command}", shell)

        plugin.build_become_command = build_command

    def exec_command(
        self, cmd: str, in_data: bytes | None = None, sudoable: bool = True
    ) -> tuple[int, bytes, bytes]:
        switch, self._switch = self._switch or {}, None
        password_lines, self._password_lines = self._password_lines, b""
        stdin = password_lines + (in_data or b"")
        reply, output = self._request("command", stdin, command=cmd, **switch)
        stdout, stderr = output[: reply["stdout_size"]], output[reply["stdout_size"] :]
        if password_lines:  # the prompt comes before the mark
            stderr = stderr.split(f"{_MARK}\n".encode(), 1)[-1]
        return reply["exit_code"], stdout, stderr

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
