"""The expensive tests of ``../test_unquoted.py``."""

import subprocess
import sys

import pytest

from preflight.scripting.quoting import occurrences, survives
from tests.e2e.secrets.test_unquoted import use


@pytest.mark.parametrize(
    ("command", "script", "value"),
    [
        ("apply", "printf %s {{ pw }}", "Tr0ub&zebra9;horse7"),
        ("check", 'printf %s "{{ login.word }}"', "Tq7$zebra9"),
        ("apply", "printf %s '{{ field }}'", '{"a": "it\'s zebra9"}'),
        ("apply", 'printf %s "kiosk:{{ pw | quote }}"', "zebra9-27!"),
    ],
)
def test_script_that_would_change_its_secret_never_starts(tmp_path, command, script, value):
    done = use(f"touch ran; {script}", value, tmp_path, command)
    assert done.code == 1, done
    assert "--ignore-warning unquoted_secret" in done.out + done.err
    assert "zebra9" not in done.out + done.err
    assert not (tmp_path / "ran").exists()


def test_script_in_another_language_is_not_judged_as_sh(tmp_path):
    python = tmp_path / "josh" / "python"  # a folder whose name ends like that of a shell
    python.parent.mkdir()
    python.symlink_to(sys.executable)
    script = f"#!{python}\nopen('got', 'w').write(\"{{{{ pw }}}}\")"
    assert use(script, "Tq7$wLm29", tmp_path).code == 0
    assert (tmp_path / "got").read_text() == "Tq7$wLm29"


@pytest.mark.parametrize("line", ["/bin/tcsh -f", "/usr/bin/env fish", "/usr/bin/nice /bin/sh"])
def test_script_for_another_shell_or_a_wrapped_one_is_refused_too(tmp_path, line):
    done = use(f"#!{line}\nprintf %s {{{{ pw }}}}", "Tq7$wLm29", tmp_path)
    assert done.code == 1
    assert "--ignore-warning unquoted_secret" in done.out + done.err


@pytest.mark.parametrize(
    ("value", "settings", "got"),
    [("Plain-27", "", "Plain-27"), ("Tq7$wLm29", "warnings: {unquoted_secret: warn}", "Tq7")],
)
def test_plain_word_runs_and_a_lower_level_only_warns(tmp_path, value, settings, got):
    done = use("printf %s {{ pw }} >got", value, tmp_path, settings=settings)
    assert (done.code, (tmp_path / "got").read_text()) == (0, got)
    assert ("[unquoted_secret]" in done.out + done.err) == (got != value)


@pytest.mark.parametrize("value", ["a b", "a$b", "ab$", "a'b", 'a"b', "a\\b", "a\\\\b", "a!b"])
@pytest.mark.parametrize(
    "form",
    ["printf %s @", "printf %s '@'", 'printf %s "@"', "cat <<E\n@\nE", "cat <<\\E\n@\nE"],
)
def test_verdict_on_a_value_is_that_of_sh(form, value):
    ((_, place),) = occurrences("@", form, powershell=False)
    script = form.replace("@", value)
    done = subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=False)
    assert survives(value, place, powershell=False) == (done.stdout.rstrip("\n") == value)
