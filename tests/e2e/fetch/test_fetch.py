"""``fetch`` from a local target, over OpenSSH, and from PowerShell behind WinRM."""

import asyncio
import json
import os
import shutil

import msgspec
import pytest

from preflight.apps import list_apps
from preflight.errors import PreflightError
from preflight.fetch import download, follow, listing
from preflight.fetch.download import Fetch
from preflight.fetch.follow import MAX_BYTES, Tail
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import find_project
from preflight.targets import make_target
from tests.support.command import environment, preflight
from tests.support.ssh_fixtures import folder as folder
from tests.support.ssh_fixtures import host_of
from tests.support.ssh_fixtures import servers as servers
from tests.support.sshd import new_key
from tests.support.stub_programs import write_program
from tests.support.tcp_proxy import proxy
from tests.support.windows.targets import inventory_entry
from tests.support.windows.timeouts import long_agent_timeouts as long_agent_timeouts
from tests.support.wsman.server import wsman

MIB = 1024 * 1024


def ssh_entry(server, account="", **fields):
    host = msgspec.structs.asdict(host_of(server, account, **fields))
    names = "name", "address", "port", "username", "private_key", "known_hosts_file"
    return {name: host[name] for name in names}


def write_inventory(project, *hosts):
    (project / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))


@pytest.fixture(params=["local", "ssh", "busybox", "winrm"])
def project(request, servers, folder, tmp_path):
    """A project whose one target, ``there``, can read ``folder``."""
    if request.param == "winrm":
        with wsman(tmp_path / "machine") as server:
            write_inventory(tmp_path, {**inventory_entry(server), "name": "there"})
            yield tmp_path
        return
    host = {"name": "there", "transport": "local"}
    if request.param == "ssh":
        host = ssh_entry(servers.get())
    if request.param == "busybox":
        if not shutil.which("busybox"):
            pytest.skip("BusyBox is not installed")
        for name in ("find", "stat", "ls", "dd", "od", "tail", "head", "wc"):
            (folder / name).symlink_to(shutil.which("busybox"))
        host = ssh_entry(servers.get(f"SetEnv PATH={folder}:/usr/bin:/bin"))
    write_inventory(tmp_path, host)
    yield tmp_path


def create(root, files):
    for name, content in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_bytes(content)


def copy_of(project, path, target="there"):
    return project / "fetched" / target / path.relative_to("/")


def contents(root):
    return {str(f.relative_to(root)): f.read_bytes() for f in root.rglob("*") if f.is_file()}


@pytest.mark.full_for("winrm")
async def test_following_is_bounded_and_survives_rotation(project, folder):
    log = folder / "it's $(id) [1].log"
    log.write_bytes(b"old\n" * MIB + b"last\r\nGr\xc3")
    async with make_target(find_project(project).hosts[0]) as target:
        tail = Tail(target, str(log), None)
        first = await tail.read()
        assert set(first.lines) == {"old", "last"}
        assert len("\n".join(first.lines)) <= MAX_BYTES
        assert "left out" in first.note
        with log.open("ab") as file:
            file.write(b"\xbcn\nno newline")
        assert (await tail.read()).lines == ["Grün"]
        assert (await tail.read()).lines == ["no newline"]
        log.unlink()
        assert "replaced" in (await tail.read()).note
        log.write_text("new\n")
        assert (await tail.read()).lines == ["new"]
        log.write_text("größer\n", "utf-16")
        assert "replaced" in (await tail.read()).note
        assert (await tail.read()).lines == ["größer"]
        assert (await list_apps(target)).apps == []


