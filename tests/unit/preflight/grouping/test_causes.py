"""Which errors count as one cause, and what their group displays."""

import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

from preflight.grouping.causes import common_text, group_by_cause
from preflight.grouping.own_names import OwnNames
from preflight.watch.messages import Message, Notice


def groups(*texts: str, is_about_login: bool = False) -> list[list[int]]:
    names = OwnNames()
    machines = ["lobby", "cafe", "shop"][: len(texts)]
    for number, machine in enumerate(machines):
        names.add(machine, f"192.0.2.{number}")
    errors = list(zip(machines, texts, strict=True))
    return group_by_cause(errors, names, is_about_login=is_about_login)


@pytest.mark.parametrize(
    ("template", "one", "other"),
    [
        ("{} no licence", "2027-01-05T12:40:44.120Z", "2027-01-06T01:02:03.456Z"),
        ("{} no licence", "2027-01-05 23:59:59,120", "2027-01-06 00:00:01,007"),
        ("{}: no licence", "Jan  9 23:59:59", "Jan 10 00:00:01"),
        ("expired on {}", "Tue, 05 Jan 2027 12:00:00 GMT", "Wed, 06 Jan 2027 09:10:11 GMT"),
        ("{} no licence", "1/5/2027 11:59:59 AM", "1/5/2027 12:00:01 PM"),
        ("see {}-debug-0.log", "2027-01-05T12_40_44_123Z", "2027-01-05T12_41_02_007Z"),
        ("port 80 after {}: refused", "0 ms", "2013 ms"),
        ("gave up after {}", "59.2s", "1m3s"),
        ("at {} no licence", "1799152844", "1799152901"),
        ("player[{}]: no licence", "812", "40112"),
        ("[{}] no licence", "4812", "40112"),
        ("the lock is held by process {} (apt)", "7", "40112"),
        ("(node:{}) no licence", "7", "40112"),
        ("sh: line 3: {} Killed", "  812", "40112"),
        ("cannot write /tmp/{}/a.conf", "tmp.Xk3abQ91zz", "tmp.abcdefghij"),
        ("cannot write /tmp/{}.zip", "tmpab_cdefg", "tmp0x81k2mq"),
        ("cannot write /var/tmp/build-{}/a", "x8Kq2Z", "pQrs9T"),
        ("cannot write /tmp/job.{}", "812", "40112"),
        (r"cannot write C:\Windows\Temp\{}.tmp", "tmpA1B2", "tmp9F03"),
        ("cannot write /srv/.preflight-{}.tmp", "ab-12-0123456789ab", "cd-345-123456789012"),
        ("cannot stat './stage.{}/player.bin'", "5QJfut", "7yDuJ0"),
        ("cannot stat './stage.{}/player.bin'", "5QJfut", "Abcdef"),
        ("cannot stat 'player.{}.tmp'", "812", "25617"),
        ("cat: /srv/nofile.{}: missing", "2598", "25987"),
        ("no '/tmp/deploy-{}/a'", "5g_fkxv_", "jlz_sqmq"),
        ("no '/srv/deploy-{}/a'", "5g_fkxv_", "jlz_sqmq"),
        ("container {} is gone", "0123456789ab", "ba9876543210"),
        ("{} is not in the domain", "lobby", "cafe"),
        ("{} is not in the domain", "LOBBY", "CAFE"),
        ("cannot bind {}:80", "192.0.2.0", "192.0.2.1"),
    ],
)
def test_incidental_parts_do_not_split_a_group(template: str, one: str, other: str) -> None:
    assert groups(template.format(one), template.format(other)) == [[0, 1]]


