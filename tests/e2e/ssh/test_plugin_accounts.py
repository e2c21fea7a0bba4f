"""``as_login``, ``as_user`` and ``reconnect``, with a real sshd and a real sudo."""

import asyncio
import json
import subprocess
import textwrap
from base64 import b64encode

import psutil
import pytest
from msgspec.structs import replace

from preflight.errors import ModuleError
from preflight.interfaces.target import Become
from tests.support.command import RunningCommand
from tests.support.plugin_harness import PluginHarness
from tests.support.ssh_fixtures import ssh_over, ssh_target
from tests.support.sshd import PASSWORD, sshd, sudo_skip_reason
from tests.support.sudo_project import write_project
from tests.support.tcp_proxy import proxy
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


async def test_each_operation_runs_as_the_account_that_it_asks_for(servers, folder, tmp_path):
    code = f"""
    answer = [ctx.become, ctx.inventory.login]
    for n, account in enumerate([{{}}, {{"as_login": True}}, {{"as_user": "plain"}}]):
        small, large = f"{folder}/small{{n}}", f"{folder}/large{{n}}"
        handle.put_file(small, b"x", **account)
        handle.put_file(large, bytes(200_000), **account)
        answer.append(run(f"id -un; stat -c %U {{small}} {{large}}", **account).split())
    run("chmod 600 {folder}/large0")
    try:
        handle.get_file("{folder}/large0", as_login=True)
    except Denied:
        answer.append(run("echo ${{SSH_CONNECTION:+in session}}", as_login=True))
    """
    target = ssh_target(servers.isolated(), "asks")
    answer = await ask(target, plugin(tmp_path, code), Become(password=PASSWORD))
    assert answer == ["root", "asks", ["root"] * 3, ["asks"] * 3, ["plain"] * 3, "in session"]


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


async def test_a_new_login_and_another_account_have_their_new_groups(tmp_path):
    code = """
    has_group = lambda **account: "free" in run("id -nG", **account).split()
    answer = [has_group(as_login=True), has_group(as_user="plain")]
    run("sed 's/^free:.*/&asks,plain/' /etc/group >/etc/group.new; cat /etc/group.new >/etc/group")
    answer += [has_group(as_login=True), has_group(as_user="plain")]
    daemon = run("sleep 60 >/dev/null 2>&1 & echo $!", as_login=True)
    handle.reconnect()
    answer += [has_group(as_login=True), run("id -un"), run(f"kill {daemon}")]
    """
    with sshd(isolated=True) as server:
        become = Become(password=PASSWORD)
        answer = await ask(ssh_target(server, "asks"), plugin(tmp_path, code), become)
    assert answer == [False, False, False, True, True, "root", ""]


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


async def test_a_plugin_tells_a_lost_connection_and_waits_for_its_return(servers, tmp_path):
    code = """
    answer = []
    for attempt in (lambda: run("echo cut; sleep 1", stream=True), handle.reconnect):
        try:
            attempt()
        except ConnectionLost:
            answer.append("lost")
    handle.output("waiting")
    handle.reconnect(wait=60)
    try:
        handle.get_file("/nowhere")
    except HandleError as error:
        answer.append(type(error).__name__)
    """
    server = servers.isolated()
    async with proxy(server.port) as line:
        target = ssh_over(line, server, "free")
        harness, refused = PluginHarness(target=target), []

        def refuse_twice():
            refused.append(line.cut())
            if len(refused) == 2:
                line.on_sent = lambda: None

        def on_line(text):
            if text == "cut":
                line.cut()
            line.on_sent = line.cut if text == "cut" else refuse_twice

        harness.on_line = on_line
        async with target, harness.open():
            answer = await answer_of(harness, plugin(tmp_path, code))
    assert (answer, len(refused)) == (["lost", "lost", "NotFound"], 2)


@pytest.mark.full_for("local")
@pytest.mark.parametrize("transport", ["ssh", "local"])
def test_env_and_stdin_are_in_no_record_trace_or_process_list(servers, folder, tmp_path, transport):
    word = "tok-9f3Kq7ZpW2xv"
    code = f"""
    word = {word[::-1]!r}[::-1]
    for n, account in enumerate([{{}}, {{"as_login": True}}, {{"as_user": "nobody"}}]):
        script = f'cat >/dev/null; cat {folder}/go{{n}}; [ -z "$WORD" ]'
        given = {{"env": {{"WORD": word}}, "stdin": word * (20_000 if n else 1)}}
        result = handle.run_command(script, stream=True, **given, **account)
        assert result.exit_code == 1
    printed = run('echo "$WORD"; printf "$WORD\\\\377" >&2', env={{"WORD": word}}, hide_output=True)
    assert printed == word
    raise InvalidParams("a failure has its frames recorded")
    """
    project = tmp_path / "project"
    (project / "plugins").mkdir(parents=True)
    plugin(project / "plugins", code)
    write_project(project, servers.isolated(), there="free")
    if transport == "local":
        (project / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (project / "site.yml").write_text("tasks: [{name: Use, module: demo, become: true}]")
    pipes = [folder / f"go{n}" for n in range(3)]
    subprocess.run(["mkfifo", "-m", "666", *pipes], check=True)
    flags = "--trace-wire", "trace"
    with RunningCommand(project, ["apply", "site.yml", *flags], events=True) as running:
        for pipe in pipes:
            with pipe.open("w"):  # returns once the command has opened it
                commands = [each.info["cmdline"] for each in psutil.process_iter(["cmdline"])]
                assert word not in str(commands)
        outcome = running.end()
    assert "a failure has its frames recorded" in outcome.out
    texts = [path.read_bytes() for path in project.rglob("*") if path.is_file()]
    for form in (word.encode(), b64encode(word.encode())[:20]):
        assert not [text for text in (*texts, repr(outcome).encode()) if form in text]
