"""Abbreviations, and the flags that people know from other tools."""

from contextlib import suppress

import pytest

from preflight_tui.command.parser import build_parser, parse
from preflight_tui.command.registry import COMMANDS
from preflight_tui.command.spelling import SpellingError, spell_out

# A released flag must not lose this protection. A new one needs no entry.
SAFEGUARD_FLAGS = {
    "--allow-empty",
    "--allow-offline",
    "--allow-plaintext-secrets-in-bundle",
    "--apply",
    "--become",
    "--become-user",
    "--contact-device",
    "--ignore-warning",
    "--local",
    "--max-failed",
    "--update",
    "--yes",
}
OTHER_TOOLS = {
    "ansible": """--check --chec --che --ch -C --diff -D --syntax-check --list-hosts --list-tasks
        --list-tags --step --start-at-task --limit -l --inventory -i --extra-vars --forks -f --user
        -u --become -b --become-user --ask-pass -k --ask-become-pass -K --ask-vault-pass --tags
        --skip-tags --connection -c --private-key --force-handlers --flush-cache --timeout""",
    "rsync": """--dry-run -n -avn --list-only --archive -a --recursive -r --delete --del --exclude
        --include --checksum --update --backup --bwlimit --progress --partial --compress -z --stats
        --itemize-changes --dirs --links --perms --times --force --existing --rsh --port""",
    "terraform": """-auto-approve -destroy -refresh-only -target -exclude -var -var-file -out -lock
        -input -parallelism -replace -state -json -no-color -check -diff -detailed-exitcode
        --target --var --out --state --lock --check --upgrade""",
    "kubectl": """--dry-run --all -A --all-namespaces --namespace --context --cluster --filename
        --selector --force --prune --wait --watch -w --validate --server --server-side --local
        --output -o --grace-period --overwrite --record --as --token --from --v --raw --now""",
}
DRY_RUNS = """--check --chec --che --ch -C --diff --syntax-check --list-hosts --list-tasks --dry-run
    -n -avn -vn -vC --list-only -refresh-only -check --dry-run=client"""
# Each of these was looked at: our flag means the same, or rejects the other tool's value.
HARMLESS = {
    "--as": {"--ascii", "--ask-sudo-password"},
    "--out": {"--output"},
    "--state": {"--state-file"},
    "--target": {"--target-timeout"},
    "--v": {"--var", "--verbose"},
    "--wait": {"--wait-for-targets"},
}


def leaves(commands=COMMANDS, parent=""):
    for name, command in commands.items():
        if command.subcommands:
            yield from leaves(command.subcommands, f"{parent}{name} ")
        else:
            yield parent + name, command


@pytest.fixture(scope="module")
def flags_by_command():
    return {name: build_parser(command, name).flags for name, command in leaves()}


def test_flags_of_other_tools_select_nothing_unexpected(flags_by_command):
    surprises = set()
    for command, flags in flags_by_command.items():
        given = ["--apply"] if command == "plugin run" else []
        for word in " ".join(OTHER_TOOLS.values()).split():
            with suppress(SpellingError):
                flag = spell_out([word, *given], command, flags)[0]
                changes_nothing = command in ("check", "health") and flag == "--checksum"
                if flag != word and flag not in HARMLESS.get(word, ()) and not changes_nothing:
                    surprises.add((command, word, flag))
    assert surprises == set()


@pytest.mark.parametrize(
    "line",
    ["apply p.yml {}", "retry {}", "exec -t a {} -- id", "demo {}", "plugin run p --apply {}"],
)
def test_a_dry_run_flag_never_starts_real_work(line, capsys):
    parse(line.format("").split(), "preflight")
    for word in DRY_RUNS.split():
        with pytest.raises(SystemExit) as caught:
            parse(line.format(word).split(), "preflight")
        assert (word, caught.value.code, capsys.readouterr().err.count("\n")) == (word, 2, 1)


def test_no_abbreviation_lifts_a_safeguard(flags_by_command):
    seen = set()
    for command, flags in flags_by_command.items():
        for flag in flags:
            is_declared = flags[flag].lifts_safeguard
            if not (
                is_declared or flag in SAFEGUARD_FLAGS or flag.startswith(("--allow", "--force"))
            ):
                continue
            seen.add(flag)
            for word in (flag[:end] for end in range(3, len(flag))):
                with suppress(SpellingError):
                    assert spell_out([word], command, flags) != [flag]
    assert seen >= SAFEGUARD_FLAGS


@pytest.mark.parametrize(
    ("line", "hint"),
    [
        ("apply p.yml --check", "--check: apply has no dry-run flag; did you mean 'check'?"),
        ("plugin run p --check --apply", "without --apply, it only checks"),
        ("plugin run p --app", "if you mean --apply, which lifts a safeguard, write it in full"),
        ("plugin run p --bec", "--become"),
        ("stage p.yml --all", "--allow-plaintext-secrets-in-bundle"),
        ("secret encrypt x --all", "--allow-empty"),
        ("doctor --y", "--yes"),
        ("plugin verify p --loc", "--local"),
        ("action fetch --up", "--update"),
        ("apply p.yml -target=lobby", "did you mean '--target'?"),
        ("apply p.yml -exclude=lobby", "name the targets to include with --target"),
        ("apply p.yml -l lobby", "-l is not a flag here: choose targets with --target"),
        ("check -i hosts.ini p.yml", "the inventory is in preflight.yml"),
        ("apply p.yml --inventory=hosts", "inventory: {hosts_file: FILE}"),
        ("apply p.yml -k", "you are asked if an SSH login needs a password"),
        ("check p.yml --ask-pass", "password: secret:NAME"),
        ("ping all", "preflight doctor"),
        ("apply p.yml --forks=5", "did you mean '--concurrency'?"),
        ("check p.yml --diff", "'check' shows diffs"),
        ("apply p.yml --syntax-check", "'validate PLAYBOOK'"),
        ("apply p.yml --list-tasks", "'plan PLAYBOOK'"),
        ("apply p.yml -K", "--secret-var become_password"),
        ("apply p.yml --start-at-task Install", "'retry' continues a failed run"),
        ("apply --b x", "--b could match"),
        ("status --json", "write --output json"),
        ("apply p.yml --sec x=hunter22", "--sec could match --secret-var, --secret-identity"),
    ],
)
def test_refusal_says_what_to_write(line, hint, capsys):
    with pytest.raises(SystemExit):
        parse(line.split(), "preflight")
    assert hint in capsys.readouterr().err


@pytest.mark.parametrize(
    ("line", "word", "flag"),
    [
        ("apply p.yml {} 3", "--conc", "--concurrency"),
        ("apply p.yml {} wait", "--if", "--if-busy"),
        ("apply p.yml {}", "--asc", "--ascii"),
        ("apply p.yml {}", "--checks", "--checksum"),
        ("check p.yml {}", "--check", "--checksum"),
        ("plugin run p {}", "--check", "--checksum"),
        ("--no-ui apply p.yml {}=x=hunter22", "--secret-v", "--secret-var"),
        ("state diff p.yml {} a=b", "--va", "--var"),
    ],
)
def test_other_abbreviations_work(line, word, flag):
    in_full = parse(line.format(flag).split(), "preflight")
    assert parse(line.format(word).split(), "preflight") == in_full


@pytest.mark.parametrize(
    "line", ["exec -t a -- rsync -n --check --conc", "completion bash --for apply --deb"]
)
def test_words_for_another_program_stay_as_they_are(line, capsys):
    assert parse(line.split(), "preflight").argv == line.split()
    assert capsys.readouterr().err == ""
