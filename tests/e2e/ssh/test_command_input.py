"""``stdin`` and ``env`` of a plugin's ``run_command``."""

import os

import pytest

from preflight.plugins.command_input import without_input
from preflight.plugins.verify.kit import Kit, Subject
from preflight.plugins.verify.targets import LocalTarget
from preflight_sdk import CheckResult, Context, Handle, HandleError, RunResult
from preflight_sdk.testing import POSIX, FakeTarget, Harness
from tests.e2e.ssh.test_forward import LOCAL, results, write

WITHOUT_EXTENSIONS = "from preflight_sdk import protocol; protocol.EXTENSIONS = ()\nimport os,"


def test_host_refuses_input_that_it_cannot_pass_on(tmp_path):
    body = """
        env = {1: {"A B": "x"}, 2: {"A": "\\0"}, 3: {"A": "x"}}[port]
        handle._request("run_command", {"script": f"touch {os.getcwd()}/ran", "env": env}, None)
    """
    plugin = write(tmp_path, LOCAL, body, 1, 2, 3)
    plugin.write_text(plugin.read_text().replace("import os,", WITHOUT_EXTENSIONS))
    name, nul, inactive = results(tmp_path)
    assert "not a valid variable name" in name
    assert "contains a NUL" in nul
    assert "list preflight-tui/input in" in inactive
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize("given", [{"stdin": "x"}, {"env": {"A": "x"}}])
def test_sdk_sends_nothing_to_a_host_without_the_capability(given):
    with pytest.raises(HandleError, match="need a host with preflight-tui/input"):
        Handle(None, Context(), POSIX).run_command("cat", **given)


@pytest.mark.parametrize(
    "line",
    [
        b'stray{"id":1,"method":"run_command","params":{"stdin":"hunter2"}}',
        b'{"id":1,"params":{"env": {"A":"hunter2',
        b'{"id":1,"method":"run_command","params":{"env":["A=hunter2"]}}',
    ],
)
def test_malformed_frame_hides_its_input(line):
    assert b"hunter2" not in without_input(line)


def test_other_frames_keep_members_of_the_same_name():
    line = b'{"id": 1, "result": {"data": {"env": "production"}}}'
    assert without_input(line) == line


def test_harness_records_the_input():
    class Plugin:
        def check(self, ctx, args, handle):
            return CheckResult(handle.run_command("chpasswd", stdin="a:b", env={"A": "1"}).ok)

    target = FakeTarget()
    target.on_run("chpasswd", RunResult())
    (op,) = Harness(Plugin, target).check().ops
    assert (op.stdin, op.env) == (b"a:b", {"A": "1"})


@pytest.mark.parametrize("is_listed", [True, False])
def test_verify_passes_the_input_as_a_run_does(tmp_path, is_listed):
    body = """
        params = {"script": 'test "$(cat)$A" = hiti', "stdin": "aGk=", "env": {"A": "ti"}}
        assert handle._request("run_command", params, None)["exit_code"] == 0
    """
    plugin = write(tmp_path, LOCAL, body, 1)
    if not is_listed:
        plugin.write_text(plugin.read_text().replace("import os,", WITHOUT_EXTENSIONS))
    subject = Subject(
        command=[str(plugin)], name="client", environment=os.environ, target=LocalTarget()
    )
    with Kit(subject).ready() as conversation:
        error = conversation.call("check", {"args": {"port": 1}}).error
        frames = "".join(conversation.log.frames)
    assert error == "" if is_listed else "list preflight-tui/input in" in error
    assert '"stdin":"******"' in frames
    assert "aGk=" not in frames
