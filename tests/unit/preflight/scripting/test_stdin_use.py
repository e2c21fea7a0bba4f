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
        ("sqlite3 -batch -separator , /a.db", "sqlite3"),
        ("sqlite3 -init /a.sql /a.db; sqlite3 -version", ""),
        ("sudo -u postgres psql", "psql"),
        ("psql -Ucarl -d films", "psql"),
        ("psql -f - films", "psql"),
        ("mysql -u root -psecret films", "mysql"),
        ("psql -l; psql -tAc 'select 1' films; psql --file=/a.sql; psql -V", ""),
        ("mysql -Ne 'select 1'; mariadb --execute='select 1' films", ""),
        ("crontab -", "crontab"),
        ("crontab -u kiosk -", "crontab"),
        ("su - kiosk -c 'crontab -'", "crontab"),
        ("tar xzf - -C /srv", "tar"),
        ("tar -C /srv -xf -", "tar"),
        ("install -m 600 /dev/stdin /a", "install"),
        ("dd if=/dev/stdin of=/a", "dd"),
        ("crontab -l | grep -v old | crontab -", ""),
        ("tar czf - /srv >/a; tar -C /srv -cf - . | wc -c", ""),
        ("wget -qO - localhost; curl -o - localhost; cut -d - -f 1 /a", ""),
        ("su - kiosk -c date; cd -; echo a - b; git checkout -; grim - >/a.png", ""),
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
