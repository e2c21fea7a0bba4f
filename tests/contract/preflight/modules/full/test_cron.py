"""The expensive tests of ``../test_cron.py``."""

import os
import random
import subprocess

import pytest

from preflight.errors import ModuleError
from preflight.modules.cron import bind_cron
from tests.contract.preflight.modules.test_cron import JOB, LINE, OTHERS
from tests.contract.preflight.modules.test_cron import cron as cron

ANSIBLES = b"#Ansible: films\n30 3 * * * fetch\n"


async def test_job_is_added_changed_and_removed_among_other_entries(bench, cron):
    cron.run("crontab -", OTHERS)
    check = await bench.converge("cron", **JOB)
    assert [change.after for change in check.changes] == [LINE.decode().strip()]
    cron.run("crontab -", cron.run("crontab -l") + b"@daily later\n")
    await bench.converge("cron", **{**JOB, "job": "fetch\n", "schedule": "@daily"})
    assert cron.run("crontab -l") == OTHERS + b"@daily fetch # preflight: films\n@daily later\n"
    await bench.converge("cron", name="films", ensure="absent")
    assert cron.run("crontab -l") == OTHERS + b"@daily later\n"


async def test_first_job_of_another_account(bench, cron):
    await bench.converge("cron", **JOB, user="daemon")
    assert cron.run("crontab -u daemon -l") == LINE
    assert os.listdir(cron.spool / "crontabs") == ["daemon"]
    await bench.converge("cron", name="films", user="daemon", ensure="absent")
    assert cron.run("crontab -u daemon -l") == b""


@pytest.mark.parametrize(
    "before",
    [
        b"#Ansible: films\n0 0 * * * old\n",
        b"#Ansible: films\n#30 3 * * * fetch\n",
        b"#Ansible: films\n",
        LINE + ANSIBLES,
    ],
)
async def test_job_keeps_the_marker_of_ansible(bench, cron, before):
    cron.run("crontab -", before + b"A=b\n")
    await bench.converge("cron", **JOB)
    assert cron.run("crontab -l") == ANSIBLES + b"A=b\n"


async def test_equal_jobs_of_ansible_are_no_change_and_are_removed_by_name(bench, cron):
    twin = ANSIBLES.replace(b"films", b"twin")
    cron.run("crontab -", ANSIBLES + twin)
    assert not (await bench.check("cron", **JOB)).needs_change
    await bench.converge("cron", name="films", ensure="absent")
    assert cron.run("crontab -l") == twin
    await bench.converge("cron", **JOB)  # as after a change of its name
    assert cron.run("crontab -l") == b"#Ansible: twin\n" + LINE


async def test_file_gets_a_final_newline_and_goes_with_its_last_line(bench, cron):
    path, line = cron.files / "exhibit", b"30 3 * * * root fetch # preflight: films\n"
    await bench.converge("cron", **JOB, file="exhibit")
    assert (path.read_bytes(), path.stat().st_mode & 0o777) == (line, 0o644)
    path.write_bytes(line.strip())
    path.chmod(0o640)
    await bench.converge("cron", **JOB, file="exhibit")
    assert (path.read_bytes(), path.stat().st_mode & 0o777) == (line, 0o640)
    await bench.converge("cron", name="films", file="exhibit", ensure="absent")
    assert os.listdir(cron.files) == []


@pytest.mark.parametrize("where", [{}, {"file": "exhibit_2-a"}])
async def test_daemon_runs_the_job_as_a_shell_would(bench, cron, tmp_path, where):
    os.mkfifo(pipe := tmp_path / "pipe")
    value = 'a "b"  $HOME #c%'
    job = rf"""printf '%s|%s|\t%%' "$V" 'ä#\n%' >{pipe} # note"""
    job += "x" * (985 - len(job.replace("%", r"\%")) - len(" # preflight: films"))
    await bench.converge("cron", **{**JOB, "schedule": "@reboot", "job": job}, **where)
    await bench.converge("cron", variable="V", value=value, **where)
    output = cron.run(f"PATH=$PATH:/usr/sbin; cron -f >&2 & timeout 20 cat {pipe}; kill $!")
    shell = subprocess.check_output(["sh", "-c", job.partition(" >")[0]], env={"V": value})
    assert output == shell


def test_accepted_schedules_are_accepted_by_crontab(cron):
    pick = random.Random(1).choice
    atoms = [*["*"] * 12, "0", "1", "7", "8", "12", "23", "24", "31", "59", "60", "JAN", "sun", "x"]
    forms = [*["{}"] * 8, "{}-{}", "{},{}", "{}/{}", "{}-{}/{}", "{},"]
    accepted = []
    for _ in range(20 * int(os.environ.get("PREFLIGHT_TEST_INPUTS", 100))):
        schedule = " ".join(pick(forms).format(*(pick(atoms) for _ in "123")) for _ in range(5))
        try:
            accepted.append(bind_cron({**JOB, "schedule": schedule}).schedule)
        except ModuleError:
            continue
    assert len(accepted) > 50
    for start in range(0, len(accepted), 500):
        cron.run("crontab -", "".join(f"{text} true\n" for text in accepted[start:][:500]).encode())
