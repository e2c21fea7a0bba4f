"""Twenty secrets, used everywhere a secret can be, appear in no output or stored file."""

from __future__ import annotations

import base64
import json
import os
import shlex
import sys
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote, quote_plus

import asyncssh
import pytest

from tests.support.command import environment, preflight
from tests.support.secret_project import make_project
from tests.support.ssh_fixtures import Servers
from tests.support.sshd import PASSWORD, sudo_skip_reason

pytestmark = [
    pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-"),
]

ROOT = Path(__file__).resolve().parents[3]
SPECIAL_CHARS = 's3cr\'et "$N" \\ ü/+=% '
PLUGIN = f"""\
#!{sys.executable}
import sys
sys.path.insert(0, {str(ROOT / "plugins")!r})
import base64, json, os
from preflight_sdk import ApplyResult, Change, CheckResult, serve

class Leaky:
    name = "leaky"
    version = "1"

    def check(self, ctx, args, handle):
        received = json.dumps([args, dict(os.environ), repr(ctx), repr(vars(ctx))])
        with open(args["tell"], "w") as file:
            file.write(received)
        print(received, args["secret"], repr(args), file=sys.stderr, flush=True)
        handle.output(received + "\\n" + args["secret"])
        half = len(args["secret"]) // 2
        handle.output(args["secret"][:half] + "\\n" + args["secret"][half:])
        encoded = base64.b64encode(args["secret"].encode("utf-16-le")).decode()
        handle.run_command("echo " + encoded)
        handle.put_file(args["path"], args["secret"].encode())
        return CheckResult(True, received, changes=[Change("x", args["secret"], received)])

    def apply(self, ctx, args, handle):
        raise ValueError(args["secret"])

serve(Leaky)
"""
LEAKY_SCRIPT = """
import base64, json, os, shlex, sys, time, urllib.parse
for secret in [os.environ["S"], *sys.argv[1:]]:
    print(secret, repr(secret), json.dumps(secret), shlex.quote(secret))
    print(urllib.parse.quote(secret, safe=""), urllib.parse.quote_plus(secret), file=sys.stderr)
    print(base64.b64encode(b"user:" + secret.encode()).decode())
    print("-EncodedCommand", base64.b64encode(f"x '{secret}'".encode("utf-16-le")).decode())
    print(secret[:6], end="", flush=True)
    if secret == os.environ["S"]:
        time.sleep(0.7)  # exceeds the flush delay for a partial line
    print(secret[6:])
sys.exit(secret)
"""


def values(key: str) -> dict[str, str]:
    names = "login user whole within var deep with template first second when arg env plugin config"
    generated = {
        name: f"{SPECIAL_CHARS}{name}-{index:x}9f" for index, name in enumerate(names.split())
    }
    licence = "".join(f"LICENCE {number * 7919:x} of {number * 104729:x}\n" for number in range(40))
    return {
        **generated,
        "key": key,
        "passphrase": "opens-the-k3y",
        "sudo": PASSWORD,
        "licence": licence,
    }


def tasks(folder: Path, out: Path) -> Iterator[dict[str, object]]:
    def file(name: str, **params: str) -> dict[str, object]:
        return {"file": {"dest": str(out / name), "mode": "0644", **params}}

    yield {
        "name": "Account",
        "user": {"name": "pf-twenty", "system": True, "password": "secret:user"},
    }
    yield {"name": "Whole", **file("a", content="secret:whole")}
    yield {
        "name": "Within",
        **file("b", content="x={{ secret('within') }};{{ vars.v }};{{ vars.m.d }}"),
    }
    yield {"name": "Action", "uses": "tell", "with": {"word": "secret:with", "out": str(out / "c")}}
    yield {"name": "Template", **file("d", content_template="template")}
    yield {"name": "Licence", **file("e", content="secret:licence")}
    yield {"name": "Licence again", **file("e", content="{{ secret('licence') | upper }}")}
    items = ["secret:first", "{{ secret('second') }}"]
    yield {"name": "Each", "for_each": items, "shell": {"cmd": "echo", "args": ["{{ item }}"]}}
    yield {"name": "When", "when": "secret('when') == 'x'", "shell": {"cmd": "true"}}
    args = [str(folder / "leak.py"), "secret:arg", "{{ vars.typed }}"]
    yield {
        "name": "Leak",
        "shell": {"cmd": sys.executable, "args": args, "env": {"S": "secret:env"}},
    }
    yield {"name": "Gone {{ secret('arg') }}", "shell": {"cmd": "/{{ secret('arg') }}"}}
    params = {"secret": "secret:plugin", "path": str(out / "f"), "tell": str(out / "received")}
    yield {"name": "Plugin", "module": "leaky", "become": False, "params": params}


