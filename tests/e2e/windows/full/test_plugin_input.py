"""A plugin's ``run_command`` with ``stdin`` and ``env``, over WinRM."""

import hashlib
import signal
from base64 import b64encode

import psutil
import pytest

from tests.support.command import RunningCommand, preflight
from tests.support.probe_plugin import events, probe, run, write
from tests.support.processes import sleepers, unique_duration
from tests.support.waiting import wait_until
from tests.support.windows.machine import sh
from tests.support.windows.targets import write_project

INPUT, WORD = "tiger-lily-42", "marsh-wren-17"
ODD = " '\"$(x)`\n\u00e4\u2019"
# The values are put together at run time, so that no file of the project holds them.
VALUES = f"""
    text, word, odd = "tiger-" + "lily-42", "marsh-" + "wren-17", {ODD!a}
"""
DIGEST = """
$bytes = [Text.Encoding]::UTF8.GetBytes([Console]::In.ReadToEnd() + $env:WORD)
[BitConverter]::ToString([Security.Cryptography.SHA256]::Create().ComputeHash($bytes))
"""


def write_calls(folder, server, *calls):
    """Write one task for each call's arguments, whose message is what the command prints."""
    tasks = [probe(f"CheckResult(False, handle.run_command({it}).stdout.strip())") for it in calls]
    write(folder, declarations=VALUES)
    write_project(folder, server, *tasks)


def assert_nowhere(folder, output):
    """Search the output, the records, the trace and the files of the machine."""
    contents = {it: it.read_bytes() for it in folder.rglob("*") if it.is_file()}
    contents["output"] = output.encode()
    for value in (INPUT, WORD):
        forms = value.encode(), value.encode("utf-16-le"), b64encode(value[:12].encode())
        assert [name for name, data in contents.items() if any(it in data for it in forms)] == []


def test_input_arrives_is_not_recorded_and_replays(server, tmp_path):
    given = f"{DIGEST!r}, env={{'WORD': self.word + self.odd}}, stdin=(self.text + self.odd)"
    write_calls(tmp_path, server, given, f"{given} * 30_000, stream=True", repr(DIGEST))
    outcome = run(tmp_path, "apply", "--trace-wire", "trace")
    received = [(INPUT + ODD) * times + WORD + ODD for times in (1, 30_000)] + [""]
    digests = [hashlib.sha256(it.encode()).digest().hex("-").upper() for it in received]
    assert [it.get("message") for it in events(outcome, "task_finished")] == digests, outcome.out
    assert '"stdin":"******","env":{"WORD":"******"}' in (tmp_path / "trace").read_text()
    assert_nowhere(tmp_path, outcome.out + outcome.err)
    replayed = preflight(tmp_path, "plugin", "replay", "trace", "--plugin", "probe")
    assert replayed.code == 0, replayed


@pytest.mark.parametrize("lines", [1, 50_000])  # the larger input does not fit into a pipe
def test_cancel_ends_a_command_that_reads_its_input(server, tmp_path, lines):
    seconds = unique_duration()
    script = f"while ([Console]::In.ReadLine()) {{ {sh(f'sleep {seconds}')} }}"
    given = f"stdin=(self.text + '\\n') * {lines}, env={{'WORD': self.word}}"
    write_calls(tmp_path, server, f"{script!r}, {given}")
    args = ["apply", "site.yml", "--trace-wire", "trace"]
    with RunningCommand(tmp_path, args, events=True) as command:
        wait_until(lambda: bool(sleepers(seconds)))
        for process in psutil.process_iter(["cmdline"]):
            line = " ".join(process.info["cmdline"] or ())
            assert (INPUT in line, WORD in line) == (False, False)
        command.send(signal.SIGINT)
        assert command.finish() == 130
        assert not sleepers(seconds)
        assert command.wait_for("task_finished")["status"] == "cancelled"
        assert not command.wait_for("target_op_cancelled").get("survivors")
    assert_nowhere(tmp_path, str(command.events))
