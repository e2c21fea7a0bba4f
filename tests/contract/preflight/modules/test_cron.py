"""The ``cron`` module, judged by the real cron in a mount namespace."""

import shlex
import shutil
import subprocess

import pytest

from preflight.errors import ModuleError
from preflight.modules.cron import bind_cron
from tests.support.waiting import TIMEOUT_S

JOB = {"name": "films", "schedule": "30 3 * * *", "job": "fetch"}
LINE = b"30 3 * * * fetch # preflight: films\n"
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
