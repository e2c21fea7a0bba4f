"""The floor of the fleet benchmark: our own commands, sent by asyncssh without the engine.

``record FILE ARGS...`` runs ``preflight`` on one target and saves what it sends to its two shells.
``play FILE OLD NEW PORT ACCOUNT KEY COUNT`` sends that to ``COUNT`` targets, with the folder
``OLD`` replaced by ``NEW``. It renders, compares and records nothing.
"""

from __future__ import annotations

import asyncio
import gc
import json
import re
import sys
from pathlib import Path

gc.disable()

import asyncssh  # noqa: E402

_END = re.compile(rb"\x1e\w+ (?:C|W .*|E (\d+).*)\n")


def record(file, *args):
    from preflight.targets.posix import lease
    from preflight.targets.ssh.connection import Channel
    from preflight_tui.command.main import run

    lease.LEASE_S = 24 * 3600.0  # the recorded deadlines must outlast the benchmark
    sent, write = {}, Channel.write

    def record_write(channel, data):
        sent.setdefault(channel, []).append(data.decode())
        write(channel, data)

    Channel.write = record_write
    code = run(list(args))
    Path(file).write_text(json.dumps(list(sent.values())))
    return code


class Shell(asyncssh.SSHClientSession):
    def __init__(self, program):
        self._program = program
        self._output = b""
        self._code = asyncio.Queue()

    def connection_made(self, chan):
        asyncio.get_running_loop().call_soon(chan.write, self._program.encode())

    def data_received(self, data, datatype):
        self._output += b"" if datatype else data
        if end := _END.search(self._output):
            self._output = b""
            self._code.put_nowait(int(end[1] or 0))

    async def expect_success(self):
        if code := await self._code.get():
            raise RuntimeError(f"a command failed with exit code {code}")


async def play(file, old, new, port, account, key, count):
    (boot, *commands), (control_program, *_) = json.loads(Path(file).read_text())
    options = asyncssh.SSHClientConnectionOptions(
        username=account,
        client_keys=[key],
        known_hosts=None,
        config=None,
        agent_path=None,
        gss_host=None,
        encryption_algs="aes256-gcm@openssh.com",  # as the engine chooses
    )

    async def one(number):
        async with asyncssh.connect("127.0.0.1", int(port), options=options) as connection:

            def start(program):
                return connection.create_session(
                    lambda: Shell(program), "exec /bin/sh", encoding=None
                )

            opened = await asyncio.gather(start(boot), start(control_program))
            (work, shell), (control, _) = opened
            for _, session in opened:
                await session.expect_success()
            for command in commands:
                work.write(
                    command.replace(f"{old}/target-000", f"{new}/target-{number:03}").encode()
                )
                await shell.expect_success()
            control.write(b"Q\n")
            work.close()
            control.close()
            await control.wait_closed()

    await asyncio.gather(*map(one, range(int(count))))


if __name__ == "__main__":
    mode, *arguments = sys.argv[1:]
    sys.exit(record(*arguments) if mode == "record" else asyncio.run(play(*arguments)))
