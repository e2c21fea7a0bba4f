"""Generated passwords reach a program whole in the form that ``unquoted_secret`` advises."""

import json
import random
import string

import pytest

from tests.support.command import environment, preflight
from tests.support.labs import require_lab

PIECES = [*string.punctuation, *"aZ7 \t\nä€\u2019\u201c", "$x", "$(id)", "{{ x }}", "%A%", "''"]


@pytest.mark.full_except("dash")
@pytest.mark.parametrize("shell", ["dash", "bash", "powershell"])
def test_each_password_arrives_whole(tmp_path, shell):
    rng = random.Random(shell)
    passwords = {f"P{n}": "p" + "".join(rng.choices(PIECES, k=12)) for n in range(40)}
    params = {"env": {name: f"{{{{ {name} }}}}" for name in passwords}}
    params["working_dir"] = str(tmp_path)
    env = environment(tmp_path, DOTNET_SYSTEM_GLOBALIZATION_INVARIANT="1")
    (tmp_path / "save.sh").write_text("printf '%s\\0' \"$@\" >got")
    if shell == "powershell":
        env["PATH"] = f"{require_lab('pwsh') / 'powershell'}:{env['PATH']}"
        script = "sh save.sh " + " ".join(f"$env:{name}" for name in passwords)
        task = {"powershell": {"script": script, **params}}
    else:
        script = "sh save.sh " + " ".join(f'"${name}"' for name in passwords)
        task = {"shell": {"cmd": shell, "args": ["-ec", script], **params}}
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (tmp_path / "p.yml").write_text(json.dumps({"targets": "all", "tasks": [task]}))
    flags = [f"--secret-var={name}={value}" for name, value in passwords.items()]
    done = preflight(tmp_path, "apply", "p.yml", *flags, env=env)
    assert done.code == 0, done
    assert "unquoted_secret" not in done.out + done.err
    assert (tmp_path / "got").read_text().split("\0")[:-1] == list(passwords.values())
