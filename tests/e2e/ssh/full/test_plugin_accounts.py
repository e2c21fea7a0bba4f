"""The expensive tests of ``../test_plugin_accounts.py``."""

import subprocess
from base64 import b64encode

import psutil
import pytest

from preflight.interfaces.target import Become
from tests.e2e.ssh.test_plugin_accounts import answer_of, ask, plugin
from tests.e2e.ssh.test_plugin_accounts import pytestmark as pytestmark
from tests.support.command import RunningCommand
from tests.support.plugin_harness import PluginHarness
from tests.support.ssh_fixtures import ssh_over, ssh_target
from tests.support.sshd import PASSWORD, sshd
from tests.support.sudo_project import write_project
from tests.support.tcp_proxy import proxy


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
