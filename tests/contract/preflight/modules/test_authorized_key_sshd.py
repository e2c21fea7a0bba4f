"""``authorized_key`` manages the lines that a real sshd accepts, and refuses the others."""

import base64
import os
import random

import asyncssh
import pytest

from preflight.errors import ModuleError
from tests.support.content import public_key
from tests.support.sshd import sshd, sshd_skip_reason

INPUTS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "25"))
VALID = (
    *("restrict", "no-pty", "PTY", "No-X11-Forwarding", "no-user-rc", "agent-forwarding", ""),
    *("no-touch-required", 'command="true"', r'command="echo \"a, b\" # c"', 'command=""'),
    *(r'command="a\\" b"', f'command="echo {public_key("other")}"', 'FROM="127.0.0.1"'),
    *('from="127.0.0.0/8,!192.0.2.1"', 'from="*"', 'from="::1/128,127.0.0.?"'),
    *('from="127.0.0.1, 192.0.2.1"', 'environment="A=b c"', 'environment="1_a="'),
    *('expiry-time="20991231"', 'expiry-time="209912312359Z"', 'expiry-time="20991231235959UTC"'),
    *('permitopen="localhost:80"', 'permitopen="[::1]:*"', 'permitopen="localhost:http"'),
    *('permitlisten="8080"', 'permitlisten="localhost:*"', 'tunnel="0"', 'tunnel="any"'),
)
DOUBTFUL = (
    *("nopty", "no-restrict", "no-cert-authority", "ptyx", 'pty="yes"', "command", "from="),
    *("from=127.0.0.1", "command='true'", "command=\u201ctrue\u201d", 'command="true', "no-pty;"),
    *('command="a"b', r'command="a\"', 'command ="a"', 'principals="a"', " no-pty", r"\"pty"),
    *('from=""', 'from="127.0.0.1/8"', 'from="127.0.0.1,"', 'from="127.0.0.1,192.0.2.0/33"'),
    *('from="!192.0.2.1"', 'from=" 127.0.0.1"', 'from="127.0.0.0/255.0.0.0"', 'from="127.0.0.1,!"'),
    *('from="127.0.0.1,::1/64"', 'from="127.0.0.1,192.0.2/24"', 'from="127.0.0.1,192.0.2.0/999"'),
    *('environment="A"', 'environment="=a"', 'environment="A-B=c"', 'environment="Ä=c"'),
    *('expiry-time="2099-12-31"', 'expiry-time="20991301"', 'expiry-time="2099123123"'),
    *('expiry-time="20010101"', 'expiry-time="20990231"', 'expiry-time="209912312460"'),
    *('permitopen="localhost"', 'permitopen="localhost:0"', 'permitopen="localhost:65536"'),
    *('permitopen="localhost/80"', 'permitopen="::1:80"', 'permitopen="any"', 'permitopen=":80"'),
    *('permitopen="localhost:80,localhost:81"', 'permitopen="localhost:80-90"', 'tunnel="x"'),
    *('permitlisten="0"', 'permitlisten="*"', 'permitlisten="localhost"', 'tunnel="-1"'),
    *('permitopen="localhost:htp"', 'permitlisten=""', 'tunnel="1:any"', 'tunnel=""'),
)
COMMENTS = ("", " anna@pc", '\tJürgen\'s "PC" #2', " a\u2028b\x0cc", " not a PRIVATE KEY", " ")


def misspell(rng, kind, data):
    """Return a key as a careless copy or another program might spell it."""
    blob = base64.b64decode(data)
    padded = blob.replace(b"\0\0\0\3\1\0\1", b"\0\0\0\4\0\1\0\1", 1)
    blobs = (padded, blob + b"\0\0\0\0", blob[:-1])
    return rng.choice(
        [
            *((kind, base64.b64encode(other).decode()) for other in blobs),
            *((other, data) for other in ("rsa-sha2-512", "ssh-rsa", kind.upper(), kind + "\xa0")),
            *(
                (kind, other)
                for other in (data.rstrip("="), data + "=", f"{data[:40]} {data[40:]}")
            ),
            (kind, data + "\xa0x"),
        ]
    )


def generate_line(rng, kind, data):
    options = rng.choices(VALID, k=rng.randint(0, 3))
    if (fault := rng.random()) < 0.4:
        options.insert(rng.randint(0, len(options)), rng.choice(DOUBTFUL))
    elif fault < 0.6:
        kind, data = misspell(rng, kind, data)
    space = rng.choice([" ", " ", "\t", "  "])
    start = rng.choice(["", "", "", "", " \t", "\ufeff"])
    return start + space.join([",".join(options), kind, data]).lstrip() + rng.choice(COMMENTS)


@pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason())
async def test_agrees_with_sshd(bench, tmp_path):
    rng, file = random.Random(1), tmp_path / "keys"
    keys = [
        asyncssh.generate_private_key(kind)
        for kind in ("ssh-ed25519", "ssh-rsa", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp521")
    ]
    disagreements = []
    with sshd(f"AuthorizedKeysFile {file}", isolated=False) as server:

        async def logs_in(key):
            options = {"known_hosts": None, "config": None, "agent_path": None}
            try:
                async with asyncssh.connect(
                    server.address, server.port, username=server.me, client_keys=[key], **options
                ):
                    return True
            except asyncssh.PermissionDenied:
                return False

        async def apply(content, **args):
            file.write_text(content)
            await bench.apply("authorized_key", user=server.me, path=str(file), **args)

        for _ in range(INPUTS):
            key = rng.choice(keys)
            plain = key.export_public_key().decode().strip()
            line = generate_line(rng, *plain.split())
            content = line + rng.choice(["\n", "\r\n", ""])
            file.write_text(content)
            if accepted := await logs_in(key):
                await apply(content, key=plain, ensure="absent")
                assert not file.read_text(), f"not revoked: {line!r}"
            try:
                await apply(content, key=line, exclusive=True)
            except ModuleError as exc:
                assert file.read_bytes() == content.encode()
                if accepted:
                    disagreements.append((line, exc.message))
            else:
                if not await logs_in(key):
                    disagreements.append((line, "locked out"))
    assert not disagreements
