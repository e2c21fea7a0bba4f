"""The expensive tests of ``../test_chosen_workers.py``."""

from tests.e2e.workers.test_chosen_workers import late_secret as late_secret
from tests.e2e.workers.test_chosen_workers import site as site
from tests.support import on_terminal


def test_live_lines_make_way_for_a_passphrase(site, late_secret):
    site.edit("site.yml", "cp draft", "until test -e go; do sleep 0.1; done; cp draft")
    command = on_terminal.start(site.folder, "apply", "site.yml", "--processes", "2")
    command.until("Applying")
    site.write("go", "")
    command.until("Passphrase")
    command.type("sesame\n")
    assert command.end() == 0, command.shown
    before, _, after = command.shown.partition("Passphrase")
    assert before.endswith("\x1b[J\r")
    assert "\x1b" not in after.partition("\n")[0]
