"""``powershell`` with a stub pwsh that runs sh scripts, and with the real pwsh."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.errors import ModuleError, Reason
from preflight.interfaces.target import ExecResult
from tests.support.modules import Workbench
from tests.support.stub_programs import first_on_path

# A stand-in with the command line and check wrapper of pwsh, which runs sh scripts.
_PWSH = r"""#!/bin/sh
printf '%s\n' "$*" >>'{log}'
[ "$1 $2 $3" = "-NoProfile -NonInteractive -File" ] || exit 64
file=$4; shift 4
dir=$(dirname "$file")
printf '%s\n' "$dir" >'{log}.folder'
[ "$(stat -c %a "$dir")" = 700 ] || exit 65
run() { sh "$dir/script.ps1" "$@"; }
case $(cat "$file") in
  *ConvertTo-Json*)
    mark=$(sed -n "s/.*'\(preflight-[0-9a-f]*:\)'.*/\1/p" "$file")
    run >"$dir/out" || exit
    sed '$d' "$dir/out"
    [ ! -s "$dir/out" ] || echo "$mark$(tail -n 1 "$dir/out")" ;;
  *) run "$@" ;;
esac
"""


@pytest.fixture
def log(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the path at which calls of pwsh are logged."""
    folder = tmp_path / "bin"
    folder.mkdir()
    log = tmp_path / "calls"
    (folder / "pwsh").write_text(_PWSH.replace("{log}", str(log)), encoding="utf-8")
    (folder / "pwsh").chmod(0o755)
    first_on_path(folder, monkeypatch)
    return log


def script_folder(log: Path) -> Path:
    return Path(log.with_name(f"{log.name}.folder").read_text(encoding="utf-8").strip())


@pytest.mark.usefixtures("log")
async def test_unguarded_script_needs_change_without_a_round_trip(
    bench: Workbench,
) -> None:
    result = await bench.check("powershell", script="echo hi")
    assert (result.needs_change, bench.target.exec_count) == (True, 0)


async def test_args_and_env_are_verbatim_and_script_is_not_in_argv(
    bench: Workbench, log: Path
) -> None:
    args = ["$HOME", '"q"', "it's", "a\nb", "", 5, True]
    env = {"A": "x y'z"}
    script = 'printf "[%s]\\n" "$@"; echo "$A"; pwd; cat; echo secret >/dev/null'
    folder = bench.folder / "a folder"
    folder.mkdir()
    await bench.apply("powershell", script=script, args=args, env=env, working_dir=str(folder))
    text = "\n".join(line for _, line in bench.lines)
    assert text == f"[$HOME]\n[\"q\"]\n[it's]\n[a\nb]\n[]\n[5]\n[true]\nx y'z\n{folder}"
    assert "secret" not in log.read_text(encoding="utf-8")
    assert not script_folder(log).exists()


@pytest.mark.usefixtures("log")
async def test_one_line_of_output_is_the_message(bench: Workbench) -> None:
    assert (await bench.apply("powershell", script="echo version 7")).message == "version 7"


@pytest.mark.usefixtures("log")
async def test_an_exit_code_fails_the_task_with_the_last_error(bench: Workbench) -> None:
    with pytest.raises(ModuleError, match=r"bad \(the script ended with exit code 3\)") as caught:
        await bench.apply("powershell", script="echo good; echo bad >&2; exit 3")
    assert caught.value.reason is Reason.MODULE_ERROR


async def test_script_exits_with_last_program_exit_code(bench: Workbench) -> None:
    """Check the script text, so that this also runs without a real pwsh."""
    stub = bench.folder / "pwsh"
    stub.write_text('#!/bin/sh\ncat "${4%/*}/script.ps1"; echo; tail -n 1 "$4"\n', encoding="ascii")
    stub.chmod(0o755)
    with pytest.MonkeyPatch.context() as patch:
        first_on_path(bench.folder, patch)
        await bench.apply("powershell", script="git status")
    assert [line for _, line in bench.lines] == ["git status", "exit $LASTEXITCODE"]


