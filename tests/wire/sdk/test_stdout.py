"""Nothing but frames on stdout, in order, whatever handlers and their children print."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


def test_print_before_serve_stays_off_the_wire_too(spawn: Spawn) -> None:
    host = spawn(top="print('noise')")
    host.close_stdin()
    assert b"noise" not in host.out.wait_end()
    assert b"noise" in host.err.wait_end()


def test_child_that_reads_stdin_gets_end_of_file(spawn: Spawn) -> None:
    host = spawn("return CheckResult(False, repr(subprocess.run(['cat']).returncode))")
    host.check()
    assert host.frame()["result"] == {"needs_change": False, "message": "0"}


def test_children_do_not_inherit_the_wire(spawn: Spawn) -> None:
    host = spawn("subprocess.Popen(['sleep', '60'], close_fds=False)")
    host.check()
    assert "result" in host.frame()
    host.close_stdin()
    host.out.wait_end()  # the pipe is closed though the child lives
    assert host.wait() == 0
    assert len(host.leftovers()) == 1


def test_forked_child_cannot_write_frames(spawn: Spawn) -> None:
    body = """
    pid = os.fork()
    if pid == 0:
        try:
            handle.output("child")
        finally:
            os._exit(7)
    return CheckResult(False, str(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])))
    """
    host = spawn(body)
    host.check()
    assert host.frame()["result"] == {"needs_change": False, "message": "7"}


def test_forked_childs_sigterm_ends_the_child_and_cancels_nothing(spawn: Spawn) -> None:
    body = """
    pid = os.fork()
    if pid == 0:
        gate()
    os.kill(pid, signal.SIGTERM)
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    return CheckResult(ctx.wait(0.1), str(status))
    """
    host = spawn(body)
    host.check()
    assert host.frame()["result"] == {"needs_change": False, "message": "-15"}


def test_all_output_comes_before_the_answer_in_order(spawn: Spawn) -> None:
    host = spawn("for n in range(1000): handle.output(str(n))")
    host.check()
    frames = host.until_answer(2)
    assert [f["params"] for f in frames[:-1]] == [{"line": str(n)} for n in range(1000)]


def test_multiline_output_is_split(spawn: Spawn) -> None:
    host = spawn("handle.output('a\\nb\\r\\n\\nc'); handle.output('')")
    host.check()
    assert [f["params"] for f in host.until_answer(2)[:-1]] == [
        {"line": text} for text in ("a", "b", "", "c", "")
    ]
