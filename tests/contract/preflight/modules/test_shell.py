from __future__ import annotations

import pytest

from preflight.errors import ModuleError, Reason
from preflight.interfaces.target import ExecResult
from preflight.modules.shell import _lacks_interpreter
from tests.support.modules import Workbench


async def test_args_are_passed_verbatim(bench: Workbench) -> None:
    args = ["$HOME", '"q"', "it's", "a\nb", "`id`", "*", "", 5, True, 1.5]
    await bench.apply("shell", cmd="printf", args=["[%s]\n", *args])
    text = "\n".join(line for _, line in bench.lines)
    assert text == '[$HOME]\n["q"]\n[it\'s]\n[a\nb]\n[`id`]\n[*]\n[]\n[5]\n[true]\n[1.5]'


async def test_stdout_and_stderr_become_task_output(bench: Workbench) -> None:
    await bench.apply("shell", cmd="sh", args=["-c", "echo a; echo b >&2; echo c"])
    assert [line for line in bench.lines if line[0] == "out"] == [("out", "a"), ("out", "c")]
    assert ("err", "b") in bench.lines


async def test_command_gets_env_and_working_dir(bench: Workbench) -> None:
    script = ["-c", 'printf "%s" "$A=$B" >m; pwd']
    env = {"A": "x y'z", "B": True}
    await bench.apply("shell", cmd="sh", args=script, env=env, working_dir=str(bench.folder))
    assert (bench.folder / "m").read_text(encoding="utf-8") == "x y'z=true"


async def test_unguarded_command_needs_change_without_a_round_trip(bench: Workbench) -> None:
    result = await bench.check("shell", cmd="echo", args=["hi"])
    assert (result.needs_change, result.message) == (True, "would run echo hi")
    assert bench.target.exec_count == 0


async def test_creates_is_relative_to_working_dir(bench: Workbench) -> None:
    args: dict[str, object] = {
        "cmd": "touch",
        "args": ["made here"],
        "creates": "made here",
        "working_dir": str(bench.folder),
    }
    await bench.converge("shell", **args)
    assert bench.target.exec_count == 3
    missing = await bench.check("shell", **{**args, "working_dir": "/no/such/folder"})
    assert missing.needs_change


async def test_unless_decides_whether_to_run(bench: Workbench) -> None:
    args: dict[str, object] = {
        "cmd": "sh",
        "args": ["-c", 'echo "$WORDS" >made'],
        "unless": ["grep", "-qx", "some words", "made"],
        "env": {"WORDS": "some words"},
        "working_dir": str(bench.folder),
    }
    (bench.folder / "made").touch()
    await bench.converge("shell", **args)
    (bench.folder / "made").unlink()
    with pytest.raises(
        ModuleError, match=r"^unless: .*made.* \(grep ended with exit code 2\); it must exit"
    ):
        await bench.check("shell", **args)
    with pytest.raises(ModuleError, match=r"^unless: executable 'grap' not found"):
        await bench.check("shell", **{**args, "unless": ["grap"]})


async def test_one_line_of_output_is_the_message(bench: Workbench) -> None:
    assert (await bench.apply("shell", cmd="echo", args=["version 3"])).message == "version 3"
    assert (await bench.apply("shell", cmd="echo", args=["\x1b[32mok\x1b[0m"])).message == "ok"
    result = await bench.apply("shell", cmd="printf", args=["a\\nb\\n"])
    assert result.message.startswith("ran printf")


async def test_a_failure_names_the_code_and_the_last_error_line(bench: Workbench) -> None:
    coloured = r"printf '\033[31;1mfirst\nlast\n\033[0m\n' >&2; exit 3"
    with pytest.raises(ModuleError, match=r"^last \(.* ended with exit code 3\)$") as caught:
        await bench.apply("shell", cmd="sh", args=["-c", coloured])
    assert caught.value.reason is Reason.MODULE_ERROR


async def test_exit_127_is_not_mistaken_for_missing_executable(bench: Workbench) -> None:
    with pytest.raises(ModuleError, match=r"^mine \(sh ended with exit code 127\)$"):
        await bench.apply("shell", cmd="sh", args=["-c", "echo mine >&2; exit 127"])


async def test_a_typo_is_named_although_its_pipeline_complains_later(bench: Workbench) -> None:
    with pytest.raises(ModuleError, match=r"grpe: (command )?not found"):
        await bench.apply("shell", script="(yes || echo cannot write >&2) | grpe x")


async def test_crlf_script_is_not_mistaken_for_missing_executable(
    bench: Workbench,
) -> None:
    script = bench.folder / "run.sh"
    script.write_bytes(b"#!/bin/sh\r\necho\r\n")
    script.chmod(0o755)
    with pytest.raises(ModuleError, match="save the script with LF line endings"):
        await bench.apply("shell", cmd=str(script))
    with pytest.raises(ModuleError, match=r"exec: nosuch: not found \(sh ended"):
        await bench.apply("shell", cmd="sh", args=["-c", "exec nosuch"])


