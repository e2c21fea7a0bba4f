"""The expensive tests of ``../test_terminal_look.py``."""

import pytest

from tests.tui.terminal import fixable_project, on_pty


@pytest.mark.parametrize(
    ("locale", "is_ascii"),
    [
        pytest.param({"LANG": "C"}, True, id="C"),
        pytest.param({"LANG": "C.UTF-8", "LC_ALL": "POSIX"}, True, id="all"),
        pytest.param({"LANG": "C", "LC_CTYPE": "C.UTF-8"}, False, id="ctype"),
        pytest.param({}, False, id="unset"),
    ],
)
def test_the_console_follows_the_locale_and_term(tmp_path, locale, is_ascii):
    env = dict.fromkeys(("LANG", "LC_ALL", "LC_CTYPE", "COLORTERM"), "") | {"TERM": "xterm"}
    with on_pty(fixable_project(tmp_path), tmp_path, env=env | locale) as terminal:
        terminal.sees("FINISHED", ";44m")  # the selection's blue
        terminal.type("q")
        assert terminal.wait() == 1
        assert terminal.data.isascii() == is_ascii
