"""``as_login``, ``as_user`` and ``reconnect``, with a real sshd and a real sudo."""

import asyncio
import json
import subprocess
import textwrap

import pytest
from msgspec.structs import replace

from preflight.errors import ModuleError
from tests.support.plugin_harness import PluginHarness
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import sudo_skip_reason
from tests.wire.integration.helpers import write_sdk_plugin

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason())

BODY = """
supports_become = needs_inventory = True

def check(self, ctx, args, handle):
    import json
    run = lambda script, **options: handle.run_command(script, check=True, **options).stdout.strip()
{}
    return CheckResult(False, json.dumps(answer))

def apply(self, ctx, args, handle):
    return ApplyResult()
"""


def plugin(folder, code):
    return write_sdk_plugin(folder, BODY.format(textwrap.indent(textwrap.dedent(code), "    ")))


async def answer_of(harness, plugin, become=None):
    async with harness.control.scope("box/one") as scope:
        ctx = replace(harness.context(scope), become=become)
        return json.loads((await harness.module(plugin).check({}, ctx)).message)


async def ask(target, plugin, become=None):
    harness = PluginHarness(target=target, max_message_bytes=64 * 1024)
    async with target, harness.open():
        return await answer_of(harness, plugin, become)


@pytest.mark.parametrize(
    "code",
    [
        'run("id", as_user="root")',
        'handle._request("run_command", {"script": "id", "as_user": "root"}, None)',
    ],
    ids=["sdk", "host"],
)
async def test_only_a_task_with_become_lets_a_plugin_use_sudo(servers, tmp_path, code):
    target = ssh_target(servers.isolated(), "free")
    with pytest.raises(ModuleError, match="to act as root, the task needs 'become: true'"):
        await ask(target, plugin(tmp_path, code))


async def test_reconnect_lets_a_command_of_another_task_finish(servers, folder, tmp_path):
    target = ssh_target(servers.isolated(), "free")
    harness, is_running = PluginHarness(target=target), asyncio.Event()
    subprocess.run(["mkfifo", "-m", "666", folder / "go"], check=True)
    async with target, harness.open(), asyncio.TaskGroup() as group:
        script = f"echo running; cat {folder}/go"
        other = group.create_task(target.exec(script, on_line=lambda *_: is_running.set()))
        await is_running.wait()
        log_out = target.log_out

        async def release_and_log_out():
            asyncio.get_running_loop().call_later(0.2, (folder / "go").write_text, "done")
            await log_out()

        target.log_out = release_and_log_out
        assert await answer_of(harness, plugin(tmp_path, "answer = handle.reconnect()")) is None
    assert other.result().text == "running\ndone"