@pytest.mark.parametrize(
    ("cmd", "stderr", "is_blamed"),
    [
        ("./run", "sh: 3: exec: ./run: not found", True),
        ("./run", "sh: exec: line 3: ./run: not found", True),
        ("./run", "sh: line 3: /srv/run: cannot execute: required file not found", True),
        ("run", "sh: /bin/run: /bin/sh^M: bad interpreter: No such file or directory", True),
        ("run", "/bin/run: 2: exec: /opt/run: not found", False),
        ("run", "/bin/run: line 2: /opt/run: cannot execute: required file not found", False),
        ("bash", "bash: ./a.sh: /bin/sh^M: bad interpreter: No such file or directory", False),
        ("make", "/bin/sh: 1: cmake: not found", False),
    ],
)
def test_only_the_program_itself_lacks_an_interpreter(
    cmd: str, stderr: str, is_blamed: bool
) -> None:
    assert _lacks_interpreter(cmd, ExecResult(exit_code=127, stderr=stderr.encode())) == is_blamed
    assert not _lacks_interpreter(cmd, ExecResult(exit_code=1, stderr=stderr.encode()))


async def test_only_the_message_that_a_review_hashes_keeps_its_sequences(bench: Workbench) -> None:
    coloured = "\x1b[01;31m\x1b[Kok\x1b[m\x1b[K"
    assert (await bench.apply("shell", cmd="echo", args=[coloured])).message == "ok"
    check = await bench.check("shell", cmd="true", unless=["echo", coloured])
    assert check.message == "\x1b[Kok\x1b[K"


async def test_a_step_of_a_builtin_action_keeps_its_own_diagnosis(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch
) -> None:
    script = "echo 'error: noise' >&2; echo 'install a desktop' >&2; exit 1"
    with pytest.raises(ModuleError, match=r"^error: noise \("):
        await bench.apply("shell", script=script)
    monkeypatch.setattr("preflight.modules.shell.is_builtin_action", lambda folder: True)
    with pytest.raises(ModuleError, match=r"^install a desktop \("):
        await bench.apply("shell", script=script)


async def test_a_signal_is_named(bench: Workbench) -> None:
    with pytest.raises(ModuleError, match=r"sh ended with exit code 137 \(SIGKILL\)$"):
        await bench.apply("shell", cmd="sh", args=["-c", "kill -9 $$"])


async def test_reports_missing_working_dir(bench: Workbench) -> None:
    with pytest.raises(ModuleError, match="cannot enter working_dir /no/such"):
        await bench.apply("shell", cmd="true", working_dir="/no/such")


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({}, "set either script or cmd"),
        ({"cmd": "x", "script": "y"}, "set either script or cmd"),
        ({"script": ""}, "set either script or cmd"),
        ({"script": "x\0"}, "NUL"),
        ({"cmd": ""}, "set either script or cmd"),
        ({"cmd": "x", "args": "a b"}, "must be a list"),
        ({"cmd": "x", "env": {"A-B": "c"}}, "not a valid variable name"),
        ({"cmd": "x\0"}, "NUL"),
        ({"cmd": "x", "working_dir": "~/x"}, "which are not expanded"),
    ],
)
async def test_check_rejects_invalid_params(
    bench: Workbench, args: dict[str, object], message: str
) -> None:
    with pytest.raises(ModuleError, match=message) as caught:
        await bench.check("shell", **args)
    assert caught.value.reason is Reason.INVALID_PARAMS


async def test_script_gets_args_env_and_working_dir(bench: Workbench) -> None:
    script = """printf '%s\\n' "$1" "$#" "$A" 'it'\\''s' | sort >out"""
    params = {"args": ["-x $y", ""], "env": {"A": "a"}, "working_dir": str(bench.folder)}
    await bench.converge("shell", script=script, creates="out", **params)
    assert set((bench.folder / "out").read_text().splitlines()) == {"-x $y", "2", "a", "it's"}


async def test_unless_guards_a_script(bench: Workbench) -> None:
    made = str(bench.folder / "made")
    await bench.converge("shell", script='touch "$1"', args=[made], unless=["test", "-e", made])


async def test_advice_for_a_home_suits_a_become_user(bench: Workbench) -> None:
    with pytest.raises(ModuleError, match="or the full path for a become user"):
        await bench.check("shell", cmd="true", creates="$HOME/once")


@pytest.mark.parametrize("owner", ["launcher", "built-in action"])
async def test_our_own_scripts_keep_their_last_line(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch, owner: str
) -> None:
    program = bench.folder / ("preflight-app" if owner == "launcher" else "tool")
    program.write_text("#!/bin/sh\necho 'font not found' >&2; echo 'it is down' >&2; exit 1\n")
    program.chmod(0o755)
    monkeypatch.setattr("preflight.modules.shell.is_builtin_action", lambda _: owner != "launcher")
    with pytest.raises(ModuleError, match=r"^it is down"):
        await bench.apply("shell", cmd=str(program))
