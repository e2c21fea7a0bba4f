"""Which scripts visibly read their standard input."""

import pytest

from preflight.scripting.stdin_use import stdin_reader


@pytest.mark.parametrize(
    ("script", "program"),
    [
        ("cat > 'my file'", "cat"),
        ("mkdir -p /a && cat - >>/a/b 2>/dev/null", "cat"),
        ("cat >$(mktemp /tmp/a.XXX)", "cat"),
        ("sudo -u kiosk /usr/bin/tee -a /a >/dev/null", "tee"),
        ("dd of=/a bs=1M", "dd"),
        ("bash", "bash"),
        ("sort -u >/a", "sort"),
        ("gunzip >/a", "gunzip"),
        ("sqlite3 /a.db", "sqlite3"),
        ("sqlite3 /a.db vacuum", ""),
        ("psql -l", ""),
        ("sort /a >/b; ls | sort >/b; sort --files0-from=/a >/b", ""),
        ("sh -s -- one", "sh"),
        ("sudo sh -ec 'cat >/a'", "cat"),
        ("cat /a >/b", ""),
        ("cat $(ls) >/b", ""),
        ("cat >/a <<EOF\ntee\nEOF\n", ""),
        ("echo 'cat >/a; tee' # ; tee", ""),
        ("echo a |\n sudo tee /a", ""),
        ("echo a | (cd /; tee a)", ""),
        ("echo a | { cd /; tee a; }", ""),
        ("echo a | sh -c 'tee a'", ""),
        ("(tee a) </b\n", ""),
        ("exec </b; tee a", ""),
        ("bash -c 'exec > >(tee log); date'", ""),
        ("dd if=/dev/zero of=/a count=1", ""),
        ("bash --version", ""),
        ("sh -x /a.sh", ""),
        ("command -v tee", ""),
        ("case $0 in sh) date ;; bash | dash) date ;; esac", ""),
    ],
)
def test_finds_the_reader(script, program):
    assert stdin_reader(script) == program
