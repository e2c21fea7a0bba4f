from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

import pytest

from preflight_tui.command.parser import build_parser, parse
from preflight_tui.command.registry import COMMANDS, Command, resolve_command
from preflight_tui.command.shared.flags import settings


def test_only_explicit_flags_become_settings() -> None:
    args = parse(
        ["apply", "p.yml", "--timeout", "1m30s", "--concurrency", "3", "--fail-fast"], "preflight"
    )
    assert settings(args) == {"timeout": 90, "concurrency": 3, "fail_fast": True}
    assert settings(parse(["apply", "p.yml"], "preflight")) == {}


def test_cancel_grace_requires_a_unit(
    capsys: pytest.CaptureFixture[str],
) -> None:
    args = parse(["apply", "p.yml", "--cancel-grace", "500ms"], "preflight")
    assert settings(args) == {"cancel_grace": 0.5}
    with pytest.raises(SystemExit):
        parse(["retry", "--cancel-grace", "5"], "preflight")
    assert "--cancel-grace" in capsys.readouterr().err


@pytest.mark.parametrize(
    "argv",
    [
        ["apply"],
        ["frobnicate"],
        ["plugin", "info"],
        ["apply", "p.yml", "--output", "yaml"],
        ["plan", "p.yml", "--color", "sometimes"],
    ],
)
def test_errors_use_the_invoked_program_name(
    argv: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    for prog in ("preflight", "preflight-tui"):
        with pytest.raises(SystemExit):
            parse(argv, prog)
        err = capsys.readouterr().err
        assert err.startswith((f"{prog}: ", f"{prog} "))
        assert f"(see {prog}" in err


def test_targets_and_vars_repeat_and_tags_are_comma_lists() -> None:
    args = parse(
        ["check", "p.yml", "-t", "a,b", "-t", "c", "-e", "x=1", "-e", "y=2", "--tags", "s, t,"],
        "preflight",
    )
    assert (args.target, args.var, args.tags) == (["a,b", "c"], ["x=1", "y=2"], ["s", "t"])


@pytest.mark.parametrize(
    "argv",
    [["--no-ui", "apply", "p.yml"], ["apply", "p.yml", "--no-ui"], ["apply", "--no-ui", "p.yml"]],
)
def test_no_ui_is_accepted_in_any_position(argv: list[str]) -> None:
    assert parse(argv, "preflight").no_ui


def test_console_is_the_default() -> None:
    assert not parse(["apply", "p.yml"], "preflight").no_ui


@pytest.mark.parametrize(
    ("argv", "expected"),
    [
        (["apply"], "PLAYBOOK"),
        (["apply", "p.yml", "--timeout", "5"], "such as 90s"),
        (["apply", "p.yml", "--processes", "0"], "an integer of at least 1"),
        (["apply", "p.yml", "--concurrency", "-1"], "--concurrency"),
        (["apply", "p.yml", "--max-message-bytes", "4095"], "an integer of at least 4096"),
        (["apply", "p.yml", "--output", "xml"], "text"),
        (["apply", "p.yml", "--color", "mauve"], "always"),
        (["apply", "p.yml", "--nonsense"], "--nonsense"),
        (["secret", "encrypt", "x", "--from-stdin", "--from-file", "f"], "mutually exclusive"),
        (["frobnicate"], "frobnicate"),
        (["plugin"], "list, info, verify"),
        (["aply"], "did you mean 'apply'?"),
        (["runs", "--outptu", "json"], "did you mean '--output'?"),
        (["demo", "--cluster", "tcp://x:1"], "--cluster does not apply here: the demo runs only"),
        (["apply", "site.yml", "--dry-run"], "did you mean 'check'?"),
        (["apply", "site.yml", "--limit", "lobby"], "did you mean '--target'?"),
    ],
)
def test_usage_error_is_one_line_with_exit_2(
    argv: list[str], expected: str, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as caught:
        parse(argv, "preflight")
    out, err = capsys.readouterr()
    assert (caught.value.code, out, err.count("\n")) == (2, "", 1)
    assert expected in err


@pytest.mark.parametrize(
    ("argv", "expected"),
    [
        (["--no-ui", "--output", "json", "apply", "p.yml"], "--output goes after the command: "),
        (["-t", "hall", "apply", "p.yml"], "-t goes after the command: preflight apply -t …"),
        (["--var=a=b", "apply", "p.yml"], "preflight apply --var …"),
        (["--dir", "x", "plugin", "new", "y"], "preflight plugin new --dir …"),
        (["--targt", "hall", "apply"], "preflight apply has no option --targt"),
        (["--tags", "hall", "runs"], "preflight runs has no option --tags"),
        (["--verbose"], "--verbose is not a command"),
        (["--force", "plugin"], "--force is not a command"),
    ],
)
def test_flag_before_the_command_gets_a_hint(
    argv: list[str], expected: str, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit):
        parse(argv, "preflight")
    assert expected in capsys.readouterr().err


def test_flag_of_another_command_is_rejected(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        parse(["runs", "--tags", "hall"], "preflight")
    assert "--tags does not apply here: it is for apply, check, " in capsys.readouterr().err
    assert parse(["--no-ui", "runs"], "preflight").no_ui


def _paths(commands: Mapping[str, Command] = COMMANDS) -> Iterator[list[str]]:
    for name, command in commands.items():
        yield [name]
        yield from ([name, *inner] for inner in _paths(command.subcommands))


@pytest.mark.parametrize("path", _paths(), ids=" ".join)
def test_every_command_has_help_and_accepts_debug(
    path: list[str], capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    with pytest.raises(SystemExit) as caught:
        parse([*path, "--help"], "preflight")
    assert caught.value.code == 0
    output = capsys.readouterr().out
    assert max(map(len, output.splitlines())) <= 80
    assert output.startswith(f"usage: preflight {' '.join(path)} ")
    assert ("--debug" in output) != ("\ncommands:\n" in output)
    options = build_parser(resolve_command(path)[0], "preflight").options
    assert set(re.findall(r"^  (-[\w-]+)", output, re.MULTILINE)) <= set(options)


@pytest.mark.parametrize(
    ("line", "attribute", "value"),
    [
        ("apply --bun x", "bundle", "x"),
        ("check --bun=x", "bundle", "x"),
        ("stage site.yml --engine-wh x", "engine_wheels", "x"),
        ("plugin new demo --di x", "dir", "x"),
        ("plugin new demo --de", "debug", "True"),
        ("apply -- --b", "playbook", "--b"),
    ],
)
def test_a_unique_prefix_selects_its_flag(line: str, attribute: str, value: str) -> None:
    assert str(getattr(parse(line.split(), "preflight"), attribute)) == value


def test_repeated_tag_flags_accumulate() -> None:
    flags = ["--tags=a", "--tags=b,c", "--skip-tags=x", "--skip-tags=y"]
    args = parse(["apply", "p.yml", *flags], "preflight")
    assert (args.tags, args.skip_tags) == (["a", "b", "c"], ["x", "y"])


def test_empty_tags_select_every_task():
    assert parse(["check", "p.yml", "--tags", ""], "preflight").tags == []


@pytest.mark.parametrize("name", ["apply", "check", "exec", "health"])
def test_a_long_help_has_every_flag_and_the_common_ones_first(name):
    parser = build_parser(COMMANDS[name], name)
    text = parser.format_help()
    assert all(flag in text for flag in parser.options)
    first_group = text.partition("common options:")[2].partition("\n\n")[0]
    assert "--target" in first_group
    assert "--cluster" not in first_group


@pytest.mark.parametrize(
    ("command_line", "expected"),
    [
        ("apply a.yml b.yml", "apply takes one playbook, but b.yml is a second"),
        ("check a.yml -t k1 b.yaml", "check takes one playbook, but b.yaml is a second"),
        ("apply a.yml lobby", "unrecognized arguments: lobby"),
        ("exec -t k1 ls -l", "put the command after --"),
        ("exec -t k1 tail -n 5 log", "put the command after --"),
        ("exec -t k1 rsync --checksum-seed a b", "put the command after --"),
        ("exec -t k1 --nonsense -- ls", "unrecognized arguments: --nonsense"),
    ],
)
def test_misplaced_argument_is_explained(command_line: str, expected: str, capsys) -> None:
    with pytest.raises(SystemExit):
        parse(command_line.split(), "preflight")
    assert expected in capsys.readouterr().err
