"""The expensive tests of ``../test_relative_modes.py``."""

import os
import subprocess

import pytest

from preflight.errors import ModuleError
from tests.contract.preflight.modules.test_relative_modes import existing, mode_of
from tests.support.content import CHECKSUM
from tests.support.content import web as web


def shown_modes(check):
    return [(each.before, each.after) for each in check.changes if each.path.endswith("(mode)")]


@pytest.mark.parametrize("content", [{}, {"content": "new"}])
@pytest.mark.parametrize(
    ("before", "mode", "after"),
    [(None, "+x", "0755"), ("0600", "u+x", "0700"), ("0764", "u=rwX,g=rX,o=", "0750")],
)
async def test_file(bench, content, before, mode, after):
    path = existing(bench, int(before, 8)) if before else bench.folder / "file"
    check = await bench.converge("file", dest=str(path), mode=mode, **content)
    assert (shown_modes(check), mode_of(path)) == ([(before, after)], int(after, 8))


async def test_new_file_starts_executable_if_its_source_is(bench):
    existing(bench, 0o755, "source")
    await bench.converge("file", dest=str(bench.folder / "a"), src="source", mode="u=rwX,g=rX,o=")
    assert mode_of(bench.folder / "a") == 0o750


async def test_directory_starts_from_what_mkdir_gives(bench):
    bench.folder.chmod(0o2755)
    plain, shared = bench.folder / "plain", bench.folder / "a" / "shared"
    await bench.converge("directory", path=str(plain))
    check = await bench.converge("directory", path=str(shared), mode="g+w")
    assert mode_of(shared) == mode_of(plain) | 0o020
    assert shown_modes(check) == [(None, f"{mode_of(shared):04o}")]
    shared.chmod(0o777)
    await bench.converge("directory", path=str(shared), mode="go-w")
    assert mode_of(shared) == 0o755


SYNC_MODES = ["u=rwX,go=rX", "u=rwX,g=rX,o=", "a+rX", "go-rwx", "g+w", "a-x", "+x", "a=r,u+w,a+X"]


@pytest.mark.parametrize("mode", SYNC_MODES)
async def test_sync_gives_each_file_the_mode_that_chmod_would(bench, mode):
    source, dest, expected = folders = [bench.folder / name for name in ("src", "dest", "chmod")]
    for folder in folders:
        folder.mkdir()

    def add(folder, name, text, bits):
        (folder / name).write_text(text)
        (folder / name).chmod(bits)

    # The modes of the source and of the old copy, and the one that the copy has without a mode.
    cases = [(0o600, None, 0o644), (0o700, None, 0o755), (0o644, 0o600, 0o600)]
    cases += [(0o644, 0o750, 0o750), (0o755, 0o640, 0o750), (0o755, 0o2755, 0o2755)]
    for number, (own, old, plain) in enumerate(cases):
        for old_text in ("new", "old"):
            name = f"{number}-{old_text}"
            add(source, name, "new", own)
            add(expected, name, "", plain)
            if old:
                add(dest, name, old_text, old)
    subprocess.run(["chmod", mode, *expected.iterdir()], check=True, umask=0o022)
    await bench.converge("sync", src="src", dest=str(dest), mode=mode)
    got, wanted = (
        {it.name: oct(mode_of(it)) for it in each.iterdir()} for each in (dest, expected)
    )
    assert got == wanted


@pytest.mark.parametrize("via", ["target", "controller"])
async def test_download(bench, web, via):
    args = {"url": web.url, "via": via, "checksum": CHECKSUM, "mode": "+x,g-r"}
    for path, after in ((bench.folder / "new", 0o715), (existing(bench, 0o640), 0o711)):
        check = await bench.converge("download", dest=str(path), **args)
        assert (mode_of(path), shown_modes(check)[0][1]) == (after, f"{after:04o}")


@pytest.mark.parametrize("before", [None, 0o644, 0o755])
async def test_takes_no_more_round_trips_than_an_octal_mode(bench, before):
    counts = []
    for mode in ("0755", "+x"):
        path = existing(bench, before, mode) if before else bench.folder / mode
        bench.target.exec_count = bench.target.put_count = 0
        await bench.converge("file", dest=str(path), content="new", mode=mode)
        counts.append((bench.target.exec_count, bench.target.put_count))
    assert counts[0] == counts[1]


async def test_rejected_content_leaves_the_mode(bench):
    path = existing(bench, 0o644)
    with pytest.raises(ModuleError, match="validation"):
        await bench.apply("file", dest=str(path), content="x", mode="o=", validate=["false", "%s"])
    assert mode_of(path) == 0o644


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
@pytest.mark.parametrize("content", [{}, {"content": "new"}])
@pytest.mark.parametrize(("owner", "after"), [(0, 0o4755), (12345, 0o755)])
async def test_setuid_does_not_pass_to_a_new_owner(bench, content, owner, after):
    path = existing(bench, 0o4744)
    await bench.converge("file", dest=str(path), mode="+x", owner=owner, **content)
    assert mode_of(path) == after
