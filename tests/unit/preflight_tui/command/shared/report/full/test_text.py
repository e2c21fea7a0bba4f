"""The expensive tests of ``../test_text.py``."""

from preflight_tui.views.review.markdown import MAX_CHARS, markdown
from tests.unit.preflight_tui.command.shared.report.test_text import FLEET, changed, collect


def test_markdown_fits_a_comment_with_many_machines_or_many_tasks():
    wide = [changed(name, f"{name[::-1]}" * 8000) for name in FLEET[:30]]
    long = [changed(FLEET[0], "new\n", f"task {number}") for number in range(2000)]
    for events, note in ((wide, "each has its own values"), (long, "for which there is no room")):
        differences = collect(FLEET, events, in_full=True).differences
        text = markdown("site", differences)
        assert len(text) <= MAX_CHARS
        assert "Add `-v`" in text
        assert note in text
        assert text.count("```") % 2 == 0
        assert markdown("site", differences, in_full=True).count("```diff") == len(events)
