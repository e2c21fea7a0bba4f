"""The expensive tests of ``../test_report.py``."""

import re
import shlex
import shutil

import pytest

from tests.e2e.cli.test_report import KIOSKS, stable, suggested, write_inventory
from tests.e2e.cli.test_report import site as site
from tests.support.command import HEADLESS, preflight
from tests.support.on_terminal import on_terminal
from tests.tui.terminal import tmux


def test_following_the_advice_from_a_check_to_nothing_to_do(site, snapshot):
    check = on_terminal(site, "check", "site.yml")
    assert check.out == snapshot(name="check")
    assert len(check.out.splitlines()) <= 25
    assert max(map(len, check.out.splitlines())) <= 80

    (site / "shop.full").touch()
    (site / "hall-2.full").touch()
    apply = on_terminal(site, *suggested(check))
    assert stable(apply.out) == snapshot(name="apply")
    comment = preflight(site, "replay", "--output", "markdown").out
    assert "**not run** on hall\\-2, shop: Playlist, Reload\n" in comment

    for marker in site.glob("*.full"):
        marker.unlink()
    write_inventory(site, [*KIOSKS, "basement"])
    retry = preflight(site, *suggested(apply)).out
    assert "s: targets 3 ok; " in retry.splitlines()[-1]
    assert re.findall(r"^[+~] (\w+)", retry, re.M) == re.findall(r"^[+~] (\w+)", check.out, re.M)
    write_inventory(site, KIOSKS)
    assert on_terminal(site, "apply", "site.yml").out == "Nothing to do: 8 machines up to date.\n"


def test_halted_rollout(site, snapshot):
    (site / "hall-1.full").touch()
    assert stable(on_terminal(site, "apply", "site.yml", "--waves", "1,1,rest").out) == snapshot


@pytest.mark.skipif(not shutil.which("tmux"), reason="tmux is not installed")
def test_keys_and_resizes_leave_no_debris(site):
    (site / "cafe.slow").touch()
    (site / "shop.full").touch()
    with tmux(site, (80, 50)) as terminal:
        terminal.run(f"seq 9; {shlex.quote(HEADLESS)} apply site.yml -t cafe,shop")
        terminal.sees("Unpacking the player", "failed on shop", "No space left", "1 of 2")
        terminal.resize(44, 50)
        terminal.sees("  Unpackin", "…")
        terminal.keys("Enter")
        terminal.resize(100, 50)
        terminal.sees("which takes a long time")
        terminal.keys("C-z")
        terminal.sees("Stopped")
        terminal.lacks("Applying")
        terminal.run("fg")
        terminal.sees("Applying")
        terminal.keys("C-c")
        terminal.sees("preflight retry")
        text = terminal.text_with_history
        assert not re.search(r"Applying|Cancelling|(?<!\| )Unpack|\^C|\d\d:\d\d", text), text
        assert text.count("| Unpacking") == 1
        assert text.count("No space left") == 1
        assert "\n8\n9\n" in text
        terminal.assert_restored()


def test_exec_and_debug_show_their_output(site):
    outcome = on_terminal(site, "exec", "-t", "cafe", "--", "echo", "hello")
    assert outcome.out == "cafe | hello\n\n1 machine succeeded.\n"
    assert "preflight retry" in preflight(site, "exec", "-t", "cafe", "--", "false").out
    (site / "say.yml").write_text('tasks: [{debug: {msg: "a\\e[2Jb"}}]')
    assert on_terminal(site, "check", "say.yml", "-t", "cafe").out.startswith("cafe | a\\x1b[2Jb\n")
