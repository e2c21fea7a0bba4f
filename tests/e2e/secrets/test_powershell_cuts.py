"""Real PowerShell cuts and wraps a failing line, with a secret at each of its positions."""

import os
import random
import string
import subprocess
import sys
import termios

import pytest

from tests.support.labs import require_lab

PLAYBOOK = """
tasks:
  - powershell: {script: "try { 1/0 } catch {}"}
    register: handled
  - debug: {msg: "{{ handled }}"}
  - powershell: {file: fails.ps1, stop_on_error: false}
"""


@pytest.fixture(params=[40, 80, 120])
def width(request, tmp_path, monkeypatch):
    """Give PowerShell a terminal as stdout, from which it takes the width of its errors."""
    master, terminal = os.openpty()
    termios.tcsetwinsize(terminal, (24, request.param))
    pwsh = require_lab("pwsh") / "powershell/pwsh"
    (tmp_path / "pwsh").write_text(f'#!/bin/sh\nexec {pwsh} "$@" >{os.ttyname(terminal)}\n')
    (tmp_path / "pwsh").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    monkeypatch.setenv("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1")
    yield request.param
    os.close(terminal)
    os.close(master)


@pytest.mark.full_for(
    "120-ConciseView", "120-NormalView", "40-ConciseView", "40-NormalView", "80-ConciseView"
)
@pytest.mark.parametrize("view", ["ConciseView", "NormalView"])
def test_no_eight_characters_of_a_secret_are_shown(tmp_path, view, width):
    rng = random.Random(f"{view}{width}")
    letters = string.ascii_letters + string.digits + " .-!#"
    secrets = ["x" + "".join(rng.choices(letters, k=size)) + "x" for size in (10, 18, 42, 100)]
    lines = [f"$global:ErrorView = '{view}'"]
    for secret in secrets:
        for pad in ("_" * size for size in range(80)):
            lines.append(f"Get-Item '/{pad}{secret}{'_' * rng.randrange(20)}'")
            lines.append(f"$a = '{secret}{pad}'; 1/0; $a = '{pad}{secret}'")
        if view == "NormalView":  # 7 leaves these lines whole, so wrap them as 5.1 does
            wrapped = f'($Error[0..159] | Out-String) -replace ".{{{width}}}", "`$0 `n   "'
            lines.append(f"[Console]::Error.WriteLine(({wrapped}))")
    lines.append('[Console]::Error.WriteLine("width $($Host.UI.RawUI.WindowSize.Width)")')
    lines.append(f"throw '{'_' * 185}{secrets[1]}'")
    (tmp_path / "fails.ps1").write_text("\n".join(lines))
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (tmp_path / "p.yml").write_text(PLAYBOOK)
    flags = [f"--secret-var=s{index}={secret}" for index, secret in enumerate(secrets)]
    command = [sys.executable, "-m", "preflight_tui", "apply", "p.yml", "-v", *flags]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)

    files = [path for path in (tmp_path / ".preflight").rglob("*") if path.is_file()]
    shown = done.stdout + done.stderr + "".join(path.read_text(errors="replace") for path in files)
    assert done.returncode == 1
    assert f"see line {len(lines)}" in shown
    assert f"width {width}" in shown
    assert shown.count("divide") >= 320
    assert "error-record" not in shown
    parts = {secret[at : at + 8] for secret in secrets for at in range(len(secret) - 7)}
    assert not [shown[at - 90 : at + 90] for part in parts if (at := shown.find(part)) >= 0]
