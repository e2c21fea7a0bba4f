"""Module scripts against Wine's registry, file system and ACLs, without any stand-in."""

from preflight.modules.windows.support.installers import remember_restart
from tests.powershell.test_ansible_hints import examples
from tests.support.windows.modules import module_bench
from tests.support.wine import wine_prefix


async def test_registry_and_file_modules_converge(tmp_path):
    values = {"Text": "it's $x", "Number": 4_000_000_000, "Bytes": [1, 255], "List": ["a", "b"]}
    path = r"C:\Exhibit [1]\app.ini"
    with wine_prefix(tmp_path / "prefix") as wine:
        async with wine.target() as target, module_bench(target, tmp_path) as bench:
            await bench.converge("registry", path=r"HKLM:\SOFTWARE\Exhibit", values=values)
            for ensure in ("present", "absent"):  # flushed through the key, then through its root
                await bench.converge("registry", path=r"HKCU:\Exhibit", ensure=ensure)
            await bench.converge("file", dest=path, content="key=hunter2")
            await bench.converge("directory", path=r"C:\Exhibit [1]\Cache")
            assert not (
                await bench.check("file", dest=path, access={"SYSTEM": "full"})
            ).needs_change
            assert (await bench.check("file", dest=path, access={"Everyone": "full"})).needs_change
            await remember_restart(bench.ctx)
            marker = wine.run("reg", "query", r"HKLM\SOFTWARE").stdout
            assert "PreflightRebootRequired" in marker
            # Wine derives the ACL from the POSIX mode.
            for mode, shown in ((0o644, True), (0o600, False)):
                (wine.drive_c / "Exhibit [1]" / "app.ini").chmod(mode)
                result = await bench.check("file", dest=path, content="key=x")
                assert ("hunter2" in str(result.redacted)) == shown
            await bench.converge("directory", path=r"C:\Exhibit [1]", ensure="absent")
            await run_batch_file_as_hinted(bench, wine)
            await edit_path(bench, wine)
            await manage_service(bench, wine)
            # Wine has no store for LSA secrets, and reports each as missing.
            await bench.converge("automatic_logon", username="kiosk")
        stored = " ".join(wine.run("reg", "query", r"HKLM\SOFTWARE\Exhibit").stdout.split())
    assert "Text REG_SZ it's $x" in stored
    assert "Number REG_DWORD 0xee6b2800" in stored
    assert "Bytes REG_BINARY 01FF" in stored
    assert r"List REG_MULTI_SZ a\0b" in stored


async def run_batch_file_as_hinted(bench, wine):
    (wine.drive_c / "My Exhibit").mkdir()
    (wine.drive_c / "My Exhibit/player.cmd").write_bytes(b"@echo asked to %1\r\n")
    _, (module, params) = examples("win_shell")
    await bench.apply(module, **params)
    assert ("out", "asked to stop") in bench.output


async def edit_path(bench, wine):
    key = r"HKLM\SYSTEM\CurrentControlSet\Control\Session Manager\Environment"
    before = wine.run("reg", "query", key, "/v", "Path").stdout.strip()
    await bench.converge("environment", name="Path", value=r"%Path%;C:\Exhibit")
    assert wine.run("reg", "query", key, "/v", "Path").stdout.strip() == rf"{before};C:\Exhibit"


async def manage_service(bench, wine):
    await bench.converge("service", name="Player", execute=r"C:\My App\a.exe", arguments='"a b"')
    await bench.converge("service", name="Player", display_name="Show", run_as="LOCAL SERVICE")
    stored = wine.run("reg", "query", r"HKLM\SYSTEM\CurrentControlSet\Services\Player").stdout
    assert r'"C:\My App\a.exe" "a b"' in stored
    await bench.converge("service", name="Player", ensure="absent")
