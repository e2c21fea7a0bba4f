"""The README's playbook is one task in each view. The records are real runs of 0.12.0."""

import io

import pytest
from msgspec.structs import replace

from preflight.events import Change, TaskFinished, decode, encode
from preflight_tui.command.shared.formats.review import markdown_sink
from preflight_tui.command.shared.report.text import report_lines
from preflight_tui.views.results.model import Results
from preflight_tui.views.text.parts import text_of
from tests.support.kiosk_records import record_lines
from tests.support.pages import blocks
from tests.tui.harness import open_console


def report(lines, *, in_full=False):
    results = Results(in_full=in_full)
    for event in map(decode, lines):
        results.fold(event)
    return "\n".join(map(text_of, report_lines(results, event, None, width=80)))


def markdown(lines):
    sink = markdown_sink(out := io.StringIO())
    for line in lines:
        sink(decode(line))
    return out.getvalue()


def with_result(lines, step, machines=("hall", "lobby"), **fields):
    """Give one step another result."""

    def edited(event):
        is_step = isinstance(event, TaskFinished) and event.task == f"kiosk/{step}"
        return replace(event, **fields) if is_step and event.target in machines else event

    return [encode(edited(decode(line))).rstrip() for line in lines]


def test_browser_does_not_restart_for_new_permissions():
    mode = Change.of("/var/lib/preflight-kiosk/site/a.js", "mode", before="0600", after="0644")
    text = report(with_result(record_lines("page"), "copy-site-folder", changes=[mode]))
    assert "Nothing restarts." in text


def test_readme_shows_a_real_check():
    assert blocks("README.md", "text")[0] in report(record_lines("edit"))


def test_verbose_report_has_the_steps():
    assert "calibrationMatrix" in report(record_lines("edit"), in_full=True)


def test_a_login_is_only_said_to_change():
    for text in (report(record_lines("login")), markdown(record_lines("login"))):
        assert "an address with a login: changed" in text
        assert "hunter2" not in text
        assert "staff" not in text


def test_each_machine_has_its_own_block_and_says_what_restarts():
    def of(machine, name):
        return [line for line in record_lines(name) if decode(line).target == machine]

    start, *_, end = record_lines("page")
    assert report([start, *of("hall", "edit"), *of("lobby", "page"), end]).startswith(
        "~ Kiosk  on hall, lobby\n"
        "  on hall:\n"
        "    screen_hours: always on → tue-sun 09:30-18:00\n"
        "    rotate: 0 → 90\n"
        "    ~ site/index.html\n"
        "    4 system files. The screen restarts.\n"
        "  on lobby:\n"
        "    ~ site/index.html\n"
        "    The browser restarts.\n\n"
    )


def test_a_machine_differs_by_its_setting_or_else_by_our_file():
    text = report(record_lines("odd"))
    assert "on hall:\n    rotate: 0 → 90\n" in text
    assert "on lobby:\n    rotate: 0 → 180\n" in text
    drift = {"status": "changed", "changes": [Change(path="/etc/x", before="a", after="b")]}
    text = report(with_result(record_lines("page"), "write-the-service", ["lobby"], **drift))
    assert "on lobby:\n    ~ site/index.html\n    1 system file." in text


def test_packages_errors_and_lost_files_are_not_folded_away():
    packages = [Change(path="mpv", after="1"), *(Change(path=c, before="1") for c in "abcdefghi")]
    lost = [Change(path=f"/var/lib/preflight-kiosk/site/{n}", before="1") for n in range(20)]
    lines = with_result(record_lines("page"), "copy-site-folder", changes=lost)
    lines = with_result(lines, "install-the-session", status="changed", changes=packages)
    lines = with_result(lines, "install-fonts-and-drivers", status="ignored", error="no net")
    text = report(lines)
    assert "no net" in text
    assert "packages removed: a, b, c, d, e, f, g, h, i\n    packages added: mpv\n" in text
    assert "Install fonts and drivers: ignored: no net" in markdown(lines)
    assert "- site/5\n    and 14 more, of which 14 removed\n" in text
    assert "40 deletions in all" in text


def test_only_a_whole_check_says_that_the_screen_stays():
    lines = with_result(record_lines("drift"), "start-the-session-afresh", status="ok")
    assert "Nothing restarts." in report(lines)
    for whole in (lines, record_lines("page")):
        assert "restart" not in report([line for line in whole if b'"target_finished"' not in line])


async def test_one_box_ticks_every_step_and_the_review_binds_each():
    lines = record_lines("first-check")
    results = (event for event in map(decode, lines) if isinstance(event, TaskFinished))
    own = (event for event in results if event.target == "hall")
    steps = [event for event in own if event.status in ("changed", "ignored") or event.outlook]
    assert {"changed", "ok"} <= {step.status for step in steps}
    assert "2 changes to make" in report(lines)
    async with open_console(lines, live=False) as console:
        console.app.action_go("review")
        await console.press("space")
        await console.sees("2 of 2 changes selected")
        assert console.text.count("[x]") == 3  # the task, and its two machines
        assert "[ ]" not in console.text
        approved = console.app.store.differences.review("a").approved
        assert approved["hall"] == {step.task: step.difference for step in steps}
        await console.press("plus")
        await console.sees("Kiosk: Write the scripts")
        await console.press("minus")
        assert "Write the scripts" not in console.text


async def test_a_machine_that_differs_has_a_box_for_all_its_steps():
    async with open_console(record_lines("odd"), live=False) as console:
        console.app.action_go("review")
        await console.press("down", "down", "space")
        await console.sees("1 of 2 changes selected", "lobby    rotate: 0 → 180")
        review = console.app.store.differences.review("a")
        assert any(group.is_conditional for group in console.app.store.differences.groups())
        assert {name: [*tasks] for name, tasks in review.approved.items()} == {
            "lobby": review.seen["lobby"]
        }


@pytest.mark.parametrize(
    ("name", "setting", "warning"),
    [
        ("unlocked", "allowed_urls: a.test → all sites", "visitors may then open any site"),
        ("emptied", "media_folder: films/hall → none", "nothing is left to show"),
        ("no-page", "url: removed", "nothing is left to show"),
    ],
)
def test_a_removed_input_is_named_with_what_follows(name, setting, warning):
    text = report(record_lines(f"signs-{name}"))
    assert f"    {setting}\n    {warning}" in text
    assert "Nothing restarts" not in text
