"""The expensive tests of ``../test_plugin_panes.py``."""

import json
from base64 import b64encode
from datetime import UTC

import pytest

from preflight_tui.console.screens.tabs import plugin_badge
from preflight_tui.views.plugins import capabilities, plugin_text
from preflight_tui.views.run_screens.target_filter import matching_rows
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.parts import text_of
from preflight_tui.views.wire import wire_text
from preflight_tui.views.wire.frames import MAX_FRAMES
from tests.e2e.plugins.test_plugin_panes import two_targets as two_targets
from tests.support.command import RunningCommand, preflight
from tests.support.probe_plugin import events, probe, run, write

in_workers = pytest.mark.parametrize("flags", [(), ("--processes", "2")], ids=["alone", "workers"])
SECRET = "--secret-var", "key=hunter2-rosebud"
PANIC = "'panic: no film\\n' + 'main.play()\\n' * 300"
CRASH = f"print({PANIC}, flush=True), __import__('os')._exit(2)"


def store_of(outcome):
    store = Store(EngineClock())
    store.feed_all(outcome.out.encode().splitlines())
    return store


def words(lines):
    return " ".join(" ".join(map(text_of, lines)).split())


@in_workers
def test_running_command_shows_its_lines_and_age(tmp_path, flags):
    wait = f"until [ -e {tmp_path}/go ]; do sleep 0.1; done"
    script = f"set -eu\necho {{{{ key }}}}\n{wait}"
    code = f"ApplyResult(handle.run_command({script!r}, stream=True).stdout.strip())"
    write(tmp_path, probe(apply=code, for_each=[1]))
    with RunningCommand(tmp_path, ["apply", "site.yml", *SECRET, *flags], events=True) as command:
        output, running = command.wait_for("task_output"), command.wait_for("plugin_command")
        (tmp_path / "go").touch()
        assert command.finish() == 0
    assert (output["item"], output["lines"]) == ("0", [{"stream": "out", "text": "******"}])
    assert running["command"] == f"echo ******; {wait}"
    assert running["age_s"] >= 1
    assert command.wait_for("plugin_command", ended=True)
    assert command.wait_for("item_finished")["message"] == "******"


def test_only_streamed_output_is_shown_and_its_result_is_bounded(tmp_path):
    flood = "len(handle.run_command('printf %02000000d 0', stream=True).stdout)"
    write(tmp_path, probe(apply=f"handle.run_command('echo x') and ApplyResult(str({flood}))"))
    outcome = run(tmp_path, "apply", "-t", "k1")
    lines = [line["text"] for event in events(outcome, "task_output") for line in event["lines"]]
    assert "".join(lines) == "0" * 2_000_000
    assert events(outcome, "task_finished")[0]["message"] == str(2**20)


@in_workers
def test_capabilities_count_real_uses(tmp_path, flags):
    write(tmp_path, probe("CheckResult(True, changes=[Change('a', 'b', 'c')])", for_each=[1, 2, 3]))
    lines = capabilities.explain(store_of(run(tmp_path, "check", *flags)).plugins, "probe", 76)
    assert max(len(text_of(line)) for line in lines) <= 76
    for row in (
        "✓ show what it would change diff 6 diffs",
        "batch 2 calls",
        "copy not used",
        "become not offered by the plugin: a task with become is refused",
    ):
        assert row in words(lines)


@in_workers
def test_crash_can_be_read_afterwards(tmp_path, flags):
    (tmp_path / "private").write_text("unknown-to-masking")
    work = (
        "[handle.output('x') for _ in range(99)], handle.run_command('cat private # {{ key }}'), "
        f"handle.get_file('{tmp_path}/private'), handle.put_file('{tmp_path}/big', bytes(99999))"
    )
    write(tmp_path, probe(apply=f"{work}, {CRASH}"), plugins={"probe": {"config": {"a": "sesame"}}})
    outcome = run(tmp_path, "apply", *SECRET, *flags)
    for private in ("hunter2", "sesame", "unknown-to", b64encode(b"unknown-t").decode()):
        assert private not in outcome.out
    store = store_of(outcome)
    assert words(plugin_text.detail_lines(store.plugins, "probe", zone=UTC)).startswith(
        "✗ panic: no film 2 machines k1, k2"
    )
    wire = store.wire
    frames = wire.matching("k1")
    assert [frame.event.kind for frame in frames] == [
        *("initialize", "result", "configure", "result", "apply", *["output"] * 14),
        *("run_command", "result", "get_file", "result", "put_file", "result"),
    ]
    assert wire_text.state(wire, frames[4])[0] == "⊗ no answer"
    assert (frames[5].event.skipped, wire.fault_count) == (85, 0)
    flood = wire.matching("k2 output")[-1].event
    for _ in range(MAX_FRAMES):
        wire.frame(flood)
    assert wire.matching("k1") == frames[:2] + frames[4:]
    assert wire_text.timeline(wire, frames[4], now=0, width=60)