@pytest.mark.full_for("winrm")
async def test_log_that_grows_faster_than_the_line_ends(project, folder, monkeypatch):
    log, line = folder / "app.log", b"0123456\n"
    log.write_bytes(line * (2 * MIB // len(line)))
    write = download._Sink.write

    def grow_and_write(sink, data):
        with log.open("ab") as file:
            file.write(line * len(data))
        write(sink, data)

    monkeypatch.setattr(download._Sink, "write", grow_and_write)
    paths = [str(log), f"{folder}/next.log"]
    create(folder, {"next.log": b"next"})
    fetch = Fetch(find_project(project).hosts, paths, project / "fetched", become=False)
    await fetch.run(project, 1)

    assert fetch.results[0].errors == []
    copies = contents(copy_of(project, folder))
    assert len(copies["app.log"]) >= 2 * MIB
    assert log.read_bytes().startswith(copies["app.log"])
    assert copies["next.log"] == b"next"


def test_pattern_reports_a_closed_folder_beside_its_matches(servers, folder, tmp_path):
    write_inventory(tmp_path, ssh_entry(servers.isolated(), "free"))
    create(folder, {"open/a.log": b"a", "closed/b.log": b"b", "file": b""})
    (folder / "closed").chmod(0o700)
    done = preflight(tmp_path, "fetch", "-t", "there", f"{folder}/*/*.log")
    assert (done.code, done.out.count("FAILED")) == (1, 1)
    assert "closed': Permission denied" in done.out
    assert contents(copy_of(tmp_path, folder)) == {"open/a.log": b"a"}


@pytest.mark.parametrize("name", ["logs/../../../../../site.yml", "/site.yml", "other", "logs/.."])
def test_target_never_decides_where_a_file_lands(folder, tmp_path, name):
    write_inventory(tmp_path, {"name": "there", "transport": "local"})
    create(folder, {"logs/app.log": b"log", "other": b"other"})
    write_program(folder / "find", f"echo '3 0 ./{name}//'")
    env = environment(tmp_path, PATH=f"{folder}:/usr/bin:/bin")
    done = preflight(tmp_path, "fetch", "-t", "there", f"{folder}/logs", env=env)
    assert done.code == 1
    assert "which was not asked for" in done.out
    assert list(contents(tmp_path / "fetched")) == [".gitignore"]


async def test_listing_that_hangs_ends(folder, tmp_path, monkeypatch):
    write_inventory(tmp_path, {"name": "there", "transport": "local"})
    write_program(folder / "find", "sleep 1000")
    monkeypatch.setenv("PATH", f"{folder}:/usr/bin:/bin")
    monkeypatch.setattr(listing, "TIMEOUT_S", 0.1)
    fetch = Fetch([Host(name="there", transport="local")], [str(folder)], tmp_path, become=False)
    await fetch.run(tmp_path, 1)
    assert "not listed within 0.1 s" in fetch.results[0].errors[0]


def test_sparse_file_does_not_fill_the_disk(folder, tmp_path):
    write_inventory(tmp_path, {"name": "there", "transport": "local"})
    create(folder, {"app.log": b"log", "lastlog": b"x" * 5000})
    os.truncate(folder / "lastlog", shutil.disk_usage(tmp_path).total + 1024 * MIB)
    whole = preflight(tmp_path, "fetch", "-t", "there", str(folder))
    named = preflight(tmp_path, "fetch", "-t", "there", f"{folder}/lastlog")
    assert (whole.code, named.code) == (0, 1)
    assert "lastlog is left out" in whole.out + whole.err
    assert "are free here" in named.out
    assert contents(copy_of(tmp_path, folder)) == {"app.log": b"log"}


def test_two_files_do_not_share_one_name(tmp_path):
    write_inventory(tmp_path, {"name": "there", "transport": "local"})
    create(tmp_path, {"home/app.log": b"at home", "app.log": b"here"})
    done = preflight(tmp_path, "fetch", "-t", "there", "~/app.log", "app.log")
    assert done.code == 1
    assert "another file has just been saved" in done.out
    assert contents(tmp_path / "fetched/there") == {"app.log": b"at home"}


@pytest.mark.parametrize(
    ("path", "error"),
    [("", "empty"), ("a/**/b", "name the folder"), ("C:Logsapp.log", "backslashes")],
)
def test_damaged_path_is_refused(tmp_path, path, error):
    write_inventory(tmp_path, {"name": "there", "transport": "local"})
    done = preflight(tmp_path, "fetch", "-t", "there", path)
    assert done.code == 2
    assert error in done.err


async def test_following_resumes_after_an_outage_but_not_after_a_refused_login(
    servers, folder, tmp_path, monkeypatch
):
    monkeypatch.setattr(follow, "_REST_S", 0.05)
    server, log, key, updates = servers.get(), folder / "a.log", tmp_path / "key", asyncio.Queue()
    log.write_text("before\n")
    shutil.copy(server.key_file, key)
    async with asyncio.timeout(90), proxy(server.port) as line:
        trust = {"host_key_policy": "accept-new", "known_hosts_file": str(tmp_path / "known")}
        host = host_of(server, port=line.port, private_key=str(key), **trust)
        task = asyncio.create_task(
            follow.follow(tmp_path, host, str(log), updates.put_nowait, as_root=False)
        )
        assert (await updates.get()).lines == ["before"]
        line.shut_down()
        for _ in ("the loss", "a failed attempt"):
            while (await updates.get()).is_connected:
                pass
        log.write_text("before\nmeanwhile\n")
        line.server = await asyncio.start_server(line.serve, "127.0.0.1", line.port)
        while not (update := await updates.get()).is_connected:
            pass
        assert update.lines == ["meanwhile"]
        line.shut_down()
        while (await updates.get()).is_connected:
            pass
        new_key(key)
        async with await asyncio.start_server(line.serve, "127.0.0.1", line.port):
            with pytest.raises(PreflightError, match="authentication"):
                await task
