"""Secrets that also occur in a machine's name and in today's date."""

from __future__ import annotations

import json
import re
import shlex
from datetime import UTC, datetime

from tests.support.command import preflight


def test_advice_after_a_halt_works_and_the_status_has_the_right_ages(tmp_path):
    start = datetime.now(UTC)
    hosts = [{"name": f"kiosk-{number}", "transport": "local"} for number in (1, 2)]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    assert preflight(tmp_path, "secret", "identity", "generate", "--out", "key").code == 0
    for name, value in {"signin": "kiosk", "pin": str(start.year)}.items():
        encrypt = ("secret", "encrypt", name, "--from-stdin", "--identity", "key")
        assert preflight(tmp_path, *encrypt, stdin=value).code == 0
    page = f"{tmp_path}/{{{{ target.name }}}}"
    script = f"echo login kiosk {start.year} >&2; test ! -e {page} || test {{{{ target.name }}}} = "
    playbook = {
        "targets": "all",
        "rollout": {"waves": [1, "rest"], "soak": 0},
        "tasks": [{"name": "Page", "file": {"dest": page, "content": "new"}}],
        "health": [{"name": "It shows", "shell": {"script": script + "kiosk-2"}}],
    }
    (tmp_path / "kiosk.yml").write_text(json.dumps(playbook))

    halted = preflight(tmp_path, "apply", "kiosk.yml")
    assert halted.code == 1
    assert "login ****** ******" in halted.out
    assert "login kiosk" not in halted.out + halted.err

    preflight(tmp_path, "check", "kiosk.yml")
    broken = json.loads(preflight(tmp_path, "status", "--output", "json").out)[0]
    (halt,) = broken["halts"]
    assert halt["broke"] == "kiosk-1"
    assert list(broken["playbooks"]) == ["kiosk.yml"]
    for applied in (broken["last_change"], halt["applied"]):
        assert start <= datetime.fromisoformat(applied["at"]) <= datetime.now(UTC)
    assert re.search(r"kiosk-1 .* (now|\d+[sm]) by ", preflight(tmp_path, "status").out)

    (flags,) = set(re.findall(r"add (-t \S+) to the same apply", halted.out))
    assert preflight(tmp_path, "apply", "kiosk.yml", *shlex.split(flags)).code == 0
    assert (tmp_path / "kiosk-2").read_text() == "new"
