"""What ``--help`` lists. ``tests/e2e/cli/test_usage_examples.py`` runs the examples."""

import re

import pytest

from preflight_tui.command.completion import complete
from preflight_tui.command.examples import EXAMPLES
from preflight_tui.command.parser import build_parser, parse, top_parser
from preflight_tui.command.registry import ROOT, resolve_command

CONSOLE = ["--no-ui", "--ascii", "--theme=dark"]
ONE_TARGET = ["--concurrency=2", "--processes=2", "--fail-fast"]
WITHOUT_EFFECT = {
    "exec -t lobby --module stat": CONSOLE,
    "health site.yml": [*CONSOLE, "--bandwidth-limit=2M", "--checksum"],
    "plugin run motd": [*CONSOLE, *ONE_TARGET, "-v", "--verbose"],
    "demo": ["--wait-for-targets=8h", "--bandwidth-limit=2M"],
    "status": ["--no-ui", "--color=never", "--verbose", "--max-fail-lines=3"],
}


def names(command=ROOT, name=""):
    yield name
    for word, subcommand in command.subcommands.items():
        yield from names(subcommand, f"{name} {word}".strip())


def help_of(name):
    command, _, _ = resolve_command(name.split())
    parser = build_parser(command, f"preflight {name}") if name else top_parser("preflight")
    return parser.format_help()


def listed_flags(name):
    """Return the flags in a command's help, in order, under each of their names."""
    entries = re.findall(r"^  (-\S.*?)(?:  |$)", help_of(name), re.MULTILINE)
    return re.findall(r"(?:^| )(--?[\w-]+)", " ".join(entries))


def completions(*words):
    return [word for word, _ in complete(words)]


@pytest.mark.parametrize("name", names())
def test_help_has_two_or_three_examples_of_its_command(name, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    text = help_of(name)
    examples = re.findall(r"^  # \w.*\n  (.+)$", text.partition("\nexamples:\n")[2], re.MULTILINE)
    assert len(examples) in (2, 3)
    assert all(re.search(rf"preflight(-tui)? {name}", line) for line in examples)
    assert max(map(len, text.splitlines())) <= 80


def test_all_examples_belong_to_a_command():
    assert set(EXAMPLES) <= {resolve_command(name.split())[0].module for name in names()}


def test_a_narrow_terminal_does_not_break_an_example(monkeypatch):
    monkeypatch.setenv("COLUMNS", "40")
    assert "\n  preflight apply site.yml -t lobby --tags content\n" in help_of("apply")


@pytest.mark.parametrize("name", names())
def test_common_flags_come_first(name):
    flags = listed_flags(name)
    usual_order = ["-t", "--var", "--tags", "--output", "--plugin-dir", "--secret-var", "--debug"]
    assert [flag for flag in flags if flag in usual_order] == [
        flag for flag in usual_order if flag in flags
    ]
    assert "-t" not in flags[1:]
    assert flags[-1] == "--help"


@pytest.mark.parametrize("line", WITHOUT_EFFECT)
def test_flags_without_effect_are_accepted_but_not_offered(line):
    _, name, _ = resolve_command(line.split())
    offered = {*listed_flags(name), *completions(*name.split(), "-")}
    for flag in WITHOUT_EFFECT[line]:
        assert flag in parse([*line.split(), flag], "preflight").argv
        assert flag.partition("=")[0] not in offered


def test_a_flag_is_only_hidden_where_it_has_no_effect():
    hidden = {flag.partition("=")[0] for flags in WITHOUT_EFFECT.values() for flag in flags}
    assert hidden <= set(listed_flags("apply"))


@pytest.mark.parametrize(
    "name", [name for name in names() if resolve_command(name.split())[0].module]
)
def test_completion_offers_the_flags_of_the_help(name):
    assert sorted(completions(*name.split(), "-")) == sorted(listed_flags(name))


def test_the_console_is_only_offered_where_it_exists():
    assert "tui" in completions("apply", "--output", "")
    assert completions("runs", "--output", "") == ["text", "json"]
    assert "--theme" in top_parser("preflight-tui").format_help()
    assert "--theme" not in top_parser("preflight").format_help()
