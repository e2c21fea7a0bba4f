"""The ``cron`` module, judged by the real cron in a mount namespace."""

import os
import random
import shlex
import shutil
import subprocess

import pytest

from preflight.errors import ModuleError
from preflight.modules.cron import bind_cron
from tests.support.waiting import TIMEOUT_S

JOB = {"name": "films", "schedule": "30 3 * * *", "job": "fetch"}
LINE = b"30 3 * * * fetch # preflight: films\n"
ANSIBLES = b"#Ansible: films\n30 3 * * * fetch\n"
OTHERS = b"# caf\xe9\nMAILTO=anna\n\n5 * * * * other  job\n1 1 * * * x # preflight: old films\n"


class Cron:
    """Private copies of cron's folders, in which the workbench runs its scripts."""

    def __init__(self, folder):
        self.files, self.spool = folder / "cron.d", folder / "spool"
        self.files.mkdir(0o755)
        (self.spool / "crontabs").mkdir(parents=True)
        (folder / "run").mkdir()
        mounts = {self.files: "/etc/cron.d", self.spool: "/var/spool/cron", folder / "run": "/run"}
        mounts["/dev/null"] = "/etc/crontab"
        self._mounts = "".join(f"mount --bind {a} {b} || exit\n" for a, b in mounts.items())

    def inside(self, script):
        return f"unshare --mount sh -c {shlex.quote(self._mounts + script)}"

    def run(self, script, stdin=b""):
        command = ["sh", "-c", self.inside(script)]
        options = {"capture_output": True, "check": True, "timeout": TIMEOUT_S}
        return subprocess.run(command, input=stdin, **options).stdout


@pytest.fixture
def cron(bench, tmp_path, monkeypatch):
    if not shutil.which("crontab") or subprocess.run(["unshare", "--mount", "true"]).returncode:
        pytest.skip("needs cron, and root for a mount namespace")
    cron, execute = Cron(tmp_path), bench.target.exec
    monkeypatch.setattr(
        bench.target, "exec", lambda text, **more: execute(cron.inside(text), **more)
    )
    return cron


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
        b"30  3 * * *\tfetch\n",
        b"#" + LINE,
        LINE + LINE,
    ],
)
async def test_job_is_never_duplicated(bench, cron, before):
    cron.run("crontab -", before + b"A=b\n")
    await bench.converge("cron", **JOB)
    assert cron.run("crontab -l") == LINE + b"A=b\n"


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


async def test_unreadable_crontab_is_not_taken_for_an_empty_one(bench, cron):
    (cron.spool / "crontabs" / "root").symlink_to("root")
    with pytest.raises(ModuleError, match="cannot edit the crontab"):
        await bench.apply("cron", **JOB)


@pytest.mark.parametrize("where", [{}, {"file": "exhibit"}])
async def test_unknown_account(bench, cron, where):
    with pytest.raises(ModuleError, match="there is no account nemo"):
        await bench.check("cron", **JOB, **where, user="nemo")
    check = await bench.check("cron", name="films", **where, user="nemo", ensure="absent")
    assert not check.needs_change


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


async def test_secret_stays_private(bench, cron):
    bench.change_context(used_secrets=["token"])
    check = await bench.converge("cron", **{**JOB, "job": "fetch 50%off"}, file="exhibit")
    assert "50%off" in check.changes[0].after  # in the form that masking knows
    assert (cron.files / "exhibit").stat().st_mode & 0o777 == 0o600
    assert not any("%off" in script for script in bench.target.scripts)


async def test_file_that_cron_ignores_is_refused(bench, cron):
    (cron.files / "exhibit").touch()
    (cron.files / "exhibit").chmod(0o664)
    with pytest.raises(ModuleError, match="cron ignores it"):
        await bench.check("cron", **JOB, file="exhibit")


async def test_variable_goes_to_the_top_or_changes_in_place(bench, cron):
    cron.run("crontab -", OTHERS)
    assert not (await bench.check("cron", variable="MAILTO", value="anna")).needs_change
    await bench.converge("cron", variable="MAILTO", value="")
    await bench.converge("cron", variable="MAIL", value=1)
    assert cron.run("crontab -l") == b'MAIL="1"\n' + OTHERS.replace(b"anna", b'""')
    await bench.converge("cron", variable="MAILTO", ensure="absent")
    assert cron.run("crontab -l") == b'MAIL="1"\n' + OTHERS.replace(b"MAILTO=anna\n", b"")
    cron.run("crontab -", b"A=1\n@daily one\nA=2\n@daily two\n")
    with pytest.raises(ModuleError, match="set 2 times"):
        await bench.check("cron", variable="A", value="3")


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


@pytest.mark.parametrize(
    ("params", "message"),
    [
        ({"file": "exhibit.cron"}, "cron ignores other files"),
        ({"file": "../crontab"}, "cron ignores other files"),
        ({"name": "a\n"}, "a name without"),
        ({"name": None}, "either name"),
        ({"job": "a\n* * * * * b"}, "one line"),
        ({"job": r"date +\%F"}, "escaped for you"),
        ({"job": r"echo \\"}, "backslash"),
        ({"job": "x" * 980}, "exceed"),
        ({"schedule": None}, "schedule is missing"),
        ({"schedule": "* * * *"}, "five fields"),
        ({"schedule": "0 22-6 * * *"}, "rising range"),
        ({"schedule": "*/90 * * * *"}, "the minute"),
        ({"value": "a"}, "does not belong to a job"),
    ],
)
def test_what_cron_would_misread_is_refused(params, message):
    with pytest.raises(ModuleError, match=message):
        bind_cron(JOB | params)
