"""The expensive tests of ``../test_kiosk_task.py``."""

import json

import pytest
from msgspec.structs import replace

from preflight.events import Change, decode, encode
from tests.support.kiosk_records import record_lines
from tests.tui.harness import open_console
from tests.tui.test_kiosk_task import markdown, report, with_result

DESCRIPTIONS = {
    "first-check": [
        "site_folder: site",
        "the account kiosk would be created",
        "+ site/index.html",
        "31 system files. The kiosk takes over the screen.",
    ],
    "page": ["~ site/index.html", "The browser restarts."],
    "failure": ["~ site/index.html", "The browser restarted."],
    "films": [
        "- films/3-cafe.png  (backup kept)",
        "~ films/2-dinosaurs.png  (backup kept)",
        "+ films/4-shop.png",
        "The player restarts.",
    ],
    "to-films": [
        "site_folder: removed",
        "media_folder: films",
        "changed the account kiosk",
        "the browser closes",
        "the former folder stays on the disk, but is not shown",
        "+ films/1-welcome.png",
        "+ films/2-dinosaurs.png",
        "+ films/3-cafe.png",
        "6 system files. The screen restarted.",
    ],
    "drift": ["~ /etc/preflight/kiosk/labwc.sh", "The screen restarts."],
    "absent": [
        "state: absent",
        "the former folder stays on the disk, but is not shown",
        "The kiosk is removed.",
    ],
    "token": [
        "site_folder: removed",
        "url or another setting of the browser: changed (hidden)",
        "the former folder stays on the disk, but is not shown",
        "1 system file. The screen restarts.",
        "(hidden content is not compared)",
    ],
}


@pytest.mark.parametrize("name", DESCRIPTIONS)
def test_report_and_markdown_tell_of_files_and_settings(name):
    lines, expected = record_lines(name), DESCRIPTIONS[name]
    _, *block = report(lines).split("\n\n")[0].splitlines()
    assert [line.strip() for line in block] == expected
    assert "```diff\n" + "\n".join(expected) + "\n```" in markdown(lines)


MEDIA = "/var/lib/preflight-kiosk/media"
NEW_MODE = Change.of(f"{MEDIA}/a.png", "mode", before="0600", after="0644")
REJECTED_UPLOAD = Change(path=f"{MEDIA}/.preflight-partial", before="an unfinished transfer")


@pytest.mark.parametrize(
    ("changes", "effects"),
    [
        ([REJECTED_UPLOAD], ["Nothing restarts."]),
        ([NEW_MODE], ["Nothing restarts."]),
        ([NEW_MODE, Change(path=f"{MEDIA}/b.png", after="a file")], ["The player restarts."]),
        ([NEW_MODE, Change(path=MEDIA, after="9 more changes", omitted=9)], []),
    ],
)
def test_player_restarts_only_for_new_content(changes, effects):
    text = report(with_result(record_lines("films"), "copy-media-folder", changes=changes))
    assert [line.strip() for line in text.splitlines() if "restart" in line] == effects


async def test_review_summary_and_diff_have_the_same_description():
    async with open_console(record_lines("films"), size=(80, 24), live=False) as console:
        for screen in ("review", "summary", "run"):
            console.app.action_go(screen)
            await console.press(*["d"] * (screen == "run"))
            await console.sees(*DESCRIPTIONS["films"])


@pytest.mark.parametrize(
    ("noted", "folder"),
    [
        (["films/spring"], "films/spring"),
        (["films/hall"], "films/hall"),
        *((unknown, "/var/lib/preflight-kiosk/media") for unknown in ([], ["(hidden)"], None)),
    ],
)
def test_a_removed_file_is_listed_under_the_folder_that_it_came_from(noted, folder):
    note = Change(
        path="/etc/preflight/kiosk/inputs.json",
        before=None if noted is None else json.dumps({"media_folder": noted}),
        after=json.dumps({"media_folder": ["films/hall"]}),
    )
    lines = record_lines("signs-check")
    text = report(with_result(lines, "note-the-inputs", ["hall"], status="changed", changes=[note]))
    assert f"    - {folder}/summer.png  (backup kept)\n    + films/hall/concert.png\n" in text


def many_signs(count):
    """Repeat the check of one sign under other names, each with its own folder."""
    start, *lines, end = record_lines("signs-check")
    names = [f"s{number:03}" for number in range(count)]
    own = [line for line in lines if decode(line).target == "hall"]
    copies = [line.replace(b"hall", name.encode()) for name in names for line in own]
    return [encode(replace(decode(start), targets=names)).rstrip(), *copies, end]


def test_many_signs_are_summed_up_unless_verbose():
    lines = many_signs(8)
    for text in (report(lines), markdown(lines)):
        assert "+ films/s002/concert.png" in text
        assert "films/s003" not in text
        assert "10 files: 5 removed, 5 added" in text
        assert "/var/lib" not in text
    assert "+ films/s007/concert.png" in report(lines, in_full=True)


async def test_the_review_has_one_box_for_the_other_signs_and_a_row_for_each():
    async with open_console(many_signs(6), live=False) as console:
        console.app.action_go("review")
        await console.press(*["down"] * 4, "space")
        await console.sees("3 of 6 changes selected", "on 3 machines, summed up:")
        assert [*console.app.store.differences.review("a").approved] == ["s003", "s004", "s005"]
        console.app.screen.query_one("#targets").focus()
        await console.press("down")
        await console.sees("+ films/s004/concert.png")


async def test_a_finished_run_shows_the_selected_signs_block():
    lines = record_lines("signs-apply")
    end = next(at for at, line in enumerate(lines) if b'"target_finished"' in line)
    async with open_console(lines[:end], size=(80, 24)) as console:
        await console.press("up")
        await console.sees("Copy media_folder")
        await console.push(lines[end:])
        await console.press("1")
        await console.sees("+ films/lobby/tickets.png", "The screen restarted.")
        assert "/var/lib" not in console.text
        await console.press("down")
        await console.sees("- films/hall/summer.png")