def test_import_error_is_shown_once_and_remembered(tmp_path):
    write(tmp_path, probe(), declarations="import missing_library")
    cause = "ModuleNotFoundError: No module named 'missing_library'"
    lines = plugin_text.detail_lines(store_of(run(tmp_path)).plugins, "probe", zone=UTC)
    assert words(lines[:2]) == f"✗ {cause} 2 machines k1, k2"
    assert len(lines) < 20
    (tmp_path / "site.yml").write_text("tasks: [{debug: {msg: hi}}]")
    line = plugin_text.plugin_line(store_of(run(tmp_path)).plugins, "probe")
    assert words([line]) == f"✗ probe failed before: {cause}"


def test_wire_keeps_and_marks_each_failed_task(tmp_path):
    look = f"CheckResult(not handle.get_optional_file('{tmp_path}/none'))"
    write(
        tmp_path,
        probe(look, "1 / 0", ignore_errors=True),
        probe(look, "1 / 0", ignore_errors=True, for_each=list(range(20))),
        probe(apply="[handle.output('x') for _ in range(30)] and ApplyResult()"),
    )
    store = store_of(run(tmp_path))
    wire = store.wire
    states = [(each.event.kind, wire_text.state(wire, each)) for each in wire.matching("k1")]
    assert [kind for kind, (_, style) in states if style == "error"] == ["apply", "apply_batch"]
    assert {text for kind, (text, _) in states if kind == "get_file"} == {"- no file"}
    assert not any(frame.lost_at or frame.fault for frame in wire.frames)
    times = [frame.event.ts for frame in wire.matching("")]
    assert times == sorted(times)
    assert "live (any plugin) 60 lines" in words(capabilities.explain(store.plugins, "probe", 76))


@pytest.mark.parametrize(
    ("crash", "cause"),
    [
        ("print('debug', flush=True), __import__('signal').raise_signal(11)", "SIGSEGV"),
        ("__import__('os')._exit(1)", "exit 1"),
    ],
)
def test_ignored_crash_in_a_loop_stays_visible(tmp_path, crash, cause):
    loop = probe(apply="{{ item }}", for_each=[crash, "ApplyResult()"], ignore_errors=True)
    write(tmp_path, probe(apply="1 / 0", ignore_errors=True), loop)
    store = store_of(run(tmp_path, "apply", "-t", "k1"))
    line = plugin_text.plugin_line(store.plugins, "probe")
    assert words([line]) == f"✗ probe crashed: the process exited unexpectedly, {cause}"
    assert text_of(plugin_badge(store.plugins)) == "✗1"
    assert store.grid.state(0, 1) is State.IGNORED
    assert matching_rows(store, "changed") == [0]
    assert store.outcome_of(0, is_over=True).word == "changed"
    assert "(1 changed only in part)" in preflight(tmp_path, "apply", "site.yml", "-t", "k1").out


def test_wrong_line_ends_lead_the_failure(tmp_path):
    write(tmp_path, probe())
    plugin = tmp_path / "plugins/preflight-plugin-probe"
    plugin.write_text(plugin.read_text(), newline="\r\n")
    assert store_of(run(tmp_path)).plugins.of("probe")[0].headline.endswith("Unix line endings")


def test_device_plugin_is_not_said_to_handle_files(tmp_path):
    host = {"name": "amp", "address": "127.0.0.1", "transport": "none"}
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))
    write(tmp_path, probe())
    plugin = tmp_path / "plugins/preflight-plugin-probe"
    offer = "(Probe, capabilities=['preflight-tui/device'])"
    plugin.write_text(plugin.read_text().replace("(Probe)", offer))
    lines = capabilities.explain(store_of(run(tmp_path)).plugins, "probe", 76)
    cannot, can = words(lines).split("It can (")
    assert "run commands, read and write files" in cannot
    assert "control a device" in words(lines[:7])
    assert not any(word in can for word in ("command", "file", "copy"))
