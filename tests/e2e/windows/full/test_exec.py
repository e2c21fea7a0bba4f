from tests.support.command import preflight
from tests.support.windows.targets import write_project


def test_exec_passes_literal_arguments_to_powershell(server, tmp_path):
    write_project(tmp_path, server)
    command = ["Write-Output", "-InputObject", "it's $PID; ’{{ x }}"]
    outcome = preflight(tmp_path, "exec", "-t", "all", "--", *command)
    assert outcome.code == 0, outcome.out + outcome.err
    assert f"out    {command[-1]}\n" in outcome.out


def test_exec_renders_each_word_as_one_argument_of_powershell(server, tmp_path):
    write_project(tmp_path, server)
    room, command = "it's $PID; ’ a", ["Write-Output", "-InputObject", "in {{ room }}"]
    flags = ["-t", "all", "--template", "-e", f"room={room}"]
    outcome = preflight(tmp_path, "exec", *flags, "--", *command)
    assert outcome.code == 0, outcome.out + outcome.err
    assert f"out    in {room}\n" in outcome.out


def test_become_has_no_effect_on_a_module(server, tmp_path):
    write_project(tmp_path, server)
    flags = ["--module", "powershell", "--params", '{"script": "6 * 7"}', "--become", "--apply"]
    outcome = preflight(tmp_path, "exec", "-t", "all", *flags)
    assert (outcome.code, "out    42\n" in outcome.out) == (0, True), outcome.out + outcome.err