@pytest.mark.parametrize(
    ("template", "one", "other"),
    [
        ("returned error: {}", "404", "503"),
        ('{{"status":{}}}', "404", "503"),
        ("<Response [{}]>", "404", "503"),
        ("HTTP[{}]: failed", "404", "503"),
        ("error [{}]", "1603", "1618"),
        ("failed with {}", "80070005", "80070002"),
        ("failed with {}", "0x80070005", "0x80070002"),
        ("exit code {}", "3221225477", "3221225781"),
        ("localhost:{} refused", "5432", "6379"),
        ("cannot reach {}", "198.51.100.1", "198.51.100.2"),
        ("cannot reach {}", "cafe", "lobby"),
        ("/tmp/{} is missing", "video.mp4", "config.json"),
        ("/tmp/{} is missing", "video1.mp4", "video2.mp4"),
        ("/tmp/tmp.Xk3abQ91zz/{} is missing", "a.conf", "b.conf"),
        ("app.js:{}: undefined", "12:34", "13:10"),
        ("{} is missing", "intro-30s.mp4", "intro-60s.mp4"),
        ("requests.exceptions.{}: failed", "SSLError", "URLError"),
        ("Get-{} is not recognized", "ADUser", "VMHost"),
        ("/srv/logo-{} is missing", "iPhone", "Galaxy"),
        ("/srv/intro-{} is missing", "1080p_en", "1080p_de"),
        ("/tmp/deploy-{} is missing", "settings", "playlist"),
        ("/srv/index-{}.js is missing", "B7xK2mQp", "x9Ka1LmZ"),
        ("/srv/backup.{} is missing", "2026", "2027"),
        ("/run/.s.PGSQL.{} is missing", "5432", "5433"),
        ("libcef.so.{} is missing", "5735", "6099"),
        ("./stage.5QJfut/{} is missing", "a.conf", "b.conf"),
        ("./{}.5QJfut is missing", "stage", "cache"),
        ("needs version {}", "1.2.3", "1.2.4"),
    ],
)
def test_different_causes_stay_apart(template: str, one: str, other: str) -> None:
    assert len(groups(template.format(one), template.format(other))) == 2


def count_causes(paths: list[str]) -> int:
    errors = [(f"pc{at}", f"cannot stat '{path}/player.bin'") for at, path in enumerate(paths)]
    return len(group_by_cause(errors, OwnNames()))


@pytest.mark.skipif(not shutil.which("mktemp"), reason="mktemp is not installed")
@pytest.mark.parametrize("template", ["stage.XXXXXX", "my_app-XXXXXXXX", "job_XXXXXX"])
def test_the_names_of_mktemp_are_one_cause(template: str, tmp_path: Path) -> None:
    script = f"for i in $(seq 36); do mktemp -u -p . {template}; done"
    names = subprocess.check_output(["sh", "-c", script], cwd=tmp_path, text=True).split()
    assert count_causes(names) == 1
    assert count_causes([f"/tmp/{name[2:]}" for name in names]) == 1


@pytest.mark.parametrize("folder", ["/tmp", "/srv"])
@pytest.mark.parametrize("prefix", ["deploy-", "deploy_", "my_app_", "tmp"])
def test_the_names_of_mkdtemp_are_one_cause(folder: str, prefix: str, tmp_path: Path) -> None:
    made = [Path(tempfile.mkdtemp(prefix=prefix, dir=tmp_path)) for _ in range(36)]
    assert count_causes([f"{folder}/{path.name}" for path in made]) == 1


def test_the_port_of_a_login_is_a_part_of_the_address() -> None:
    assert groups("gate:2201 refused", "gate:2202 refused", is_about_login=True) == [[0, 1]]


def test_a_group_displays_only_what_its_machines_share() -> None:
    texts = [
        "12:00:01 app[8120]: lobby got 404 from /a within 5s",
        "12:00:02 app[9001]: cafe got 404 from /a within 5s",
    ]
    assert common_text(texts) == "… app…: … got 404 from /a within 5s"
    assert common_text(["at pc-11:22", "at pc-12:22"]) == "at pc-…:22"


def test_long_words_are_searched_in_linear_time() -> None:
    for text in ("1" * 50_000, "/tmp/" + "a" * 50_000 + "Z9z", "/tmp/" + "AB" * 25_000 + "1z"):
        assert groups(text, text) == [[0, 1]]


def test_an_alert_has_a_line_for_each_cause_with_the_largest_first() -> None:
    details = {"a": "got 404", "b": "12:00:01 got 503 at 10.1", "c": "12:00:07 got 503 at 10.2"}
    notices = [
        Notice("alert", name, "unhealthy", text, "", "", name) for name, text in details.items()
    ]
    message = Message(notices, "id", addresses={"b": "10.1", "c": "10.2"})
    assert message.body() == "unhealthy: b, c: `… got 503 at 10.…`\nunhealthy: a: `got 404`"
