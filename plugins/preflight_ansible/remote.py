"""Perform the operations of Ansible's connection on the target, through the handle."""

from __future__ import annotations

import re
from shlex import join, quote

from preflight_ansible.guards import Step
from preflight_ansible.process import Reply, Request
from preflight_sdk import ConnectionLost, Handle, HandleError, RunResult

# The host records a script, but neither `env` nor `stdin`. A command may hold a no_log value.
_VARIABLE = "PREFLIGHT_ANSIBLE_COMMAND"
_RUN_VARIABLE = f'ansible=${_VARIABLE}; unset {_VARIABLE}; eval "$ansible"'

# The command that creates a temporary folder prints its name, and its path below remote_tmp.
_TEMPORARY_FOLDER = re.compile(r"^(ansible-tmp-[\d.]+-\d+-\d+)=(.*/\1)$", re.MULTILINE)
_SUDO_PROMPT = re.compile(r"\[sudo via ansible, key=\w+\] password:")
_CHUNK_BYTES = 4 << 20
_HAS_PYTHON = "command -v python3 || command -v python || test -x /usr/libexec/platform-python"
_UNGUARDED = "this version of Ansible bypasses preflight's guards: use an older ansible-core"

OPERATIONS = ("command", "try_password", "upload", "download", "reconnect")


class Remote:
    """The target, for one run of Ansible. ``become`` is the account that preflight can become."""

    def __init__(self, handle: Handle, become: str) -> None:
        self._handle = handle
        self._become = become
        self._temporary_folders: dict[str, str] = {}  # by name
        self._has_used_sudo = False  # without a password from Ansible
        self._password_errors: dict[tuple[str, bytes], str] = {}  # by account and password

    def serve(self, request: Request, step: Step | None) -> Reply:
        """Perform one of ``OPERATIONS``. It is never repeated, since it may have had an effect."""
        fields = request.fields
        try:
            if request.kind == "reconnect":
                self._handle.reconnect()
            elif step is None:
                return Reply({"error": _UNGUARDED})
            elif request.kind == "command":
                return self._command(request, step)
            elif request.kind == "try_password":
                return self._try_password(request, step)
            elif request.kind == "upload":
                self._upload(fields["source"], fields["destination"])
            else:
                self._download(fields["source"], fields["destination"], is_private=step.no_log)
        except ConnectionLost as error:  # Ansible's reboot and wait_for_connection expect this
            return Reply({"unreachable": str(error)})
        except (HandleError, OSError) as error:
            return Reply({"error": str(error)})
        return Reply()

    def _command(self, request: Request, step: Step) -> Reply:
        command, account = request.fields["command"], request.fields.get("account", "")
        if request.fields.get("switches_account"):
            account = "root" if self._become == "root" else ""  # su and sudo ask root for nothing
        result = self._run(request, account, step)
        self._has_used_sudo |= bool(account) and not request.fields.get("password")
        if not step.is_async:  # which still needs its folder after the run, and removes it itself
            created = _TEMPORARY_FOLDER.findall(result.stdout)
            self._temporary_folders.update(each for each in created if each[0] in command)
        if result.ok and "rm -f -r " in command:
            folders = self._temporary_folders.items()
            self._temporary_folders = {name: path for name, path in folders if name not in command}
        stdout = result.stdout_bytes
        fields = {"exit_code": result.exit_code, "stdout_size": len(stdout)}
        return Reply(fields, stdout + result.stderr_bytes)

    def _try_password(self, request: Request, step: Step) -> Reply:
        """Try Ansible's become password only once, because a few wrong ones lock an account."""
        account, method = request.fields["account"], request.fields["method"]
        if (key := (account, request.payload)) not in self._password_errors:
            result = self._run(request, "", step)
            said = " ".join(_SUDO_PROMPT.sub("", result.stderr).split())
            error = f"{method} to {account} has failed with Ansible's become password: {said}"
            self._password_errors[key] = "" if result.ok else error
        return Reply({"error": error} if (error := self._password_errors[key]) else {})

    def _run(self, request: Request, account: str, step: Step) -> RunResult:
        return self._handle.run_command(
            # The console shows the beginning of a script, so that should say what is running.
            f": Ansible runs {quote(step.action)}; {_RUN_VARIABLE}",
            env={_VARIABLE: request.fields["command"]},
            stdin=request.payload,
            as_login=not account,
            as_user=account,
            sudo_password=request.fields.get("password", ""),
            hide_output=True,
            timeout=step.timeout or None,
        )

    def _upload(self, source: str, destination: str) -> None:
        """Send a file as input, because a trace would keep the content of ``put_file``."""
        with open(source, "rb") as file:
            chunk, redirection = file.read(_CHUNK_BYTES), ">"
            while chunk or redirection == ">":
                script = f"cat {redirection} {quote(destination)}"
                self._handle.run_command(script, stdin=chunk, as_login=True, check=True)
                chunk, redirection = file.read(_CHUNK_BYTES), ">>"

    def _download(self, source: str, destination: str, *, is_private: bool) -> None:
        with open(destination, "wb") as file:
            if is_private:  # a trace would keep the content of get_file
                script = f"cat < {quote(source)}"
                result = self._handle.run_command(
                    script, as_login=True, hide_output=True, check=True
                )
                file.write(result.stdout_bytes)
            else:
                self._handle.get_file(source, into=file, as_login=True)

    def has_python(self) -> bool:
        """Return False only if the target certainly has no Python."""
        try:
            return self._handle.run_command(_HAS_PYTHON, as_login=True).ok
        except HandleError:
            return True

    def clean_up(self) -> None:
        """Remove the temporary folders that Ansible has left, even after a cancel."""
        if self._temporary_folders:
            script = join(["rm", "-rf", "--", *self._temporary_folders.values()])
            as_root = self._become == "root" and self._has_used_sudo
            self._handle.run_cleanup(script, as_login=not as_root)