@pytest.mark.usefixtures("log")
async def test_script_file_is_read_on_the_controller(bench: Workbench) -> None:
    (bench.folder / "s.ps1").write_bytes(b"\xef\xbb\xbfecho from a file: $1\n")
    assert (await bench.apply("powershell", file="s.ps1", args=["x"])).message == "from a file: x"
    for phase in (bench.check, bench.apply):
        with pytest.raises(ModuleError, match="No such file") as caught:
            await phase("powershell", file="nope.ps1")
        assert caught.value.reason is Reason.INVALID_PARAMS


@pytest.mark.usefixtures("log")
async def test_check_script_decides_whether_to_run(bench: Workbench) -> None:
    marker = bench.folder / "marker"
    check = f"echo looking; [ -e {marker} ] && echo false || echo true"
    await bench.converge("powershell", script=f"touch {marker}", check_script=check)
    assert bench.lines.count(("out", "looking")) == 2


@pytest.mark.usefixtures("log")
async def test_check_script_may_return_a_map(bench: Workbench) -> None:
    check = """echo '{"needs_change": true, "message": "two are missing"}'"""
    result = await bench.check("powershell", script="x", check_script=check, creates="/")
    assert (result.needs_change, result.message) == (True, "two are missing")


@pytest.mark.parametrize(
    ("check", "message"),
    [
        ("true", "printed nothing"),
        ("echo '\"maybe\"'", 'got "maybe"'),
        ("echo '{\"needs_change\": 1}'", "a map with needs_change"),
        ("echo no >&2; exit 4", r"no \(check_script ended with exit code 4\)"),
    ],
)
@pytest.mark.usefixtures("log")
async def test_invalid_check_script_result_is_an_error(
    bench: Workbench, check: str, message: str
) -> None:
    with pytest.raises(ModuleError, match=message) as caught:
        await bench.check("powershell", script="x", check_script=check)
    assert caught.value.reason is Reason.MODULE_ERROR


@pytest.mark.usefixtures("log")
async def test_creates_is_relative_to_working_dir(bench: Workbench) -> None:
    folder = str(bench.folder)
    await bench.converge("powershell", script="touch m", creates="m", working_dir=folder)
    assert bench.target.exec_count == 5  # two checks, the script, and the two steps of its mark


@pytest.mark.usefixtures("log")
async def test_reports_missing_working_dir(bench: Workbench) -> None:
    with pytest.raises(ModuleError, match="cannot enter working_dir /no/such"):
        await bench.apply("powershell", script="x", working_dir="/no/such")


async def test_a_machine_without_powershell_lacks_a_prerequisite(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch
) -> None:
    (bench.folder / "sh").symlink_to("/bin/sh")
    monkeypatch.setenv("PATH", str(bench.folder))
    for run in (
        bench.apply("powershell", script="x"),
        bench.check("powershell", script="x", check_script="y"),
    ):
        with pytest.raises(ModuleError, match="pwsh not found on the target") as caught:
            await run
        assert caught.value.reason is Reason.MISSING_PREREQUISITE


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({}, "either script or file"),
        ({"script": "a", "file": "b"}, "either script or file"),
        ({"script": ""}, "set either script or file"),
        ({"script": "a", "env": {"A-B": "c"}}, "not a valid variable name"),
        ({"script": "a", "args": "b"}, "must be a list"),
        ({"script": "a", "creates": "~/x"}, "which are not expanded"),
    ],
)
async def test_check_rejects_invalid_params(
    bench: Workbench, args: dict[str, object], message: str
) -> None:
    bench.target.forbidden = True
    with pytest.raises(ModuleError, match=message) as caught:
        await bench.check("powershell", **args)
    assert caught.value.reason is Reason.INVALID_PARAMS


async def test_truncated_script_is_not_run(
    bench: Workbench, log: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    real_exec = bench.target.exec

    async def truncate_stdin(script: str, *, stdin: bytes = b"", **options: object) -> ExecResult:
        return await real_exec(script, stdin=stdin[:-9], **options)

    monkeypatch.setattr(bench.target, "exec", truncate_stdin)
    with pytest.raises(ModuleError, match="truncated in transit"):
        await bench.apply("powershell", script="echo one\necho two")
    assert not log.exists()