def write_project(folder: Path, out: Path, servers: Servers) -> dict[str, str]:
    server = servers.isolated()
    key = asyncssh.read_private_key(server.key_file)
    # One round, since the default of 128 takes a second per decryption.
    locked = key.export_private_key(
        "openssh", passphrase="opens-the-k3y", rounds=1, ignore_few_rounds=True
    ).decode()
    known = values(locked)
    box = {
        "name": "box",
        "address": "127.0.0.1",
        "port": server.port,
        "username": "asks",
        "password": "secret:login",
        "private_key": "secret:key",
        "private_key_passphrase": "secret:passphrase",
        "known_hosts_file": str(server.known_hosts()),
    }
    variables = {"v": "secret:var", "m": {"d": "{{ secret('deep') }}"}}
    make_project(folder, known, vars=variables, inventory={"hosts": [box]})
    plugin = folder / "plugins" / "preflight-plugin-leaky"
    plugin.parent.mkdir()
    plugin.write_text(PLUGIN)
    plugin.chmod(0o755)
    (folder / "leak.py").write_text(LEAKY_SCRIPT)
    (folder / "template").write_text("{% if true %}t={{ secret('template') }}{% endif %}\n")
    action = folder / "actions" / "tell" / "action.yml"
    action.parent.mkdir(parents=True)
    inputs = {"word": {"type": "string"}, "out": {"type": "string"}}
    step = {
        "name": "Tell",
        "file": {"dest": "{{ out }}", "content": "w={{ word }}", "mode": "0644"},
    }
    action.write_text(json.dumps({"name": "tell", "inputs": inputs, "tasks": [step]}))
    playbook = {
        "become": {"password": "secret:sudo"},
        "plugins": {"leaky": {"config": {"token": "secret:config"}}},
        "tasks": [{**task, "ignore_errors": True} for task in tasks(folder, out)],
    }
    (folder / "site.yml").write_text(json.dumps(playbook))
    return known


def encodings(secret: str) -> Iterator[str]:
    """Yield the forms of a secret and its lines, independently of the product's code."""
    for text in {secret, *(line for line in secret.splitlines() if "-----" not in line)}:
        yield from (text, json.dumps(text)[1:-1], json.dumps(text, ensure_ascii=False)[1:-1])
        yield from (repr(text)[1:-1], quote(text, safe=""), quote(text), quote_plus(text))
        yield shlex.quote(text).strip("'")
        for data in (text.encode(), text.encode("utf-16-le")):
            for before in range(3):
                encoded = base64.b64encode(b"\0" * before + data).decode()
                yield encoded[4 if before else 0 : len(encoded) - 4]


def written(folder: Path) -> dict[str, str]:
    """Return the text of all files below ``folder``, except those meant to hold secrets."""
    own = {"preflight.yml", "key.txt"}
    return {
        str(path): path.read_bytes().decode("utf-8", "replace")
        for path in folder.rglob("*")
        if path.is_file() and path.name not in own and path.suffix != ".age"
    }


def test_none_of_twenty_secrets_is_shown_or_written(
    tmp_path: Path, folder: Path, servers: Servers
) -> None:
    known = write_project(tmp_path, folder, servers)
    known["typed"] = "typed-by-h4nd & more"
    (tmp_path.parent / "typed").write_text(known["typed"] + "\n")
    assert len(known) == 20
    (tmp_path / "tmp").mkdir()
    env = environment(tmp_path, TMPDIR=str(tmp_path / "tmp"))
    more = ("site.yml", "--secret-var", "typed=@../typed")
    shown: dict[str, str] = {}
    for number, args in enumerate(
        (
            ("check", *more, "--save", "review.json"),
            ("check", *more, "--output", "markdown"),
            ("apply", *more, "-v", "--trace-wire", "wire.ndjson"),
            ("apply", *more, "--output", "json", "--trace-wire", "wire2.ndjson"),
            ("state", "diff", *more, "--all"),
            ("replay",),
            ("validate", *more),
            ("plan", *more),
            ("inventory", "show", "box"),
        )
    ):
        result = preflight(tmp_path, *args, env=env)
        assert result.code in (0, 1), (args, result.err)
        shown[f"stdout of {number} {args}"] = result.out
        shown[f"stderr of {number} {args}"] = result.err
        if args[0] == "apply" and "-v" in args:
            assert_delivered(known, folder)
    record = next(text for name, text in shown.items() if "'json'" in name and "stdout" in name)
    finished = [json.loads(line) for line in record.splitlines() if '"task_finished"' in line]
    reported = {name for event in finished for name in event.get("secrets", ())}
    by_targets = {"key", "passphrase", "login", "config", "typed"}
    assert reported == {*known, "vars.typed"} - by_targets
    shown |= written(tmp_path)
    assert sum(name.endswith("events.ndjson") for name in shown) == 4
    forms = {form for secret in known.values() for form in encodings(secret) if len(form) >= 8}
    leaks = [
        (name, text[max(0, text.index(form) - 60) :][:160])
        for name, text in shown.items()
        for form in forms
        if form in text
    ]
    assert not leaks, leaks[:5]


def assert_delivered(known: dict[str, str], out: Path) -> None:
    """Assert that the target got every secret, and the plugin only its own."""
    assert (out / "a").read_text() == known["whole"]
    assert (out / "b").read_text() == f"x={known['within']};{known['var']};{known['deep']}"
    assert (out / "c").read_text() == f"w={known['with']}"
    assert (out / "d").read_text() == f"t={known['template']}"
    assert (out / "e").read_text() == known["licence"].upper()
    received = (out / "received").read_text()
    own = {name for name, value in known.items() if json.dumps(value)[1:-1] in received}
    assert own <= {"plugin", "config"}
    assert "plugin" in own
    os.remove(out / "received")
