"""Many different blocks are summed up, and lose nothing that matters."""

from preflight_tui.views.changes.blocks import Block, block_sections, in_one_line
from preflight_tui.views.changes.description import Description, File, Setting
from preflight_tui.views.text.parts import text_of


def sign(number, **fields):
    usual = Description(
        settings=(Setting("screen_hours", f"hours {number}"), Setting("rotate", "0 → 90")),
        files=(File("-", f"{number}/old", "backup kept"), File("+", f"{number}/new")),
        effect="The screen restarts.",
    )
    return Block([f"s{number:03}"], usual._replace(**fields))


def test_the_sum_of_many_signs_keeps_each_setting_warning_and_loss():
    blocks = [
        *map(sign, range(197)),
        sign(197, settings=(Setting("url", "changed (hidden)"),), has_hidden=True),
        sign(198, warnings=("the lock goes",), notes=("packages removed: a",)),
        sign(199, files=(File("-", "lost"),), unlisted_files=5),
    ]
    *first, (heading, lines) = block_sections(blocks, 3)
    assert [each.heading for each in first] == ["on s000:", "on s001:", "on s002:"]
    assert [heading, *map(text_of, lines)] == [
        "on 197 more machines, summed up:",
        "screen_hours: various changes (on s003, s004, s005 and 193 more)",
        "rotate: 0 → 90 (on s003, s004, s005 and 193 more)",
        "url: changed (hidden) (on s197)",
        "the lock goes (on s198)",
        "packages removed: a (on s198)",
        "398 files: 197 removed, 196 added, at least",
        "files removed without a backup (on s199)",
        "The screen restarts (on s003, s004, s005 and 194 more)",
        "(hidden content is not compared)",
    ]
    text = "the lock goes; 200 different changes: screen_hours, rotate, url, 404 files"
    assert in_one_line(blocks) == (text, True)


def test_a_sum_never_replaces_one_block():
    assert block_sections(list(map(sign, range(4))), 3)[-1].heading == "on s003:"
